/**
 * Finds the item that kills its process. Such an item costs all items there their worker, so one loss says nothing. An item with
 * further losses in a row is a suspect, and needs a place on trial. Each loss allows it fewer others beside it, and at last none.
 *
 * The rows are in `elements`, whose other keys are hashes. They count only if their items agree.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { type Item, type Lease, Renew, type Self } from "./declaration.js"

/** An item is given up at this loss. It was the only one on trial at the last two. */
export const maxLosses = 6

/** The row with the keys of the items on trial. */
const trialKey = "~trial"

/** Each suspect that waits has a row with this prefix. */
const linePrefix = "~waiting/"

export const isSuspect = ({ losses = 0 }: Item): boolean => losses >= 2

export const cleared = (item: Item): Item => ({ ...item, losses: undefined, renewals: undefined })

/** A suspect is cleared once it has run twice as long as it can have run at its losses. */
export const renewed = (item: Item): Item => {
  const { losses, mostRenewals = 0, renewals = 0, status } = item
  if (losses === undefined) return item
  // its lease has ended during an outage, but its worker has lived
  if (status !== "leased") return losses === 1 ? cleared(item) : { ...item, losses: losses - 1 }
  const hasPassed = isSuspect(item) && renewals + 1 >= 2 * (mostRenewals + 1)
  return hasPassed ? cleared(item) : { ...item, renewals: renewals + 1 }
}

export const withLoss = (item: Item): Item => {
  const { losses = 0, mostRenewals = 0, renewals = 0 } = item
  return { ...item, losses: losses + 1, mostRenewals: Math.max(mostRenewals, renewals) }
}

/**
 * The renewal by which a worker says that its node has begun to stop. It is failing without a trouble, which no other renewal is.
 */
export const stopNotice = ({ key, lease }: Lease): Renew => new Renew({ key, lease, isFailing: true })

/** How many items may be on trial while this one is: 64, 8, and then 1. */
const groupSizeOf = ({ losses = 0 }: Item): number => 8 ** Math.max(0, maxLosses - 2 - losses)

/** The least suspicious goes first, so that a killer outside of the queue does not hit the same item again and again. */
const rowOf = ({ losses = 0, position }: Item): string =>
  `${linePrefix}${Math.min(losses, maxLosses)}/${String(position).padStart(16, "0")}`

export const enqueueSuspect = ({ elements }: Self["collections"], key: string, item: Item): void =>
  elements.set(rowOf(item), key)

/** A platform may kill a node whose stop takes long. So a `stopNotice` deletes the one loss beside which that would make a suspect. */
export const excuse = (
  { items }: Self["collections"],
  { isFailing, key, lease, trouble }: Renew
): Effect.Effect<void> => {
  if (!isFailing || trouble !== undefined) return Effect.void
  return Effect.map(items.get(key), (found) => {
    const item = Option.getOrUndefined(found)
    if (item?.lease === lease && item.losses === 1) items.set(key, cleared(item))
  })
}

/** Fills the free places on trial, and returns the items that have got one. */
export const fillTrial = Effect.fnUntraced(function*({ elements, items }: Self["collections"]) {
  const stored = Option.getOrUndefined(yield* elements.get(trialKey))
  const onTrial = new Map<string, Item>()
  for (const key of stored?.split(" ") ?? []) {
    const item = Option.getOrUndefined(yield* items.get(key))
    if (item === undefined || !isSuspect(item)) continue
    if (item.status === "ready" || item.status === "leased") onTrial.set(key, item)
  }

  const admitted = new Map<string, Item>()
  while (true) {
    const [first] = yield* elements.range({ prefix: linePrefix, limit: 1 })
    if (first === undefined) break
    const [row, key] = first
    const item = Option.getOrUndefined(yield* items.get(key))
    if (item?.status === "delayed" && rowOf(item) === row) {
      if ([item, ...onTrial.values()].some((one) => groupSizeOf(one) <= onTrial.size)) break
      onTrial.set(key, item)
      admitted.set(key, item)
    }
    elements.remove(row)
  }

  const keys = onTrial.size === 0 ? undefined : [...onTrial.keys()].join(" ")
  if (keys === stored) return admitted
  if (keys === undefined) elements.remove(trialKey)
  else elements.set(trialKey, keys)
  return admitted
})
