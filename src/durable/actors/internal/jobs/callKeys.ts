/**
 * The keys of jobs, and what their calls depend on.
 *
 * Synod 0.9.0 and earlier gave each call of a job a key by itself, and a stored job may have used some. Those of 0.4.0 came from the
 * position of the call, which a later attempt can find again: see `Origin.formerKey`. Later ones came from the content of the
 * message, and left `formats` in the notes of the job. Such a job is left to the operator.
 */
import * as Effect from "effect/Effect"
import type { Refused } from "../errors.js"
import type { Epoch } from "../partition/Epoch.js"
import { isIntact, ownTripwire } from "../rows/format4Tripwires.js"
import { earlierSteps, type Gated } from "../step/gate.js"
import type { Origin } from "../step/Origin.js"
import { trustOfNewKey } from "../step/UsedKeys.js"
import type { Job } from "./Job.js"
import { storeNotes } from "./notes.js"

/** Ends the key of a job, and the incarnation of an execution, since Synod 0.9.0. */
export const countedSuffix = "-c"

export const isFromFormat8 = ({ row }: Job): boolean => !row.key.endsWith(countedSuffix)

export const newJobKey = ({ env }: Epoch): string => `${env.unique()}-${ownTripwire}${countedSuffix}`

export const mayHaveCalledByPosition = ({ epoch, row }: Job): boolean =>
  !isIntact(row.key.split("-")[1], epoch.env.membership.notes)

/** Returns why only an operator may let a job run again, if it has called actors with keys by content. */
export const formerCalls = (formats: Job["formats"] = []): string | undefined =>
  formats.length === 0
    ? undefined
    : `the job has called actors under Synod 0.9.0 or earlier, and those calls cannot be recognized. The called types ` +
      `and its own are: ${
        formats.map(([name]) => name).join(", ")
      }. In a retry with force, each call that had no key ` +
      "takes effect again. Discard it, or undo the effects of those calls and then retry it with force"

/** The keys of `once` last for as long as their job has notes. */
const forever = Number.MAX_SAFE_INTEGER

/** Returns the time until which the keys of the application last, if the job has called with one. */
export const trustIn = ({ ownKeys }: Job): number | undefined =>
  ownKeys?.trustedUntil === forever ? undefined : ownKeys?.trustedUntil

/**
 * The wait of a call at the owner of its job. A job that changes actors first gets notes, by which `Retention` sees that it may run
 * again. They also say until when the keys of the application last.
 */
export const gateAtOwner = (
  job: Job,
  { callee, deadline }: Pick<Gated, "callee" | "deadline">,
  { hasOwnKeys, hasUsedKeys }: Pick<Origin, "hasOwnKeys" | "hasUsedKeys">
): Effect.Effect<void, Refused> =>
  Effect.suspend(() => {
    const { actorKey, epoch } = job
    const trustedUntil = hasOwnKeys ? trustOfNewKey(epoch.env) : hasUsedKeys ? forever : Infinity
    if (trustedUntil < (job.ownKeys?.trustedUntil ?? Infinity) && job.status !== "removed") {
      job.ownKeys = { isEnforced: false, ...job.ownKeys, trustedUntil }
      storeNotes(job)
    }
    return earlierSteps(epoch, {
      from: actorKey,
      callee,
      deadline,
      needsNoCommit: (job.notedAt ?? 0) <= epoch.committed
    })
  })
