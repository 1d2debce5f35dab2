/**
 * Sequential specifications: how an object behaves when a single client uses it. A checker asks whether a concurrent
 * history can be explained by such an object.
 *
 * Guarantee: `step` is a total, pure function of its arguments.
 *
 * Non-goals: nondeterministic objects; operations over several partitions.
 *
 * @since 0.1.0
 */
import { type Call, type Keys, keysOfValue } from "./internal/unseen.js"
import { acknowledged, same, type Value, valueKey } from "./internal/values.js"

/**
 * Describes a sequential object with states `S`, inputs `I` and outputs `O`. These are immutable values and never
 * `undefined`.
 *
 * @example
 * ```ts
 * import type { Specification } from "synod/lab"
 *
 * // A register that keeps the largest number. Writes return null, and reads return the number.
 * export const maximum: Specification.Specification<number, number | "read", number | null> = {
 *   name: "maximum",
 *   initial: 0,
 *   step: (state, input, output) => {
 *     if (input !== "read") return output === undefined || output === null ? Math.max(state, input) : undefined
 *     return output === undefined || output === state ? state : undefined
 *   },
 *   stateKey: (state) => state,
 *   operationKey: (input, output) => `${input} ${output}`,
 *   isPure: (input) => input === "read"
 * }
 * ```
 *
 * @since 0.1.0
 * @category models
 */
export interface Specification<S, I, O> {
  readonly name: string
  readonly initial: S
  /**
   * Returns the state after `input`, or `undefined` if the object would not return `output` in this state. If `output`
   * is `undefined`, the result of the operation is unknown, and every state allows it.
   */
  readonly step: (state: S, input: I, output: O | undefined) => S | undefined
  /**
   * Returns a key that is equal for equal states, and only for these. Keys are compared as in a `Map`: `"1"` differs
   * from `1`, and NaN equals NaN. A state that is a `Value` may be its own key.
   */
  readonly stateKey: (state: S) => Value
  /**
   * Returns a key for an operation. Operations with equal keys must behave alike in every state. `output` is
   * `undefined` if it is unknown.
   */
  readonly operationKey: (input: I, output: O | undefined) => string
  /**
   * Returns true only if the operation changes no state that allows this output. It is not enough that it changes
   * nothing in the current state: a write of the current value may be needed later.
   */
  readonly isPure: (input: I, output: O) => boolean
  /**
   * Returns the key of the object that an operation uses. Objects with different keys are independent, and each starts
   * as `initial`. Without this function there is one object.
   */
  readonly partition?: (input: I) => string
  /**
   * Returns the meaning of an operation for checkers that follow values from writes to reads, or undefined if it has
   * none of these meanings. The results must be those of `register`, `casRegister`, `queue`, `stack`, `priorityQueue`
   * or `fencedLock`. Optional.
   */
  readonly access?: (input: I) => Access | undefined
  /**
   * Returns coarser keys for the search of one object's history. States may share a key if no sequence of these
   * operations tells them apart, and operations if they lead from each state to states with one key. Optional.
   *
   * @since 0.9.0
   */
  readonly keysFor?: ((calls: ReadonlyArray<Call<I, O>>) => Keys<S, I, O>) | undefined
}

/** @since 0.9.0 */
export type { Call, Keys } from "./internal/unseen.js"

/**
 * Operations whose values a checker can follow, if each value is written once.
 *
 * @since 0.1.0
 * @category models
 */
export type Access =
  | { readonly _tag: "Read" }
  | { readonly _tag: "Write"; readonly value: Value }
  | { readonly _tag: "Cas"; readonly from: Value; readonly to: Value }
  | { readonly _tag: "Enqueue"; readonly value: Value }
  | { readonly _tag: "Dequeue" }
  | { readonly _tag: "Push"; readonly value: Value }
  | { readonly _tag: "Pop" }
  | { readonly _tag: "Insert"; readonly value: number }
  | { readonly _tag: "Take" }
  | { readonly _tag: "Acquire" | "Release"; readonly holder: string }

/** @since 0.1.0 */
export type { Value } from "./internal/values.js"

/**
 * Operations of a register. A read returns the value, a write returns null, and a compare-and-set returns whether it
 * swapped.
 *
 * @since 0.1.0
 * @category models
 */
export type RegisterInput =
  | { readonly _tag: "Read" }
  | { readonly _tag: "Write"; readonly value: Value }
  | { readonly _tag: "Cas"; readonly from: Value; readonly to: Value }

/**
 * Operations of a key-value store.
 *
 * - Get returns the value, or null if the key is absent.
 * - Put and append return null. Append to an absent key starts from the empty string.
 * - Cas returns whether it swapped. `from: null` swaps only if the key is absent.
 * - Delete returns whether the key existed, or null if the store does not report it.
 *
 * @since 0.1.0
 * @category models
 */
export type KeyValueInput =
  | { readonly _tag: "Get"; readonly key: string }
  | { readonly _tag: "Put"; readonly key: string; readonly value: Value }
  | { readonly _tag: "Append"; readonly key: string; readonly value: string }
  | { readonly _tag: "Delete"; readonly key: string }
  | { readonly _tag: "Cas"; readonly key: string; readonly from: Value; readonly to: Value }

/**
 * Adds `keysFor`. A copy of the specification with another `step` is another object, and keeps its exact keys.
 *
 * @internal
 */
export const withKeys = <S, I, O>(
  keysOf: NoInfer<(exact: Keys<S, I, O>, calls: ReadonlyArray<Call<I, O>>) => Keys<S, I, O>>,
  specification: Specification<S, I, O>
): Specification<S, I, O> => ({
  ...specification,
  keysFor(calls) {
    return this.step === specification.step ? keysOf(this, calls) : this
  }
})

/** The value itself. Copying a long string that was built by appends would cost more than the search. */
const stateKey = (value: Value): Value => value

const stepCas = (state: Value, from: Value, to: Value, output: Value | undefined): Value | undefined => {
  const swapped = same(state, from)
  return output !== undefined && output !== swapped ? undefined : swapped ? to : state
}

/** A compare-and-set changes nothing if it failed, or if it swapped a value for itself. */
const isPureCas = (from: Value, to: Value, output: Value): boolean => output === false || same(from, to)

/**
 * Specifies a register with compare-and-set. `initial` defaults to null.
 *
 * @example
 * ```ts
 * import { History, Linearizability, Specification } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Specification.RegisterInput, Specification.Value>()
 * for (const process of ["a", "b"]) { // both swaps report success, but the first one changed the value
 *   recorder.invoke(process, { _tag: "Cas", from: null, to: process })
 *   recorder.ok(process, true)
 * }
 * Linearizability.check(Specification.casRegister(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const casRegister = (
  options: { readonly initial?: Value } = {}
): Specification<Value, RegisterInput, Value> => withKeys(keysOfValue, {
  name: "cas-register",
  initial: options.initial ?? null,
  step: (state, input, output) => {
    switch (input._tag) {
      case "Read":
        return output === undefined || same(output, state) ? state : undefined
      case "Write":
        return acknowledged(output) ? input.value : undefined
      case "Cas":
        return stepCas(state, input.from, input.to, output)
    }
  },
  stateKey,
  operationKey: (input, output) => {
    switch (input._tag) {
      case "Read":
        return `read ${valueKey(output)}`
      case "Write":
        return `write ${valueKey(input.value)} ${valueKey(output)}`
      case "Cas":
        return `cas ${valueKey(input.from)} ${valueKey(input.to)} ${valueKey(output)}`
    }
  },
  isPure: (input, output) => input._tag === "Read" || (input._tag === "Cas" && isPureCas(input.from, input.to, output)),
  access: (input) => input
})

/**
 * Specifies a register with reads and writes only. `initial` defaults to null.
 *
 * @example
 * ```ts
 * import { History, Linearizability, Specification } from "synod/lab"
 *
 * const recorder = History.makeRecorder<{ readonly _tag: "Read" }, Specification.Value>()
 * recorder.invoke("a", { _tag: "Read" })
 * recorder.ok("a", 0)
 * Linearizability.check(Specification.register({ initial: 0 }), recorder.history()).verdict // "consistent"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const register = (
  options: { readonly initial?: Value } = {}
): Specification<Value, Exclude<RegisterInput, { readonly _tag: "Cas" }>, Value> => ({
  ...casRegister(options),
  name: "register"
})

/**
 * Specifies a key-value store with append, delete and compare-and-set. Each key is an independent object that starts as
 * `initial`, which defaults to null (absent).
 *
 * @example
 * ```ts
 * import { History, Linearizability, Specification } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Specification.KeyValueInput, Specification.Value>()
 * for (const process of ["a", "b"]) { // both swaps report success, but only one of them found the key absent
 *   recorder.invoke(process, { _tag: "Cas", key: "leader", from: null, to: process })
 *   recorder.ok(process, true)
 * }
 * Linearizability.check(Specification.keyValue(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const keyValue = (
  options: { readonly initial?: Value } = {}
): Specification<Value, KeyValueInput, Value> => withKeys(keysOfValue, {
  name: "kv",
  initial: options.initial ?? null,
  step: (state, input, output) => {
    switch (input._tag) {
      case "Get":
        return output === undefined || same(output, state) ? state : undefined
      case "Put":
        return acknowledged(output) ? input.value : undefined
      case "Append":
        return acknowledged(output) ? (state === null ? input.value : String(state) + input.value) : undefined
      case "Delete":
        return acknowledged(output) || output === (state !== null) ? null : undefined
      case "Cas":
        return stepCas(state, input.from, input.to, output)
    }
  },
  stateKey,
  operationKey: (input, output) => {
    switch (input._tag) {
      case "Get":
        return `get ${valueKey(output)}`
      case "Put":
        return `put ${valueKey(input.value)} ${valueKey(output)}`
      case "Append":
        return `append ${valueKey(input.value)} ${valueKey(output)}`
      case "Delete":
        return `delete ${valueKey(output)}`
      case "Cas":
        return `cas ${valueKey(input.from)} ${valueKey(input.to)} ${valueKey(output)}`
    }
  },
  isPure: (input, output) =>
    input._tag === "Get" || (input._tag === "Delete" && output === false)
    || (input._tag === "Cas" && isPureCas(input.from, input.to, output)),
  partition: (input) => input.key,
  access: (input) => {
    switch (input._tag) {
      case "Get":
        return { _tag: "Read" }
      case "Put":
        return { _tag: "Write", value: input.value }
      case "Cas":
        return input
      default:
        return undefined
    }
  }
})
