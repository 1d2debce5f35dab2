/**
 * The Schemas of other releases that a job needs: those in which it is stored, and those with which its earlier attempts have
 * called. They are read before an attempt begins, so that a slow or failing store uses up neither attempts nor their timeout.
 */
import * as Effect from "effect/Effect"
import type { ActorType } from "../schemas/ActorType.js"
import type { Job } from "./Job.js"

const missingOf = ({ epoch: { env }, formats, row }: Job): ReadonlyArray<readonly [ActorType, string]> => {
  const ofCalls = formats.flatMap(([name, format]) => {
    const type = env.types.get(name)?.type
    return type === undefined ? [] : [[type, format] as const]
  })
  const all = [[env.unknown.typeOf(row.type), row.job.format] as const, ...ofCalls]
  return all.filter(([type, format]) => !env.formats.has(type, { format }))
}

/** Returns undefined if this node has them all. */
export const fetchFormats = (job: Job): Effect.Effect<void, unknown> | undefined => {
  const missing = missingOf(job)
  return missing.length === 0
    ? undefined
    : Effect.forEach(missing, ([type, format]) => job.epoch.env.formats.fetch(type, { format }), { discard: true })
}
