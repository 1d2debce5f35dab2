/** The handlers and the jobs of the well-behaved actors. They follow the `Script`, and write the `History`. */
import * as Cron from "effect/Cron"
import * as Effect from "effect/Effect"
import * as Actor from "../../actor/Actor.js"
import type { JobContext, Self, When } from "../../durable/DurableActor.js"
import type { Process } from "../../lab/testing/internal/Process.js"
import type { Calls } from "./Calls.js"
import type { Execution, History } from "./History.js"
import { Execute, Job, Pulse, type State, type Types } from "./messages.js"
import { type Action, type Cell, describe, isDeletion, type Operation, type Script, type Timing } from "./Script.js"
import { day, hour, type Stage } from "./Setting.js"

export const rareEvents = ["a handler runs again", "a job runs again"]

type Own = Self<Execute | Pulse, number, Job>

export interface Parts {
  readonly script: Script
  readonly history: History
  readonly types: Types
  readonly calls: Calls
  readonly onStep: (node: string) => void
}

export class Cells {
  /** The reminder that `onWake` sets. */
  readonly pulse: Timing
  /** The sentinels whose Scope is open. */
  private readonly awake = new Set<{ readonly process: Process; readonly id: string }>()
  private readonly jobKeys = new Map<string, string>()
  private readonly jobsByKey = new Map<string, string>()

  constructor(private readonly stage: Stage, private readonly parts: Parts) {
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
    const running = { jobs: 0 }
    const jobs = { Job: (job: Job, context: JobContext) => this.work(process, running, job, context) }
    return [...new Set(this.parts.script.cells.map(({ type }) => type))].map((type) =>
      this.parts.types[type].on((self) => this.handlersOf(process, type, self), jobs)
    )
  }

  private handlersOf(process: Process, type: Cell["type"], self: Own) {
    const { parts: { script, types }, stage: { violation } } = this
    const cell = script.everyCell.find((one) => one.type === type && one.id === self.id)!
    let isReady = type === "Cell"
    const begin = (state: State, operation: Operation, cause: number): Execution => {
      if (!isReady) violation("onWake comes first", describe(operation))
      if (operation.cell !== cell) violation("a message reaches its actor", `${self.id} has ${describe(operation)}`)
      return this.begin(process, state, operation, cause)
    }
    return {
      Execute: (state: State, { cause, operation }: Execute) =>
        this.execute(process, self, state, begin(state, script.operations[operation]!, cause)),
      Forward: (state: State, { operation }: { readonly operation: number }) => {
        const to = script.operations[operation]!.cell
        self.send(types[to.type], to.id, new Execute({ operation, cause: 0 }))
        return state
      },
      Read: (state: State) => Actor.reply(state.last, state),
      Pulse: (state: State) => ({ ...state, last: begin(state, script.plain(cell, "pulse"), 0).id }),
      Wake: (state: State) => {
        isReady = true
        self.remind("pulse", this.whenOf(this.pulse, process), new Pulse())
        return Effect.as(this.hold(process, self.id), state)
      }
    }
  }

  private timeAt(process: Process): number {
    return this.stage.now() + process.clock.lead
  }

  private begin(process: Process, { last }: State, operation: Operation, cause: number): Execution {
    const { parts: { history, onStep }, stage: { count, tell, violation } } = this
    const execution = history.begin(operation, last, cause, this.timeAt(process))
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
    const { calls, history } = this.parts
    const { actions, costMillis, mishap, waitMillis } = execution.operation
    const asks = actions.flatMap((action) => action._tag === "Ask" ? action.next : [])
    const fails = mishap !== undefined && history.executionsOf(execution.operation).length <= mishap.runs
    const finish = () => {
      execution.actedAt = this.timeAt(process)
      for (const action of actions) this.act(process, self, execution, action)
      return this.conclude(state, execution, fails ? mishap.kind : undefined)
    }
    if (costMillis > 0) process.spend(costMillis)
    if (asks.length === 0 && waitMillis === 0) return finish()
    return Effect.gen(function*() {
      for (const next of asks) {
        if ((yield* calls.ask(next)) === undefined) {
          history.expose(execution.previous, "an actor that the next step asks")
        }
      }
      if (waitMillis > 0) yield* Effect.sleep(waitMillis)
      const result = finish()
      return "next" in result ? result : yield* result
    })
  }

  /** A step that fails has changed its state in place, and so have some others. */
  private conclude(state: State, execution: Execution, mishap: NonNullable<Operation["mishap"]>["kind"] | undefined) {
    const { maxCommitBytes, options: { maxStepBytes = maxCommitBytes } } = this.stage.setting
    const { id } = execution
    const padding = "-".repeat(mishap === "oversize" ? maxStepBytes : id % 5 === 0 ? id % 400 : 0)
    const next = Object.assign(mishap !== undefined || id % 3 === 0 ? state : {}, { last: id, padding })
    execution.hasFailed = mishap !== undefined
    if (mishap === "throw") throw new Error("a planted crash")
    if (mishap === "die") return Effect.die(new Error("a planted crash"))
    return mishap === "failure" ? Effect.fail(id) : Actor.reply(id, next)
  }

  private act(process: Process, self: Own, execution: Execution, action: Action): void {
    const { types } = this.parts
    const fieldsOf = ({ id }: Operation) => ({ operation: id, cause: execution.id })
    const send = (next: Operation) => self.send(types[next.cell.type], next.cell.id, new Execute(fieldsOf(next)))
    switch (action._tag) {
      case "Ask":
        return
      case "Send":
        return send(action.next)
      case "Remind":
        return self.remind(action.name, this.whenOf(action.timing, process), new Execute(fieldsOf(action.next)))
      case "Cancel":
        return self.cancel(action.name)
      case "Job":
        return self.run(new Job(fieldsOf(action.next)))
      case "Publish":
        return void execution.events.push(self.publish(execution.id))
      case "Delete":
        send(action.next)
        return self.delete()
    }
  }

  private whenOf({ kind, millis }: Timing, process: Process): When {
    if (kind === "cron") return { cron: crons.get(millis)! } // the script draws only these periods
    if (kind === "at") return { at: new Date(this.stage.setting.beginning + this.timeAt(process) + millis) }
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

  private work(process: Process, running: { jobs: number }, { cause, operation }: Job, { key }: JobContext) {
    const { parts: { calls, history, script }, stage: { setting: { options }, tell, violation } } = this
    const next = script.operations[operation]!
    const { ask, failures, millis } = next.work! // only such an operation has a job
    const attempt = Effect.gen(this, function*() {
      const attempts = 1 + (history.attempts.get(next) ?? 0)
      tell(`${process.name} begins attempt ${attempts} of the job for ${describe(next)}, with the key ${key}`)
      history.attempts.set(next, attempts)
      history.expose(cause, "its job")
      this.judgeKey(`${operation} from ${cause}`, key)
      if (running.jobs > (options.maxRunningJobs ?? 64)) violation("limits hold", `${running.jobs} jobs run`)
      if (ask !== undefined) yield* calls.ask(ask)
      if (millis > 0) yield* Effect.sleep(millis)
      return attempts <= failures ? yield* Effect.fail("a planted failure") : new Execute({ operation, cause })
    })
    return Effect.acquireUseRelease(
      Effect.sync(() => running.jobs++),
      () => attempt,
      () => Effect.sync(() => running.jobs--)
    )
  }

  private judgeKey(job: string, key: string): void {
    const { jobKeys, jobsByKey, stage: { count, violation } } = this
    if (jobKeys.has(job)) count("a job runs again")
    if ((jobKeys.get(job) ?? key) !== key || (jobsByKey.get(key) ?? job) !== job) {
      violation("a job has a key of its own", `the job ${job} has the key ${key}`)
    }
    jobKeys.set(job, key)
    jobsByKey.set(key, job)
  }
}

/** By their periods. The daily one names a time that one night of the year lacks, and another has twice. */
const crons = new Map([
  [1_000, Cron.unsafeParse("* * * * * *")],
  [5_000, Cron.unsafeParse("*/5 * * * * *")],
  [hour, Cron.unsafeParse("0 * * * *")],
  [day, Cron.unsafeParse("30 2 * * *", "Europe/Berlin")]
])
