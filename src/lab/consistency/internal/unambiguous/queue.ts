/**
 * The rules for a queue in which each value is enqueued once. Stacks and priority queues share most of them. See
 * `unambiguous.ts`.
 */
import type { Value } from "../../Specification.js"
import { Cover } from "../cover.js"
import type { Accessed, Item, Problem } from "./problem.js"

const OPEN = Number.POSITIVE_INFINITY

/**
 * Prepares a queue, stack or priority queue. `isOrdered` returns whether values can leave in an order that fits their
 * arrival.
 */
export const makeItemsProblem = (
  operations: ReadonlyArray<Accessed>,
  isOrdered: (items: ReadonlyArray<Item>) => boolean
): Problem | undefined => {
  const enqueues = new Map<Value, Accessed>()
  const dequeues = new Map<Value, Array<Accessed>>()
  const empties: Array<Accessed> = []
  for (const operation of operations) {
    const { kind, value } = operation
    if (kind === "enqueue" || kind === "push" || kind === "insert") {
      if (value === undefined) return undefined
      if (enqueues.has(value)) return undefined
      enqueues.set(value, operation)
      continue
    }
    // An open dequeue may have taken any value.
    if ((kind !== "dequeue" && kind !== "pop" && kind !== "take") || value === undefined) return undefined
    if (value === null) empties.push(operation)
    else if (dequeues.has(value)) dequeues.get(value)!.push(operation)
    else dequeues.set(value, [operation])
  }
  return {
    isExplained: (cut) => {
      const items = itemsBefore(enqueues, dequeues, cut)
      return items !== undefined && isOrdered(items) && areEmptiesExplained(items, empties, cut)
    }
  }
}

/** The values before `cut`. Undefined if a value was dequeued twice, or was not enqueued before. */
const itemsBefore = (
  enqueues: ReadonlyMap<Value, Accessed>,
  dequeues: ReadonlyMap<Value, ReadonlyArray<Accessed>>,
  cut: number
): ReadonlyArray<Item> | undefined => {
  const isDone = (operation: Accessed) => operation.return < cut
  for (const [value, takers] of dequeues) {
    const done = takers.filter(isDone)
    if (done.length === 0) continue
    const enqueue = enqueues.get(value)
    if (done.length > 1 || enqueue === undefined || enqueue.call > done[0]!.return) return undefined
  }
  const items: Array<Item> = []
  for (const [value, enqueue] of enqueues) {
    if (enqueue.call >= cut) continue
    // An open dequeue counts as having taken its value. If it cannot have done so, an older value stays forever, and
    // then nothing depends on this one.
    const takers = (dequeues.get(value) ?? []).filter(({ call }) => call < cut)
    const taker = takers.find(isDone) ?? takers[0]
    const enqueueReturn = isDone(enqueue) ? enqueue.return : OPEN
    // Neither the enqueue nor the dequeue is known to have happened, so neither is needed.
    if (enqueueReturn === OPEN && (taker === undefined || !isDone(taker))) continue
    items.push({
      value,
      enqueueCall: enqueue.call,
      enqueueReturn,
      dequeueCall: taker?.call ?? OPEN,
      dequeueReturn: taker !== undefined && isDone(taker) ? taker.return : OPEN
    })
  }
  return items
}

/** Returns false if a value was dequeued before the dequeue of an older value was called. */
export const isInOrder = (items: ReadonlyArray<Item>): boolean => {
  const older = items.slice().sort((a, b) => a.enqueueReturn - b.enqueueReturn)
  const younger = items.slice().sort((a, b) => a.enqueueCall - b.enqueueCall)
  let at = 0
  let latestDequeue = -1
  for (const { dequeueReturn, enqueueCall } of younger) {
    for (; at < older.length && older[at]!.enqueueReturn < enqueueCall; at++) {
      latestDequeue = Math.max(latestDequeue, older[at]!.dequeueCall)
    }
    if (latestDequeue > dequeueReturn) return false
  }
  return true
}

/** Returns whether each result "empty" has a moment at which the object may have been empty. */
const areEmptiesExplained = (items: ReadonlyArray<Item>, empties: ReadonlyArray<Accessed>, cut: number): boolean => {
  const held = items.filter(({ dequeueCall, enqueueReturn }) => enqueueReturn < dequeueCall)
    .sort((a, b) => a.enqueueReturn - b.enqueueReturn)
  const starts: Array<number> = []
  const ends: Array<number> = []
  for (const { dequeueCall, enqueueReturn } of held) {
    const last = ends.length - 1
    // A moment is the gap after an event. Two spans join if no gap is left between them.
    if (last >= 0 && enqueueReturn <= ends[last]!) ends[last] = Math.max(ends[last]!, dequeueCall)
    else {
      starts.push(enqueueReturn)
      ends.push(dequeueCall)
    }
  }
  return empties.every(({ call, return: end }) => {
    if (end >= cut) return true
    let low = 0
    let high = starts.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (starts[middle]! <= call) low = middle + 1
      else high = middle
    }
    return low === 0 || ends[low - 1]! < end
  })
}

// Checks the order of a priority queue in which each value is inserted once, without a search.
//
// A value must be taken at a moment when no smaller value is certainly in the queue. A value is certainly there from
// the return of its insertion to the call that takes it. Each value can be checked separately: if all are taken at the
// first such moment, and inserted as late as possible, they do not conflict. Takes O(n log n) for n values.

/** Returns false if a value must be taken while a smaller one certainly stays. */
export const isByPriority = (items: ReadonlyArray<Item>): boolean => {
  const moments = items.flatMap(({ dequeueCall, dequeueReturn, enqueueCall, enqueueReturn }) =>
    [enqueueCall, enqueueReturn, dequeueCall, dequeueReturn].filter((moment) => moment !== OPEN)
  ).sort((a, b) => a - b)
  const positions = new Map(moments.map((moment, i) => [moment, i]))
  const last = moments.length - 1
  // a gap is named by the moment before it
  const before = (moment: number): number => moment === OPEN ? last : positions.get(moment)! - 1
  const cover = new Cover(moments.length)
  const smallestFirst = items.toSorted((a, b) => Number(a.value) - Number(b.value))
  for (const { dequeueCall, dequeueReturn, enqueueCall, enqueueReturn } of smallestFirst) {
    if (dequeueReturn !== OPEN) {
      const first = positions.get(Math.max(enqueueCall, dequeueCall))!
      if (cover.firstZero(first, before(dequeueReturn)) < 0) return false
    }
    if (enqueueReturn < dequeueCall) cover.add(positions.get(enqueueReturn)!, before(dequeueCall), 1)
  }
  return true
}
