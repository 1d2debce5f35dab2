/** The Schemas in which a job is stored. They are read before an attempt begins, so that a slow store uses up no attempt. */
import * as Effect from "effect/Effect"
import type { Job } from "./Job.js"

/** Returns undefined if this node has them. */
export const fetchFormats = ({ epoch: { env }, row }: Job): Effect.Effect<void, unknown> | undefined => {
  const type = env.unknown.typeOf(row.type)
  return env.formats.has(type, row.job) ? undefined : Effect.asVoid(env.formats.fetch(type, row.job))
}
