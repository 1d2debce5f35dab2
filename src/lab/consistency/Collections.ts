/**
 * Sequential specifications of containers: queue, stack, priority queue, set, counter and append-only log. The `key` of
 * an operation names its object.
 *
 * Partitions: each key is checked separately. A set is also partitioned by element, because no operation reads two
 * elements.
 *
 * Non-goals: reads of a whole set, which would join all its elements into one partition; bounded capacity.
 *
 * @since 0.1.0
 */
import { keysOfLog } from "./internal/unseen.js"
import { acknowledged, answers, jsonText, valueKey } from "./internal/values.js"
import { type Specification, type Value, withKeys } from "./Specification.js"

/**
 * An element of a queue or stack. It cannot be null, because null is the result for "empty".
 *
 * @since 0.1.0
 * @category models
 */
export type Item = Exclude<Value, null>

/**
 * Operations of a queue. Enqueue returns null. Dequeue returns the oldest value, or null if the queue is empty.
 *
 * @since 0.1.0
 * @category models
 */
export type QueueInput =
  | { readonly _tag: "Enqueue"; readonly key: string; readonly value: Item }
  | { readonly _tag: "Dequeue"; readonly key: string }

/**
 * Operations of a stack. Push returns null. Pop returns the newest value, or null if the stack is empty.
 *
 * @since 0.1.0
 * @category models
 */
export type StackInput =
  | { readonly _tag: "Push"; readonly key: string; readonly value: Item }
  | { readonly _tag: "Pop"; readonly key: string }

/**
 * Operations of a priority queue. Insert returns null. Take returns the smallest value, or null if the queue is empty.
 *
 * @since 0.1.0
 * @category models
 */
export type PriorityQueueInput =
  | { readonly _tag: "Insert"; readonly key: string; readonly value: number }
  | { readonly _tag: "Take"; readonly key: string }

/**
 * Operations of a set. Add and remove return whether they changed the set, or null if the store does not report it.
 * Contains returns a boolean.
 *
 * @since 0.1.0
 * @category models
 */
export type SetInput =
  | { readonly _tag: "Add"; readonly key: string; readonly value: Value }
  | { readonly _tag: "Remove"; readonly key: string; readonly value: Value }
  | { readonly _tag: "Contains"; readonly key: string; readonly value: Value }

/**
 * Operations of a counter. Increment takes a safe integer, which may be negative, and returns the new count, or null if
 * the store does not report it. Count returns the count.
 *
 * @since 0.1.0
 * @category models
 */
export type CounterInput =
  | { readonly _tag: "Increment"; readonly key: string; readonly by: number }
  | { readonly _tag: "Count"; readonly key: string }

/**
 * Operations of a log. Append returns the index of the new entry, counted from 0, or null if the store does not report
 * it. Entry returns the entry at an index, or null beyond the end. Length returns the number of entries. Entries
 * returns all entries as the text of a JSON array.
 *
 * @since 0.1.0
 * @category models
 */
export type LogInput =
  | { readonly _tag: "Append"; readonly key: string; readonly value: Value }
  | { readonly _tag: "Entry"; readonly key: string; readonly index: number }
  | { readonly _tag: "Length"; readonly key: string }
  | { readonly _tag: "Entries"; readonly key: string }

const entriesKey = (entries: ReadonlyArray<Value>): string => entries.map(valueKey).join()

const byKey = (input: { readonly key: string }): string => input.key

/**
 * Specifies a first-in first-out queue. It is empty at the start.
 *
 * @example
 * ```ts
 * import { Collections, History, Linearizability } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Collections.QueueInput, string | null>()
 * recorder.invoke("a", { _tag: "Enqueue", key: "jobs", value: "first" })
 * recorder.ok("a", null)
 * recorder.invoke("b", { _tag: "Dequeue", key: "jobs" })
 * recorder.ok("b", null) // says that the queue is empty
 * Linearizability.check(Collections.queue(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const queue = (): Specification<ReadonlyArray<Item>, QueueInput, Value> => ({
  name: "queue",
  initial: [],
  step: (items, input, output) => {
    if (input._tag === "Enqueue") return acknowledged(output) ? [...items, input.value] : undefined
    if (items.length === 0) return answers(output, null) ? items : undefined
    return answers(output, items[0]!) ? items.slice(1) : undefined
  },
  stateKey: entriesKey,
  operationKey: (input, output) =>
    input._tag === "Enqueue" ? `enqueue ${valueKey(input.value)} ${valueKey(output)}` : `dequeue ${valueKey(output)}`,
  isPure: (input, output) => input._tag === "Dequeue" && output === null,
  partition: byKey,
  access: (input) => input
})

/**
 * Specifies a last-in first-out stack. It is empty at the start.
 *
 * @example
 * ```ts
 * import { Collections, History, Linearizability } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Collections.StackInput, number | null>()
 * for (const value of [1, 2]) {
 *   recorder.invoke("a", { _tag: "Push", key: "undo", value })
 *   recorder.ok("a", null)
 * }
 * recorder.invoke("a", { _tag: "Pop", key: "undo" })
 * recorder.ok("a", 1) // but 2 is on top
 * Linearizability.check(Collections.stack(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const stack = (): Specification<ReadonlyArray<Item>, StackInput, Value> => ({
  name: "stack",
  initial: [],
  step: (items, input, output) => {
    if (input._tag === "Push") return acknowledged(output) ? [...items, input.value] : undefined
    if (items.length === 0) return answers(output, null) ? items : undefined
    return answers(output, items[items.length - 1]!) ? items.slice(0, -1) : undefined
  },
  stateKey: entriesKey,
  operationKey: (input, output) =>
    input._tag === "Push" ? `push ${valueKey(input.value)} ${valueKey(output)}` : `pop ${valueKey(output)}`,
  isPure: (input, output) => input._tag === "Pop" && output === null,
  partition: byKey,
  access: (input) => input
})

/**
 * Specifies a priority queue of numbers that returns the smallest first. It is empty at the start.
 *
 * @example
 * ```ts
 * import { Collections, History, Linearizability } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Collections.PriorityQueueInput, number | null>()
 * for (const value of [3, 1]) {
 *   recorder.invoke("a", { _tag: "Insert", key: "jobs", value })
 *   recorder.ok("a", null)
 * }
 * recorder.invoke("a", { _tag: "Take", key: "jobs" })
 * recorder.ok("a", 3) // but 1 is smaller
 * Linearizability.check(Collections.priorityQueue(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const priorityQueue = (): Specification<ReadonlyArray<number>, PriorityQueueInput, Value> => ({
  name: "priority-queue",
  initial: [],
  step: (values, input, output) => {
    if (input._tag === "Insert") {
      if (!acknowledged(output)) return undefined
      const position = values.findIndex((value) => value > input.value)
      return position < 0 ? [...values, input.value] : values.toSpliced(position, 0, input.value)
    }
    if (values.length === 0) return answers(output, null) ? values : undefined
    return answers(output, values[0]!) ? values.slice(1) : undefined
  },
  stateKey: entriesKey,
  operationKey: (input, output) =>
    input._tag === "Insert" ? `insert ${input.value} ${valueKey(output)}` : `take ${valueKey(output)}`,
  isPure: (input, output) => input._tag === "Take" && output === null,
  partition: byKey,
  access: (input) => input
})

/**
 * Specifies a set. Each element is an object of its own, whose state is whether the set contains it. The set is empty
 * at the start.
 *
 * @example
 * ```ts
 * import { Collections, History, Linearizability } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Collections.SetInput, boolean>()
 * for (const process of ["a", "b"]) { // both say that they added the same member
 *   recorder.invoke(process, { _tag: "Add", key: "tags", value: "new" })
 *   recorder.ok(process, true)
 * }
 * Linearizability.check(Collections.set(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const set = (): Specification<boolean, SetInput, Value> => ({
  name: "set",
  initial: false,
  step: (isThere, input, output) => {
    switch (input._tag) {
      case "Add":
        return acknowledged(output) || output === !isThere ? true : undefined
      case "Remove":
        return acknowledged(output) || output === isThere ? false : undefined
      case "Contains":
        return answers(output, isThere) ? isThere : undefined
    }
  },
  stateKey: (isThere) => isThere,
  operationKey: (input, output) => `${input._tag} ${valueKey(output)}`,
  isPure: (input, output) => input._tag === "Contains" || output === false,
  partition: ({ key, value }) =>
    `${JSON.stringify(key)} ${typeof value === "string" ? JSON.stringify(value) : valueKey(value)}`
})

/**
 * Specifies a counter that starts at 0.
 *
 * @example
 * ```ts
 * import { Collections, History, Linearizability } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Collections.CounterInput, number>()
 * for (const process of ["a", "b"]) { // one of the increments is lost
 *   recorder.invoke(process, { _tag: "Increment", key: "visits", by: 1 })
 *   recorder.ok(process, 1)
 * }
 * Linearizability.check(Collections.counter(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const counter = (): Specification<number, CounterInput, Value> => ({
  name: "counter",
  initial: 0,
  step: (count, input, output) => {
    if (input._tag === "Count") return answers(output, count) ? count : undefined
    const after = count + input.by
    return acknowledged(output) || output === after ? after : undefined
  },
  stateKey: (count) => count,
  operationKey: (input, output) =>
    input._tag === "Count" ? `count ${valueKey(output)}` : `increment ${input.by} ${valueKey(output)}`,
  isPure: (input) => input._tag === "Count" || input.by === 0,
  partition: byKey
})

/**
 * Specifies an append-only log. It is empty at the start.
 *
 * @example
 * ```ts
 * import { Collections, History, Linearizability } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Collections.LogInput, number>()
 * for (const process of ["a", "b"]) { // two entries have the same index
 *   recorder.invoke(process, { _tag: "Append", key: "events", value: process })
 *   recorder.ok(process, 0)
 * }
 * Linearizability.check(Collections.log(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const log = (): Specification<ReadonlyArray<Value>, LogInput, Value> =>
  withKeys<ReadonlyArray<Value>, LogInput, Value>(keysOfLog, {
    name: "log",
    initial: [],
    step: (entries, input, output) => {
      switch (input._tag) {
        case "Append":
          return acknowledged(output) || output === entries.length ? [...entries, input.value] : undefined
        case "Entry":
          return answers(output, entries[input.index] ?? null) ? entries : undefined
        case "Length":
          return answers(output, entries.length) ? entries : undefined
        case "Entries":
          return output === undefined || output === jsonText(entries) ? entries : undefined
      }
    },
    stateKey: entriesKey,
    operationKey: (input, output) => {
      switch (input._tag) {
        case "Append":
          return `append ${valueKey(input.value)} ${valueKey(output)}`
        case "Entry":
          return `entry ${input.index} ${valueKey(output)}`
        default:
          return `${input._tag} ${valueKey(output)}`
      }
    },
    isPure: (input) => input._tag !== "Append",
    partition: byKey
  })
