/** What a run needs from the job in which it runs. */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { Attempt } from "../../jobs/Attempt.js"
import { type Diagnosis, noteObstacle } from "../../jobs/Job.js"
import type { Running } from "../../runtime/Shutdown.js"
import type { Origin } from "../../step/Origin.js"
import { keyPrefixOf } from "../execution/data.js"

export interface Place extends Running {
  /** A run needs a concurrency slot to make progress, and gives it back while it only waits. */
  readonly hasSlot: boolean
  readonly acquireSlot: Effect.Effect<void>
  releaseSlot(): void
  /** True if the partition is moving to another host, or the node shuts down. No further activity should then begin here. */
  readonly isLeaving: boolean
  onLeaving(f: () => void): void
  /** True if the quarantine watches this attempt, because hosts were lost while earlier ones ran. */
  readonly isSuspect: boolean
  /** Clears that suspicion. So the quarantine counts only the losses between which the execution has got nowhere. */
  onProgress(): void
  /** Tells operators why the run cannot go on, or that it can again. */
  report(obstacle: string | undefined): void
  /** Lets those reports name the execution by its idempotency key. */
  onKey(key: string | undefined): void
  /** Sets what is asked for the trouble of the job. */
  onDiagnose(f: () => Diagnosis | undefined): void
  /** Lets the automatic keys of these calls be deleted early. Call it when the execution has ended. */
  retire(origin: Origin): void
}

/** The place of a job that runs without a host. */
export const nowhere: Place = {
  hasSlot: true,
  acquireSlot: Effect.void,
  releaseSlot: constVoid,
  isLeaving: false,
  onLeaving: constVoid,
  cutOff: constVoid,
  isSuspect: false,
  onProgress: constVoid,
  report: constVoid,
  onKey: constVoid,
  onDiagnose: constVoid,
  retire: constVoid
}

export const placeOf = ({ job: attempt }: Origin): Place => {
  if (!(attempt instanceof Attempt)) return nowhere
  const { job, services: { spentKeys, suspects } } = attempt
  const slot = job.slot! // the type has a pool
  return {
    get hasSlot() {
      return slot.isHeld
    },
    // the end of the attempt also ends this wait
    acquireSlot: Effect.async((resume) => slot.acquire("returning", () => resume(Effect.void))),
    releaseSlot: () => slot.release(),
    get isLeaving() {
      return job.epoch.env.shutdown.holdsWork || job.epoch.handover !== undefined
    },
    onLeaving: (f) => attempt.onHandover = f,
    cutOff: () => attempt.cutOff(),
    get isSuspect() {
      return job.suspect?.status === "admitted"
    },
    onProgress: () => suspects.clear(job.suspect),
    report: (obstacle) => obstacle === undefined ? job.obstacle = undefined : noteObstacle(job, obstacle),
    onKey: (key) => job.title = `${keyPrefixOf(key)}its run`,
    onDiagnose: (f) => attempt.diagnose = f,
    retire: (origin) => spentKeys.add(origin, 0)
  }
}
