/** A history in which each value is written once, prepared for a check without a search. */
import type { Value } from "../../Specification.js"

/** The history of one object, prepared for questions about its prefixes. */
export interface Problem {
  /** Can the events before `cut` be explained? */
  readonly isExplained: (cut: number) => boolean
  /** Returns an order that explains the events before `cut`, as indices of operations. Missing if no order is known. */
  readonly order?: (cut: number) => ReadonlyArray<number>
}

/** An operation with its result, classified by `Specification.access`. */
export interface Accessed {
  readonly kind: "read" | "write" | "enqueue" | "dequeue" | "push" | "pop" | "insert" | "take"
  /** The value that was written or returned. Undefined if it is unknown. */
  readonly value: Value | undefined
  readonly call: number
  /** Infinity if the outcome is unknown. */
  readonly return: number
}

/** A value, from its enqueue to its dequeue. If it was never dequeued, its dequeue is called at Infinity. */
export interface Item {
  readonly value: Value
  readonly enqueueCall: number
  readonly enqueueReturn: number
  readonly dequeueCall: number
  readonly dequeueReturn: number
}
