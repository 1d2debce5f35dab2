/** Random runs of the model, and small applications that use each of its rules. */
/* oxlint-disable no-restricted-properties, house/no-wall-clock -- a check intercepts them */
import { onTestFinished } from "@effect/vitest"
import { Clock, Cron, Effect, Exit, Random, Schedule, Schema, Scope, Stream } from "effect"
import { DurableActor } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { applicationOf } from "../../../src/lab/applications/internal/Application.js"
import { replay } from "../../../src/lab/applications/internal/replay/replay.js"
import type { Counterexample } from "../../../src/lab/applications/internal/search/Search.js"
import { applied, type World, Worlds } from "../../../src/lab/applications/internal/search/Worlds.js"
import { perform } from "../../../src/lab/applications/internal/tasks/perform.js"
import { Runner } from "../../../src/lab/applications/internal/tasks/Runner.js"
import { borrow } from "../../../src/lab/applications/internal/tasks/Sources.js"
import { prepare } from "../../../src/lab/applications/internal/variables/prepare.js"
import { pickerOf } from "./generator.js"
import { check, type Code, execute, get, Go, go, Next, next, put, Refuse, tell, tellOnce, Toy, work } from "./toys.js"

export type Walk = Pick<Counterexample, "moves" | "violations" | "world">

/** A walk has up to two faults and 40 moves. */
export const walkerOf = <R>(options: ActorCheck.Options<R>, settings = {}) => {
  const names = options.actors.map(({ name }) => name)
  const application = { ...applicationOf(options), keptEvents: names, outwardTypes: names, ...settings }
  const scope = Effect.runSync(Scope.make())
  onTestFinished(() => Effect.runSync(Scope.close(scope, Exit.void)))
  const prepared = Effect.runSync(Scope.provide(prepare(application), scope))
  const runner = new Runner(application, prepared)
  runner["verified"] = (input, tape) => perform(runner["setup"], input, tape) // its probes would take most of the time
  const worlds = new Worlds(runner)
  const walk = (seed: number): Walk => {
    const [pick, giveBack, moves] = [pickerOf(seed), borrow(), new Array<Walk["moves"][number]>()]
    const first = worlds.begin(2)
    const odds = [true, ...Array(pick(2, 5, 9)).fill(false)]
    let world: World = []
    for (let all = first.changes; moves.length < 40; all = worlds.changesOf(world)) {
      const [open, isOptional] = [all.filter(({ isCut }) => !isCut), pick(...odds)]
      const change = pick(...open.filter((one) => one.isOptional === isOptional)) ?? pick(...open)
      if (change === undefined) break
      moves.push((change.cell < 0 ? first : worlds.compute(world, change.cell)).moves[change.index]!)
      world = applied(world, change)
    }
    giveBack()
    const problems = world.map((cell) => worlds.cells[cell]!).filter(({ kind }) => kind === "problem")
    return { moves, world, violations: problems.map(({ name }) => ({ name: `no ${name}` })) }
  }
  return {
    walk,
    replay: (run: Walk) => replay(worlds, prepared.services, run),
    unexplored: worlds.runner.findings.unexplored
  }
}

const table = ActorCheck.table<number>("counts")
const count = (key: string) => Effect.map(table.update(key, (n = 0) => n + 1), String)
const twice = Effect.andThen(count("x"), count("y"))
const orElse = <A, R>(effect: Effect.Effect<A, { readonly _tag: string }, R>) =>
  Effect.match(effect, { onFailure: ({ _tag }) => _tag, onSuccess: String })
const two = (code: Code, options: Partial<ActorCheck.Options> = {}) =>
  check(code, {
    clients: {
      ann: Effect.retry(tell("a", go, "go"), { times: 2 }),
      bob: Effect.retry(execute("a", next), { times: 1 })
    },
    ...options
  })
const ring = (...ids: ReadonlyArray<string>) => ({
  clients: Object.fromEntries(ids.map((id) => [id, execute(id, go)]))
})
const after = (id: string) => ({ a: "b", b: "c" })[id] ?? "a"
const onGiveUp = (_: unknown, cause: string) => put(cause)
const twoJobs: Code["Go"] = (self) => ["1", "2"].forEach((text) => self.run(work(text)))
const reminding: Code = {
  Go: (self) => {
    self.remind("tick", { every: "1 minute" }, next)
    self.remind("once", { after: "90 seconds" }, put("o"))
    self.remind("date", { at: new Date(Date.now() + 3_600_000) }, put("d"))
    self.remind("cron", { cron: Cron.parseUnsafe("0 4 * * *", "UTC") }, put("c"))
  },
  Next: (self, state) => state.length > 40 ? self.cancel("tick") : Effect.map(get("b"), () => state + Date.now())
}

const Stamped = DurableActor.make("Stamped", {
  messages: [Go, Next],
  state: Schema.Struct({ id: Schema.String, at: Schema.Date, count: Schema.Int }),
  initial: () => ({ id: crypto.randomUUID(), at: new Date(), count: 0 }),
  indexes: { count: ({ count }) => count }
}).on((self) => ({
  Go: (state) => (self.remind("r", { after: 5 }, next), { ...state, count: state.count + 1 }),
  Next: (state) => Effect.acquireRelease(Effect.as(count(crypto.randomUUID()), state), () => Effect.void)
}))
const stamp = (message: Go | Next) => Effect.flatMap(DurableActor.ref(Stamped, "s"), DurableActor.tell(message))

export const applications: Readonly<Record<string, ActorCheck.Options>> = {
  "asks behind sends": two({
    Go: (self) => self.id === "a" ? self.send(Toy, "b", go) : twice,
    Next: () => Effect.andThen(tellOnce("b", put("n")), get("b"))
  }),
  "concurrent asks": two({
    Go: () =>
      Effect.map(
        Effect.all([get("b"), get("b"), tellOnce("b", put("g")), count("x"), count("x")], { concurrency: 5 }),
        String
      ),
    Next: () => Effect.race(get("b"), get("c"))
  }),
  "cycles": check({ Go: (self) => orElse(get(after(self.id))) }, ring("a", "b", "c")),
  "timeouts": two({
    Go: () => orElse(Effect.retry(Effect.timeout(tellOnce("b", next), 50), { times: 1 })),
    Next: () => orElse(Effect.timeout(Effect.delay(twice, 10), 20))
  }),
  "a stepTimeout": two({
    stepTimeout: 500,
    Go: () => Effect.andThen(tellOnce("b", put("g")), twice),
    Next: () => Effect.never
  }),
  "keys": check(
    { Go: () => count("x"), Next: () => Effect.die("no") },
    {
      clients: Object.fromEntries(
        [go, go, next, next, new Refuse()].map((message, i) => [i, Effect.retry(tell("a", message, "k"), { times: 1 })])
      )
    }
  ),
  "crashes": two({
    Go: (self) => (self.send(Toy, "b", next), self.remind("again", { after: 5 }, next)),
    Next: () => Effect.andThen(tellOnce("c", put("n")), Effect.die("no"))
  }),
  "retries": two({
    Go: (
      self
    ) => (self.run(work()), self.remind("once", { after: 5 }, next), self.remind("tick", { every: 60_000 }, next)),
    Next: (_, state) => Effect.andThen(tellOnce("b", put("n")), ActorCheck.mayFail(Effect.succeed(`${state}n`))),
    Work: () => Effect.succeed(next)
  }),
  "strict order": two({
    order: "strict",
    Go: (self) => (self.send(Toy, "b", next), self.send(Toy, "b", put("g"))),
    Next: (self, state) =>
      self.id === "b" && state === ""
        ? Effect.andThen(tellOnce("c", put("n")), Effect.die("no"))
        : self.send(Toy, "b", put("n"))
  }),
  "onWake": check({
    onWake: () => next,
    Go: twoJobs,
    Next: (self, state) => (self.remind("wake", { after: "1 hour" }, put(`${state.length}`)), `${state}w`),
    Work: () => Effect.map(twice, put)
  }),
  "a singleton": check({
    onWake: () => next,
    singletons: ["a"],
    Go: twoJobs,
    Next: (self) =>
      self.id === "a"
        ? Effect.andThen(tellOnce("b", put("w")), get("b"))
        : self.remind("tick", { every: 1_000 }, put("t")),
    Work: () => Effect.map(twice, put)
  }),
  "an onWake that fails": check({
    onWake: () => next,
    Next: (self, state) =>
      self.id === "a" && Effect.andThen(tellOnce("b", put("w")), state === "" ? Effect.die("no") : get("b")),
    Go: () => "go"
  }),
  "jobs that ask": two({
    job: { retry: Schedule.recurs(1), onGiveUp },
    Go: (self) => (twoJobs(self, ""), self.send(Toy, "b", put("s"))),
    Next: () => twice,
    Work: ({ text }) =>
      count("j").pipe(
        Effect.andThen(tellOnce("b", put(text))),
        Effect.andThen(execute("a", next, { once: "next" })),
        Effect.as(put("r"))
      )
  }),
  "jobs that are given up": two({
    Go: twoJobs,
    Work: (_, { key }) => Effect.asVoid(ActorCheck.mayFail(table.add(key, 1)))
  }),
  "jobs with a timeout": two({
    job: {
      timeout: 1_000,
      concurrency: 1,
      retry: Schedule.upTo(Schedule.spaced(1_000), { duration: 2_500 }),
      onGiveUp
    },
    Go: twoJobs,
    Work: () =>
      Effect.flatMap(ActorCheck.choose(twice, Effect.delay(twice, 2_000), Effect.never, get("b")), Effect.map(put))
  }),
  "cancelled jobs": two({
    Go: (self) => (self.run(work(), { name: "w" }), self.send(Toy, "a", next)),
    Next: (self, state) => state === "" ? (self.run(work(), { name: "w" }), "n") : self.cancelJob("w"),
    Work: (_, { key }) =>
      count(key).pipe(
        Effect.andThen(ActorCheck.notify(Toy, "b", put(key))),
        Effect.andThen(twice),
        Effect.andThen(execute("a", next, { once: "next" }))
      )
  }),
  "reminders": two(reminding, { clock: "stored" }),
  "reminders on a clock": two(reminding, { clock: ["45 seconds", "3650 days"] }),
  "time and chance": two(
    {
      Go: (self) => (self.run(work(crypto.randomUUID())), self.remind("r", { after: 10 }, next), `${Math.random()}`),
      Next: () =>
        Effect.map(
          Effect.all([Clock.currentTimeMillis, Effect.delay(Random.nextBoolean, 70), Clock.currentTimeMillis]),
          String
        ),
      Work: ({ text }) => Effect.map(count(text), () => put(`${Date.now()}`))
    },
    { clock: ["5 minutes"], random: [0, 0.5] }
  ),
  "an initial state with an id, an index and a finalizer": {
    actors: [Stamped],
    clients: { ann: stamp(go), bob: stamp(next) },
    clock: [5]
  },
  "subscribers": check({
    keptEvents: 3,
    Go: (self) => Effect.map(count("x"), (n) => [n, "e"].forEach((one) => self.publish(one)))
  }, {
    clients: {
      ann: Effect.repeat(tell("a", go), { times: 2 }),
      ...Object.fromEntries([undefined, 0].map((after) => [
        `after ${after}`,
        Effect.flatMap(
          DurableActor.ref(Toy, "a"),
          (ref) => Stream.runForEach(DurableActor.events(ref, { after }), ({ event }) => tell("b", put(event)))
        )
      ]))
    }
  }),
  "collections and deletion": two({
    Go: (self) => (self.collections.rows.set(1, "g"), self.publish("e"), self.send(Toy, "a", next), twoJobs(self, "")),
    Next: (self) =>
      Effect.map(
        self.collections.rows.get(1),
        (row) => row._tag === "Some" ? self.delete() : self.collections.rows.set(2, "n")
      ),
    Work: () => Effect.map(twice, put)
  })
}
