/**
 * How far correct replicas can get with the first sequence in view 0, while its primary lies. `Pbft` checks this for
 * view 0, and `PbftViews` starts from it.
 */
import type { Words } from "./PbftBugs.js"

/** The steps of a replica with a batch. */
const steps = ["nothing", "accepted", "prepared", "executed"] as const

/** How far a replica got, and with which batch. */
export interface End {
  readonly reached: typeof steps[number]
  /** Empty if it accepted nothing. */
  readonly digest: string
}

const nothing: End = { reached: "nothing", digest: "" }

const has = ({ reached }: End, step: End["reached"]): boolean => steps.indexOf(reached) >= steps.indexOf(step)

/**
 * Returns how far this replica got, or undefined if its steps belong to several batches, or one is missing.
 *
 * @internal
 */
export const endOf = ({ durable }: Words["state"]): End | undefined => {
  const [slot] = durable.slots
  if (slot?.proposal === undefined) return slot?.prepared === undefined ? nothing : undefined
  const { digest } = slot.proposal
  const done = [slot.prepared?.digest, slot.executed]
  if (done.some((one) => one !== undefined && one !== digest)) return undefined
  if (slot.executed !== undefined) return slot.prepared === undefined ? undefined : { reached: "executed", digest }
  return { reached: slot.prepared === undefined ? "accepted" : "prepared", digest }
}

/**
 * Whether three correct replicas of four can have got this far together. Every certificate needs two of them, because
 * only one replica lies.
 *
 * @internal
 */
export const isPossible = (ends: ReadonlyArray<End | undefined>): boolean =>
  ends.every((end) => {
    if (end === undefined) return false
    const behind = (step: End["reached"]) =>
      ends.filter((other) => other?.digest === end.digest && has(other, step)).length >= 2
    return (!has(end, "prepared") || behind("accepted")) && (!has(end, "executed") || behind("prepared"))
  })

/**
 * Returns every way in which three correct replicas can end the view with these batches. The first one leads the next
 * view. The others differ only in name, so of two ways that exchange them only one is returned.
 *
 * @internal
 */
export const possible = (digests: ReadonlyArray<string>): ReadonlyArray<ReadonlyArray<End>> => {
  const each = [nothing, ...steps.slice(1).flatMap((reached) => digests.map((digest) => ({ reached, digest })))]
  return each.flatMap((a) => each.flatMap((b, i) => each.slice(i).map((c) => [a, b, c]))).filter(isPossible)
}
