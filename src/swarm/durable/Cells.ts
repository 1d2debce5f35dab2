/** The handlers of the well-behaved actors. They follow the `Script`, and write the `History`. */
import * as Cron from "effect/Cron"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Actor from "../../actor/Actor.js"
import type { Self, When } from "../../durable/DurableActor.js"
import type { DurableActors } from "../../durable/DurableActors.js"
import type { Process } from "../../lab/testing/internal/Process.js"
import type { Execution } from "./History.js"
import { Jobs } from "./Jobs.js"
import { Execute, GuardedJob, Job, Pulse, type State } from "./messages.js"
import type { Parts } from "./Parts.js"
import { type Action, type Cell, describe, isDeletion, type Mishap, type Operation, type Timing } from "./Script.js"
import { day, hour, type Stage, timeAt } from "./Setting.js"

export const rareEvents = ["a handler runs again"]

type Own = Self<Execute | Pulse, number, Job | GuardedJob>

export class Cells {
  /** The reminder that `onWake` sets. */
  readonly pulse: Timing
  /** The sentinels whose Scope is open. */
  private readonly awake = new Set<{ readonly process: Process; readonly id: string }>()

  readonly jobs: Jobs

  constructor(private readonly stage: Stage, private readonly parts: Parts) {
    this.jobs = new Jobs(stage, parts)
    const { draws, setting: { isLong, tempo } } = stage
    this.pulse = draws.chance(isLong ? 0.7 : 0.3)
      ? { kind: "cron", millis: isLong ? day : 5_000 }
      : { kind: "every", millis: draws.size(2 * tempo, 8 * tempo) }
  }

  /** The hosts at which the singleton is awake. */
  get singletons(): ReadonlyArray<string> {
    return [...this.awake].flatMap(({ id, process }) =>
      id === "singleton" && process.state !== "ended" ? process.name : []
    )
  }

  behaviorsOf(process: Process) {
    const jobs = this.jobs.handlersOf(process)
    return [...new Set(this.parts.script.cells.map(({ type }) => type))].map((type) =>
      this.parts.types[type].on((self) => this.handlersOf(process, type, self), jobs)
    )
  }

  private handlersOf(process: Process, type: Cell["type"], self: Own) {
    const { parts: { script, types }, stage: { draws, setting, violation } } = this
    const cell = script.everyCell.find((one) => one.type === type && one.id === self.id)!
    let isReady = type === "Cell"
    // without a second attempt, the other messages would come first
    let stumbles = !isReady && setting.attempts > 1 && draws.chance(0.1)
    const enter = () => this.parts.onBegin(process.name, cell)
    const begin = (state: State, operation: Operation, cause: number): Execution => {
      enter()
      if (!isReady) violation("onWake comes first", describe(operation))
      if (operation.cell !== cell) violation("a message reaches its actor", `${self.id} has ${describe(operation)}`)
      return this.begin(process, state, operation, cause)
    }
    return {
      Execute: (state: State, { cause, operation }: Execute) =>
        this.execute(process, self, state, begin(state, script.operations[operation]!, cause)),
      Forward: (state: State, { operation }: { readonly operation: number }) => {
        enter()
        const to = script.operations[operation]!.cell
        self.send(types[to.type], to.id, new Execute({ operation, cause: 0 }))
        this.parts.onStep(process.name)
        return state
      },
      Read: (state: State) => (enter(), Actor.reply(state.last, state)),
      Pulse: (state: State) => ({ ...state, last: begin(state, script.plain(cell, "pulse"), 0).id }),
      Wake: (state: State) => {
        enter()
        if (stumbles) {
          stumbles = false
          return Effect.zipRight(this.hold(process, self.id), Effect.die(new Error("a planted crash")))
        }
        isReady = true
        self.remind("pulse", this.whenOf(this.pulse, process), new Pulse())
        return Effect.as(this.hold(process, self.id), state)
      }
    }
  }

  private begin(process: Process, { last }: State, operation: Operation, cause: number): Execution {
    const { parts: { history, onStep }, stage: { count, tell, violation } } = this
    const execution = history.begin(operation, last, cause, timeAt(this.stage, process))
    const before = history.execution(last)
    tell(`${process.name} begins execution ${execution.id} of ${describe(operation)}, after ${last}, from ${cause}`)
    if (operation.way !== "repetition" && history.executionsOf(operation).length > 1) count("a handler runs again")
    if (before?.hasFailed === true) violation("a failed step changes nothing", `${execution.id} finds ${last}`)
    if (before?.operation.actions.some(isDeletion) === true) {
      violation("a deletion resets", `${execution.id} finds ${last}`)
    }
    if (operation.way === "send" || operation.way === "tombstone") history.expose(cause, "the receiver of its send")
    onStep(process.name)
    return execution
  }

  private execute(process: Process, self: Own, state: State, execution: Execution) {
    const { actions, costMillis, isStubborn, mishap, waitMillis } = execution.operation
    const fails = mishap !== undefined && this.parts.history.executionsOf(execution.operation).length <= mishap.runs
    const waits = actions.flatMap((action) => this.waitOf(self, execution, action) ?? [])
    const finish = () => {
      execution.actedAt = timeAt(this.stage, process)
      for (const action of actions) this.act(process, self, execution, action)
      return this.conclude(state, execution, fails ? mishap.kind : undefined)
    }
    if (costMillis > 0) process.spend(costMillis)
    if (waits.length === 0 && waitMillis === 0) return finish()
    const handler = Effect.gen(this, function*() {
      if (isStubborn === true) this.parts.stubborn.enter(process.name)
      for (const wait of waits) yield* wait
      if (waitMillis > 0) yield* Effect.sleep(waitMillis)
      const result = finish()
      return "next" in result ? result : yield* result
    })
    return isStubborn === true ? Effect.uninterruptible(handler) : handler
  }

  /** Returns what an action does before the other ones, if it needs a fiber. */
  private waitOf(
    self: Own,
    execution: Execution,
    action: Action
  ): Effect.Effect<unknown, never, DurableActors | Scope.Scope> | undefined {
    const { parts: { calls, history }, stage: { now, violation } } = this
    const { id, previous } = execution
    if (action._tag === "Read") return calls.read(action.cell)
    if (action._tag === "Ask") {
      return Effect.map(
        calls.ask(action.next),
        (error) => error ?? history.expose(previous, "an actor that the next step asks")
      )
    }
    if (action._tag !== "Stray") return undefined
    const stray = Effect.match(Effect.try(() => self.publish(id)), {
      onSuccess: () => violation("a step owns its effects", `a fiber of execution ${id} has published an event`),
      onFailure: () => {}
    })
    return Effect.forkScoped(
      Effect.delay(Effect.when(stray, () => execution.hasEnded && now() > execution.actedAt), action.millis)
    )
  }

  /** A step that fails has changed its state in place, and so have some others. */
  private conclude(state: State, execution: Execution, mishap: Mishap | undefined) {
    const { maxCommitBytes, options: { maxStepBytes = maxCommitBytes } } = this.stage.setting
    const { id } = execution
    // two large states exceed a small commit
    const large = maxStepBytes === maxCommitBytes && maxCommitBytes < 100_000 ? maxCommitBytes - 10_000 : 0
    const padding = "-".repeat(mishap === "oversize" ? maxStepBytes : id % 5 === 0 ? id % 400 : large)
    const next = Object.assign(mishap !== undefined || id % 3 === 0 ? state : {}, { last: id, padding })
    execution.hasEnded = mishap !== "hang"
    execution.hasFailed = mishap !== undefined
    if (mishap === "throw") throw new Error("a planted crash")
    if (mishap === "hang") return Effect.never
    if (mishap === "die") return Effect.die(new Error("a planted crash"))
    return mishap === "failure" ? Effect.fail(id) : Actor.reply(id, next)
  }

  private act(process: Process, self: Own, execution: Execution, action: Action): void {
    const { types } = this.parts
    const fieldsOf = ({ id }: Operation) => ({ operation: id, cause: execution.id })
    const send = (next: Operation) => self.send(types[next.cell.type], next.cell.id, new Execute(fieldsOf(next)))
    switch (action._tag) {
      case "Ask":
      case "Read":
      case "Stray":
        return
      case "Send":
        return send(action.next)
      case "Remind":
        return self.remind(action.name, this.whenOf(action.timing, process), new Execute(fieldsOf(action.next)))
      case "Cancel":
        return self.cancel(action.name)
      case "Job": {
        const Class = action.next.work?.isGuarded === true ? GuardedJob : Job
        return self.run(new Class(fieldsOf(action.next)), { name: action.name })
      }
      case "CancelJob":
        return self.cancelJob(action.name)
      case "Publish":
        return void execution.events.push(self.publish(execution.id))
      case "Delete":
        send(action.next)
        return self.delete()
    }
  }

  private whenOf({ kind, millis }: Timing, process: Process): When {
    if (kind === "cron") return { cron: crons.get(millis)! } // the script draws only these periods
    if (kind === "at") return { at: new Date(this.stage.setting.beginning + timeAt(this.stage, process) + millis) }
    return kind === "after" ? { after: millis } : { every: millis }
  }

  /** Acquires a resource whose release takes time. */
  private hold(process: Process, id: string) {
    const { awake, stage: { allows, draws, setting: { tempo }, violation } } = this
    const own = { process, id }
    const millis = allows("slow finalizers") ? draws.size(1, Math.min(tempo, 1_000)) : 0
    return Effect.acquireRelease(
      Effect.sync(() => {
        if (millis > 0 && [...awake].some((other) => other.process === process && other.id === id)) {
          violation("finalizers end before a wake", `${id} at ${process.name}`)
        }
        awake.add(own)
      }),
      () => Effect.map(millis > 0 ? Effect.sleep(millis) : Effect.void, () => awake.delete(own))
    )
  }
}

/** By their periods. The daily one names a time that one night of the year lacks, and another has twice. */
const crons = new Map([
  [1_000, Cron.unsafeParse("* * * * * *")],
  [5_000, Cron.unsafeParse("*/5 * * * * *")],
  [hour, Cron.unsafeParse("0 * * * *")],
  [day, Cron.unsafeParse("30 2 * * *", "Europe/Berlin")]
])
