/**
 * Tells a handler how far a named job of its actor has come. A job that is given up or discarded sends no message, so a copy
 * of this in the actor's state would be wrong for good.
 */
import type { Node } from "../node.js"
import type { Epoch } from "../partition/Epoch.js"
import { part } from "../rows/rowKeys.js"
import type { Job } from "./Job.js"
import type { JobRunner } from "./JobRunner.js"

export type Phase =
  /** `waiting` has no attempt now, and has not failed. `running` may be at a former owner. `retrying` awaits its next attempt. */
  | { readonly _tag: "waiting" | "running" | "retrying"; readonly job: Job }
  | { readonly _tag: "given up"; readonly deadLetter: string; readonly job?: undefined }
  /** It is `unknown` where there is no table of jobs. */
  | { readonly _tag: "absent" | "unknown"; readonly job?: undefined }

/** Returns undefined where handlers run without a host. */
export const jobTableOf = (node: Node): JobRunner | undefined =>
  node.env.tasks.mode.ofHost(node)?.hosting.named.jobs.runner

export const phaseOf = (node: Node, actor: { readonly epoch: Epoch; readonly key: string }, name: string): Phase => {
  const table = jobTableOf(node)
  if (table === undefined) return { _tag: "unknown" }
  const escaped = part(name)
  const job = table.named(actor.key, escaped)
  if (job === undefined) {
    const letter = table.letters.get(actor.epoch)?.named(actor.key, escaped)
    return letter === undefined
      ? { _tag: "absent" }
      : { _tag: "given up", deadLetter: `${actor.epoch.partition}/${letter.key}` }
  }
  if (job.status === "running" || job.lease !== undefined) return { _tag: "running", job }
  return { _tag: job.failures === undefined ? "waiting" : "retrying", job }
}
