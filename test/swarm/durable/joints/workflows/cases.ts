/** The cases of limits, queues, repairs, shared children and short lifetimes. Each is judged by its ledger. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as RateLimiter from "effect/persistence/RateLimiter"
import * as Schema from "effect/Schema"
import * as Activity from "effect/workflow/Activity"
import * as DurableClock from "effect/workflow/DurableClock"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as DurableQueue from "effect/workflow/DurableQueue"
import * as Workflow from "effect/workflow/Workflow"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../../src/durable/actors/DurableActors.js"
import * as ActorWorkflows from "../../../../../src/durable/workflows/ActorWorkflows.js"
import { hasEnded } from "../../../../../src/durable/workflows/internal/execution/data.js"
import { keeperOf } from "../../../../../src/durable/workflows/internal/permits/messages.js"
import { Queue } from "../../../../../src/durable/workflows/internal/queues/declaration.js"
import { deferredOf } from "./Body.js"
import type { Case, Kind } from "./Case.js"

const wait = (name: string) => DurableDeferred.await(deferredOf(name))

const nap = ({ run }: Case) => DurableClock.sleep({ name: "nap", duration: run.design.tempo, inMemoryThreshold: 1 })

const undoable = (self: Case, name: string, beforeUndo?: Effect.Effect<void, string>) =>
  Workflow.withCompensation(self.step(name), () => Effect.orDie(self.step(`undo ${name}`, beforeUndo)))

/** Returns an effect that fails until the move has been made. */
const outage = () => {
  let isOver = false
  return {
    provider: Effect.suspend(() => isOver ? Effect.void : Effect.fail("a planted outage")),
    repair: Effect.sync(() => void (isOver = true))
  }
}

/** Returns the wait for an item of the case's own queue, and a worker for it. */
const queueOf = ({ kind: { name } }: Case, work: Effect.Effect<void> = Effect.void) => {
  const queue = DurableQueue.make({ name, payload: { name: Schema.String }, idempotencyKey: () => name })
  return { item: DurableQueue.process(queue, { name }), worker: DurableQueue.worker(queue, () => work) }
}

export const limited: Kind = {
  name: "Limit",
  law: "executions get the permits of their workflow in turn",
  lifetimes: "long",
  play: (self) => {
    const { run: { stage: { draws } }, tuning: { limits }, workflow } = self
    const roles = ["1", "2", "3", "4"]
    const [victim, most] = [draws.pick(roles), Math.max(...limits)]
    const judge = (lines: ReadonlyArray<string>) => {
      const entered = (some: ReadonlyArray<string>) => some.filter((line) => roles.includes(line))
      const inside = (some: ReadonlyArray<string>) => entered(some).filter((role) => !some.includes(`${role} leaves`))
      const order = entered(lines).filter((role) => role !== victim)
      const isWithin = lines.every((_, i) => inside(lines.slice(0, i + 1)).length <= most)
      self.check(isWithin && (most > 1 || `${order}` === `${order.toSorted()}`), `[${lines}] with the limit ${most}`)
    }
    return {
      body: (role) => Effect.all([self.step(role), wait("go"), self.step(`${role} leaves`)]),
      moves: [
        ...roles.flatMap((role) => [self.start(role), self.until(role, "waiting")]),
        self.call(self.write(`${victim} leaves`)),
        self.call(draws.pick([ActorWorkflows.terminate, ActorWorkflows.interrupt])(workflow, self.idOf(victim))),
        ...draws.shuffled(roles).map((role) => self.signal(role, "go")),
        ...roles.map((role) => self.until(role, role === victim ? ({ status }) => hasEnded(status) : "succeeded")),
        Effect.map(self.lines, judge),
        Effect.map(
          self.describe(keeperOf(self.kind.name)),
          ({ collections, isStored }) =>
            isStored === null || collections.some(({ size }) => size !== 0)
              ? `its keeper has ${JSON.stringify(collections)}`
              : undefined
        )
      ]
    }
  }
}

const rate: Kind = {
  name: "Rate",
  law: "each attempt of an activity takes its tokens once",
  lifetimes: "long",
  play: (self) => {
    const algorithm = self.run.stage.draws.pick(["fixed-window", "token-bucket"] as const)
    const execute = Effect.gen(function*() {
      const limiter = yield* RateLimiter.RateLimiter
      const consume = limiter.consume({ algorithm, key: "key", limit: 9, window: "9 days" })
      const { remaining } = yield* self.orDieLater(consume)
      // a suspension makes the activity begin again
      yield* nap(self)
      yield* self.step(`${remaining}`)
      return yield* Effect.fail("again")
    })
    const once = Effect.gen(function*() {
      return yield* Activity.make({ name: "call", error: Schema.String, execute })
    })
    return {
      body: () => Activity.retry(once, { times: 2 }),
      moves: [self.start("a"), self.until("a", "failed"), self.expect("8", "7", "6")]
    }
  }
}

const lease: Kind = {
  name: "Lease",
  law: "an item is stored once, and outlasts its worker",
  lifetimes: "long",
  play: (self) => {
    const { item, worker } = queueOf(self, Effect.sleep(self.run.stage.draws.between(2, 8) * self.run.design.tempo))
    const stored = self.customers.insist(
      Effect.flatMap(DurableActor.ref(Queue, "DurableQueue/Lease"), DurableActors.describe)
    )
    return {
      worker,
      body: () => Effect.all([item, self.step("done")]),
      moves: [
        self.start("a"),
        // a replay offers the item again
        self.until("a", ({ job }) => job === 0),
        self.call(self.workflow.resume(self.idOf("a"))),
        self.until("a", "succeeded"),
        self.expect("done"),
        Effect.map(
          stored,
          ({ state }) => JSON.parse(state ?? "{}").unfinished === 0 ? undefined : `its queue has ${state}`
        )
      ]
    }
  }
}

const poison: Kind = {
  name: "Poison",
  law: "an item that keeps failing fails its execution",
  lifetimes: "long",
  play: (self) => {
    const options = {
      name: "DurableQueue/Poison",
      maxAttempts: 2,
      retryDelay: () => Effect.succeed(Duration.seconds(1))
    }
    const take = Effect.flatMap(PersistedQueue.PersistedQueueStore, (store) => store.take(options))
    const attempt = Effect.ignore(Effect.scoped(Effect.andThen(take, Effect.fail("a planted failure"))))
    // only a failure gives an item up, so a further attempt follows if the last one has lost its worker
    const loss = self.run.fleet.cluster.expectWarning("has lost its worker in attempt 2")
    const endOf = (defect: unknown): string => {
      const attempts = Number(/given up in attempt (\d+)/.exec(`${defect}`)?.[1])
      return `given up in attempt ${loss.isLogged ? Math.min(attempts, 2) : attempts}`
    }
    return {
      worker: Layer.effectDiscard(Effect.forkScoped(Effect.forever(attempt))),
      body: () =>
        Effect.catchDefect(
          queueOf(self).item,
          (defect) => self.step(endOf(defect))
        ),
      moves: [self.start("a"), self.until("a", "succeeded"), self.expect("given up in attempt 2")]
    }
  }
}

const webhook: Kind = {
  name: "Webhook",
  law: "the signal of an operator arrives once",
  lifetimes: "any",
  play: (self) => ({
    body: () => Effect.all([Effect.flatMap(wait("paid"), (value) => self.step(value)), wait("end")]),
    moves: [
      self.start("a"),
      self.until("a", "waiting"),
      self.repair(ActorWorkflows.signal(self.workflow, "a", "paid", { value: "by hand" })),
      self.signal("a", "paid", "late"),
      self.expect("by hand"),
      self.signal("a", "end"),
      self.ended("a", "succeeded")
    ]
  })
}

const compensation = (name: string, action: "retry" | "dismiss"): Kind => ({
  name,
  law: `a failed compensation is kept for the operator's ${action}`,
  lifetimes: "any",
  play: (self) => {
    const { provider, repair } = outage()
    const before = ["x", "y", "z", "undo z", "undo x"]
    const needsAttention = self.until("a", (state) => state.needsAttention === true)
    return {
      body: () =>
        Effect.all([undoable(self, "x"), undoable(self, "y", provider), undoable(self, "z"), Effect.fail("no")]),
      moves: [
        self.start("a"),
        needsAttention,
        self.outlive,
        needsAttention,
        self.expect(...before),
        repair,
        self.repair((action === "retry" ? ActorWorkflows.retry : ActorWorkflows.dismiss)(self.workflow, "a")),
        self.ended("a", "failed"),
        self.expect(...before, ...action === "retry" ? ["undo y"] : [])
      ]
    }
  }
})

const restart: Kind = {
  name: "Restart",
  law: "a restart repeats the calls of the compensated steps, and no others",
  lifetimes: "long",
  play: (self) => {
    const [{ provider, repair }, { item, worker }] = [outage(), queueOf(self)]
    const between = self.run.stage.draws.pick(["item", "item", "sleep", "signal"] as const)
    const pause = { item, sleep: nap(self), signal: wait("go") }[between]
    let revision: Parameters<typeof ActorWorkflows.restart>[2]["revision"]
    return {
      ...between === "item" && { worker },
      body: () => Effect.all([self.step("w"), undoable(self, "x"), self.step("y"), pause, self.step("z", provider)]),
      moves: [
        self.start("a"),
        self.signal("a", "go"),
        self.until("a", "failed"),
        repair,
        self.call(
          Effect.map(
            ActorWorkflows.previewRestart(self.workflow, "a", { undone: ["x"] }),
            (plan) => revision = plan.revision
          )
        ),
        self.repair(Effect.suspend(() => ActorWorkflows.restart(self.workflow, "a", { revision, undone: ["x"] }))),
        self.signal("a", "go"),
        self.until("a", "succeeded"),
        self.expect("w", "x", "y", "undo x", "x", "z")
      ]
    }
  }
}

const sharedChild: Kind = {
  name: "SharedChild",
  law: "a child goes on while one of its parents needs it",
  lifetimes: "any",
  play: (self) => {
    const { run: { stage: { draws } }, workflow } = self
    const [end, status] = draws.pick(
      [[ActorWorkflows.terminate, "terminated"], [ActorWorkflows.interrupt, "interrupted"]] as const
    )
    const [leaver, stayer] = draws.pick([["a", "b"], ["b", "a"]] as const)
    return {
      body: (role) =>
        Effect.all([role === "child" ? wait("go") : workflow.execute({ role: "child" }), self.step(role)]),
      moves: [
        ...["a", "b"].flatMap((role) => [self.start(role), self.until(role, "waiting")]),
        self.repair(end(workflow, self.idOf(leaver))),
        self.ended(leaver, status),
        self.signal("child", "go"),
        self.ended(stayer, "succeeded"),
        self.expect("child", stayer)
      ]
    }
  }
}

const retention: Kind = {
  name: "Retention",
  law: "after its retention an id executes again, with new keys",
  lifetimes: "short",
  play: (self) => {
    const { item, worker } = queueOf(self)
    const life = [self.start("a"), self.signal("a", "go"), self.until("a", "absent")]
    return {
      worker,
      body: () => Effect.all([self.step("x"), item, wait("go")]),
      moves: [...life, ...life, self.expect("x", "x")]
    }
  }
}

const earlySignal: Kind = {
  name: "EarlySignal",
  law: "early signals expire, unless their execution starts",
  lifetimes: "short",
  play: (self) => ({
    body: () => Effect.flatMap(wait("go"), (value) => self.step(value)),
    moves: [
      self.signal("a", "go", "stale"),
      self.until("a", "absent"),
      Effect.andThen(self.signal("a", "other"), self.start("a")),
      self.outlive,
      self.until("a", "waiting"),
      self.signal("a", "go", "fresh"),
      self.ended("a", "succeeded"),
      self.expect("fresh")
    ]
  })
}

export const kinds: ReadonlyArray<Kind> = [
  limited,
  rate,
  lease,
  poison,
  webhook,
  compensation("Retry", "retry"),
  compensation("Dismissal", "dismiss"),
  restart,
  sharedChild,
  retention,
  earlySignal
]
