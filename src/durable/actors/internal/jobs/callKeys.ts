/**
 * How the calls of a job get their automatic keys: by their content, or by their position as in Synod 0.4.0. A call that got
 * one kind of key in one attempt and the other kind in the next would take effect twice, so a job never mixes them:
 *
 * - The key of a job contains the name of a tripwire: see `rows/format4Tripwires.ts`. If that is intact, no attempt has called by
 *   position, and the job calls by content. That is so for each new job.
 * - Before its first such call leaves, its notes say so. From then on it calls by content in any case.
 * - Any other job calls by position, to its end.
 */
import * as Effect from "effect/Effect"
import type { Refused } from "../errors.js"
import { contentOf } from "../keys/digest.js"
import type { Epoch } from "../partition/Epoch.js"
import type { FirstCallee } from "../rows/callRecords.js"
import { isIntact, ownTripwire } from "../rows/format4Tripwires.js"
import type { Value } from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import { withCallee } from "../step/FirstCallees.js"
import { earlierSteps, type Gated } from "../step/gate.js"
import { trustOfNewKey } from "../step/UsedKeys.js"
import type { Job } from "./Job.js"
import { storeNotes } from "./notes.js"

/** Ends the key of a job, and the incarnation of an execution, whose calls are compared with those of earlier attempts. */
export const countedSuffix = "-c"

/** True for a job or an execution from before Synod 0.9.0. Its attempts may make any calls. */
export const isUncounted = (name: string): boolean => !name.endsWith(countedSuffix)

export const newJobKey = ({ env }: Epoch): string => `${env.unique()}-${ownTripwire}${countedSuffix}`

export const callsByContent = ({ epoch, formats, row }: Job): boolean =>
  formats.length > 0 || isIntact(row.key.split("-")[1], epoch.env.membership.notes)

/** Names the content of a message as the release did that has made the job's first call to this type. `fetchFormats` has read its Schemas. */
export const contentIn = ({ epoch, formats, generation }: Job, type: ActorType, message: Value): string => {
  const format = formats.find(([name]) => name === type.name)?.[1] ?? type.format
  return contentOf(type, message, epoch.env.formats.of(type, { format })) + (generation === 0 ? "" : `-${generation}`)
}

/** What the notes of a job must say before a call leaves. A call by content has the `formats` on which its key depends. */
export interface KeyUse {
  readonly formats: Job["formats"]
  readonly firstCallee: FirstCallee | undefined
  readonly hasOwnKeys: boolean
}

/** The wait of a call at the owner of its job. */
export const gateAtOwner = (
  job: Job,
  { callee, deadline }: Pick<Gated, "callee" | "deadline">,
  { firstCallee, formats, hasOwnKeys }: KeyUse
): Effect.Effect<void, Refused> =>
  Effect.suspend(() => {
    const { actorKey, epoch } = job
    const added = formats.filter(([name]) => !job.formats.some(([other]) => other === name))
    const firstCallees = withCallee(job.firstCallees, firstCallee)
    const trustedUntil = hasOwnKeys ? trustOfNewKey(epoch.env) : Infinity
    const isSooner = trustedUntil < (job.ownKeys?.trustedUntil ?? Infinity)
    if ((added.length > 0 || firstCallees !== job.firstCallees || isSooner) && job.status !== "removed") {
      if (isSooner) job.ownKeys = { isEnforced: false, ...job.ownKeys, trustedUntil }
      job.formats = [...job.formats, ...added]
      job.firstCallees = firstCallees
      storeNotes(job)
    }
    return earlierSteps(epoch, {
      from: actorKey,
      callee,
      deadline,
      needsNoCommit: (job.notedAt ?? 0) <= epoch.committed
    })
  })
