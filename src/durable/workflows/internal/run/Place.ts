/** What a run needs from the attempt of its job. Without one, as in a dry run, nothing limits the run, and nobody hears of it. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import { Attempt } from "../../../actors/internal/jobs/Attempt.js"
import { type Diagnosis, noteObstacle } from "../../../actors/internal/jobs/Job.js"
import type { Origin } from "../../../actors/internal/step/Origin.js"
import { keyPrefixOf } from "../execution/data.js"

export type Place = Readonly<ReturnType<typeof placeOf>>

export const placeOf = (origin: Origin | undefined) => {
  const attempt = origin?.job instanceof Attempt ? origin.job : undefined
  const job = attempt?.job
  const slot = job?.slot
  return {
    /** A run needs a concurrency slot to make progress, and gives it back while it only waits. */
    get hasSlot(): boolean {
      return slot?.isHeld ?? true
    },
    /** Use it only without a slot. The end of the attempt also ends this wait. */
    acquireSlot: Microtask.callback<void>((resume) => slot!.acquire("returning", () => resume(Effect.void))),
    releaseSlot: () => slot?.release(),
    /** True if the partition is moving to another host, or the node shuts down. No further activity should then begin here. */
    get isLeaving(): boolean {
      return job !== undefined && (job.epoch.env.shutdown.holdsWork || job.epoch.handover !== undefined)
    },
    onLeaving: (f: () => void) => void (attempt && (attempt.onHandover = f)),
    cutOff: () => attempt?.cutOff(),
    /** True if the quarantine watches this attempt, because hosts were lost while earlier ones ran. */
    get isSuspect(): boolean {
      return job?.suspect?.status === "admitted"
    },
    /** Clears that suspicion. So the quarantine counts only the losses between which the execution has got nowhere. */
    onProgress: () => attempt?.services.suspects.clear(attempt.job.suspect),
    /** Tells operators why the run cannot go on, or that it can again. */
    report: (obstacle: string | undefined): void => {
      if (job === undefined) return
      if (obstacle === undefined) job.obstacle = undefined
      else noteObstacle(job, obstacle)
    },
    /** Lets those reports name the execution by its idempotency key. */
    onKey: (key: string | undefined) => void (job && (job.title = `${keyPrefixOf(key)}its run`)),
    /** Sets what is asked for the trouble of the job. */
    onDiagnose: (f: () => Diagnosis | undefined) => void (attempt && (attempt.diagnose = f)),
    /** Lets the keys of these calls be deleted early. Call it when the execution has ended. */
    retire: (calls: Origin) => attempt?.services.spentKeys.add(calls, 0)
  }
}
