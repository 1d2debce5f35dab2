/** The jobs of the load. It judges their keys, their cancellation, and how many of them run at a process. */
import * as Effect from "effect/Effect"
import type { JobContext } from "../../../src/durable/actors/DurableActor.js"
import type { Process } from "../../../src/lab/testing/internal/Process.js"
import type { Finding } from "./Finding.js"
import type { Run } from "./joints/Feature.js"
import * as Joints from "./joints/features/jobs.js"
import { describe, type Host, type Plan } from "./joints/Plan.js"
import type { Replay } from "./joints/Replay.js"

export const rareEvents = ["a job runs again"]

export class Jobs extends Joints.Jobs {
  private readonly keys = new Map<string, string>()
  private readonly byKey = new Map<string, string>()
  private readonly running = new Map<Process, number>()

  constructor(run: Run, private readonly onBegin: (node: string, actor: string) => void) {
    super(run)
  }

  /** A node at which a job runs. */
  get busyNode(): string | undefined {
    return [...this.running].find(([{ state }, count]) => state !== "ended" && count > 0)?.[0].name
  }

  /** Whether a job makes this call. The key of its `once` then lasts for at least a day. */
  makes(call: Plan): boolean {
    return call.way === "nested" && [...this.byResult.values()].some(({ calls }) => calls.includes(call))
  }

  protected override attempt(host: Host, job: { readonly cause: number; readonly plan: number }, context: JobContext) {
    const { run: { stage: { setting: { options: { maxRunningJobs = 320 } }, violation } }, running } = this
    const { process } = host
    const add = (count: number) => running.set(process, (running.get(process) ?? 0) + count).get(process)!
    const enter = Effect.sync(() => {
      if (add(1) > maxRunningJobs) violation("limits hold", `${process.name} runs ${running.get(process)} jobs`)
      this.onBegin(process.name, context.id)
      this.judgeKey(`${job.plan} from ${job.cause}`, context.key)
    })
    return Effect.acquireUseRelease(enter, () => super.attempt(host, job, context), () => Effect.sync(() => add(-1)))
  }

  private judgeKey(job: string, key: string): void {
    const { byKey, keys, run: { stage: { count, violation } } } = this
    if (keys.has(job)) count("a job runs again")
    if ((keys.get(job) ?? key) !== key || (byKey.get(key) ?? job) !== job) {
      violation("a job has a key of its own", `the job ${job} has the key ${key}`)
    }
    keys.set(job, key)
    byKey.set(key, job)
  }

  /** A cancelled job has a result only if it had ended before. */
  *judgeCancellations(replay: Replay): Iterable<Finding> {
    for (const [{ attempts, isGuarded, result }, { cancelledBy, startedBy }] of this.entriesOf(replay)) {
      if (cancelledBy === undefined || isGuarded || this.run.history.isDead(result)) continue
      const hadEnded = cancelledBy !== startedBy &&
        attempts.some(({ end }) => end?.outcome === "success" && end.at <= replay.appliedBy(cancelledBy))
      if (hadEnded || replay.successesOf(result, startedBy.id).length === 0) continue
      yield ["a cancelled job has no result", `step ${cancelledBy.id} has cancelled the job for ${describe(result)}`]
    }
  }
}
