/** The jobs of the well-behaved actors. It judges their keys, and how many of them run at a process. */
import * as Effect from "effect/Effect"
import type { JobContext } from "../../durable/DurableActor.js"
import type { Process } from "../../lab/testing/internal/Process.js"
import { Execute, type GuardedJob, guardedJobs, type Job } from "./messages.js"
import type { Parts } from "./Parts.js"
import { describe } from "./Script.js"
import { type Stage, timeAt } from "./Setting.js"

export const rareEvents = ["a job runs again"]

export class Jobs {
  private readonly keys = new Map<string, string>()
  private readonly byKey = new Map<string, string>()

  private readonly running = new Map<Process, { all: number; guarded: number }>()

  constructor(private readonly stage: Stage, private readonly parts: Parts) {}

  /** A node at which a job runs. */
  get busyNode(): string | undefined {
    return [...this.running].find(([{ state }, { all }]) => state !== "ended" && all > 0)?.[0].name
  }

  /** Returns the handlers for one process. */
  handlersOf(process: Process) {
    const { setting: { options: { maxRunningJobs = 64 } }, violation } = this.stage
    const running = { all: 0, guarded: 0 }
    this.running.set(process, running)
    const types = new Set(this.parts.script.cells.map(({ type }) => type)).size
    const handler = (job: Job | GuardedJob, { key }: JobContext) => {
      const add = (count: number) =>
        Effect.sync(() => {
          running.all += count
          if (job._tag === "GuardedJob") running.guarded += count
          if (running.all > maxRunningJobs || running.guarded > types * guardedJobs.concurrency) {
            violation("limits hold", `${process.name} runs ${running.all} jobs, ${running.guarded} of them guarded`)
          }
        })
      return Effect.acquireUseRelease(add(1), () => this.attempt(process, job, key), () => add(-1))
    }
    return { Job: handler, GuardedJob: handler }
  }

  private attempt(process: Process, { cause, operation }: Job | GuardedJob, key: string) {
    const { parts: { calls, history, script }, stage } = this
    const next = script.operations[operation]!
    const { ask, failures, isGuarded, millis } = next.work! // only such an operation has a job
    return Effect.gen(this, function*() {
      const attempts = 1 + (history.attempts.get(next) ?? 0)
      stage.tell(`${process.name} begins attempt ${attempts} of the job for ${describe(next)}, with the key ${key}`)
      this.parts.onBegin(process.name, next.cell)
      history.attempts.set(next, attempts)
      history.expose(cause, "its job")
      this.judgeKey(`${operation} from ${cause}`, key)
      if (ask !== undefined) yield* calls.ask(ask)
      if (millis > 0) yield* Effect.sleep(millis)
      if (attempts <= failures) {
        return yield* isGuarded && attempts % 2 === 1
          ? Effect.never
          : Effect.fail("a planted failure")
      }
      if (!history.successes.has(next)) history.successes.set(next, timeAt(stage, process))
      return new Execute({ operation, cause })
    })
  }

  private judgeKey(job: string, key: string): void {
    const { byKey, keys, stage: { count, violation } } = this
    if (keys.has(job)) count("a job runs again")
    if ((keys.get(job) ?? key) !== key || (byKey.get(key) ?? job) !== job) {
      violation("a job has a key of its own", `the job ${job} has the key ${key}`)
    }
    keys.set(job, key)
    byKey.set(key, job)
  }
}
