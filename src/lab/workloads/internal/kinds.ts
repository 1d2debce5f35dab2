/** What distinguishes the ready workloads: their operations, and what their results must be. */
import { encode } from "../../../core/Canonical.js"
import * as Collections from "../../consistency/Collections.js"
import type { Operation as Call } from "../../consistency/History.js"
import * as Specification from "../../consistency/Specification.js"

/** @since 0.9.0 */
export type RegisterOperation =
  | { readonly _tag: "Read" }
  | { readonly _tag: "Write"; readonly value: number }
  | { readonly _tag: "Cas"; readonly from: number | null; readonly to: number }

/** @since 0.9.0 */
export type KeyValueOperation =
  | { readonly _tag: "Get"; readonly key: string }
  | { readonly _tag: "Put"; readonly key: string; readonly value: string }
  | { readonly _tag: "Append"; readonly key: string; readonly value: string }
  | { readonly _tag: "Cas"; readonly key: string; readonly from: string | null; readonly to: string }

/** @since 0.9.0 */
export type LogOperation = { readonly _tag: "Read" } | { readonly _tag: "Append"; readonly value: number }

/** @since 0.9.0 */
export type CounterOperation = { readonly _tag: "Read" } | { readonly _tag: "Add"; readonly amount: number }

/** @since 0.9.0 */
export type BroadcastOperation = { readonly _tag: "Read" } | { readonly _tag: "Broadcast"; readonly value: number }

export type Operation = RegisterOperation | KeyValueOperation | LogOperation | CounterOperation | BroadcastOperation

export type Calls = ReadonlyArray<Call<Operation, unknown>>

export interface Kind {
  readonly read: Operation
  /** Returns the possible writes of a client. `unique` is a new number, and `seen` the result of its last read. */
  readonly writes: (unique: number, seen: unknown) => ReadonlyArray<Operation>
  /** Returns operation number `n` of a benchmark, whose cost does not grow with `n`, and the test of its result. */
  readonly measured: (n: number) => readonly [Operation, (result: unknown) => boolean]
  /** How the history has a read, if its specification has another form than the operation. */
  readonly recorded?: { readonly input: unknown; readonly output: (result: unknown) => unknown }
  readonly promise:
    | { readonly _tag: "Linearizable"; readonly specification: Specification.Specification<unknown, never, never> }
    | {
      readonly _tag: "Convergent"
      /** Returns why no read may have this result, given all writes that may have taken effect. */
      readonly excess: (result: unknown, writes: Calls) => string | undefined
      /** Returns what a result lacks of the confirmed writes. */
      readonly lack: (result: unknown, confirmed: Calls) => string | undefined
      /** Returns a text that is equal for equal contents. */
      readonly content: (result: unknown) => string
    }
}

export const isRead = ({ _tag }: Operation): boolean => _tag === "Read" || _tag === "Get"

const linearizable = <S, I, O>(specification: Specification.Specification<S, I, O>): Kind["promise"] => ({
  _tag: "Linearizable",
  // it gets only the operations of its own kind
  specification: specification as unknown as Specification.Specification<unknown, never, never>
})

/** Returns the writes that have one of these tags. Throws a `RangeError` unless the tags name the read and a write. */
const chosen = (tags: ReadonlyArray<string>, read: Operation, all: Kind["writes"]): Kind["writes"] => {
  const known = [read, ...all(0, null)].map(({ _tag }): string => _tag)
  if (!tags.includes(read._tag) || new Set(tags).size < 2 || tags.some((tag) => !known.includes(tag))) {
    throw new RangeError(`\`operations\` must list ${read._tag}, and some of ${known.slice(1).join(", ")}`)
  }
  return (unique, seen) => all(unique, seen).filter(({ _tag }) => tags.includes(_tag))
}

const anything = (): boolean => true

export const register = (tags: ReadonlyArray<string>): Kind => {
  const read: Operation = { _tag: "Read" }
  const writes = chosen(tags, read, (value, seen) => [
    { _tag: "Write", value },
    { _tag: "Cas", from: typeof seen === "number" ? seen : null, to: value }
  ])
  return {
    read,
    writes,
    measured: (n) =>
      n % 2 === 0 ? [writes(n, null)[0]!, anything] : [read, (value) => value === null || Number(value) % 2 === 0],
    promise: linearizable(Specification.casRegister())
  }
}

export const keyValue = (tags: ReadonlyArray<string>): Kind => {
  const read: Operation = { _tag: "Get", key: "k" }
  const writesTo = (key: string) =>
    chosen(tags, read, (unique, seen) => [
      { _tag: "Put", key, value: `${unique};` },
      { _tag: "Append", key, value: `${unique};` },
      { _tag: "Cas", key, from: typeof seen === "string" ? seen : null, to: `${unique};` }
    ])
  return {
    read,
    writes: writesTo("k"),
    measured: (n) =>
      n % 2 === 0
        ? [writesTo(`k${n}`)(n, null)[0]!, anything]
        : [{ _tag: "Get", key: `k${n - 1}` }, (value) => value === null || value === `${n - 1};`],
    promise: linearizable(Specification.keyValue())
  }
}

export const log: Kind = {
  read: { _tag: "Read" },
  writes: (value) => [{ _tag: "Append", value }],
  measured: (value) => [{ _tag: "Append", value }, anything],
  recorded: { input: { _tag: "Entries" }, output: (entries) => JSON.stringify(entries) },
  promise: linearizable(Collections.log())
}

const sumOf = (calls: Calls): number =>
  calls.reduce((sum, { input }) => sum + ("amount" in input ? input.amount : 0), 0)

export const counter: Kind = {
  read: { _tag: "Read" },
  writes: (amount) => [{ _tag: "Add", amount }],
  measured: (n) => n % 2 === 0 ? [{ _tag: "Add", amount: 1 }, anything] : [{ _tag: "Read" }, Number.isSafeInteger],
  promise: {
    _tag: "Convergent",
    excess: (sum, writes) =>
      typeof sum !== "number" || !(sum >= 0)
        ? "is no sum"
        : sum > sumOf(writes)
        ? `exceeds the ${sumOf(writes)} that were added`
        : undefined,
    lack: (sum, confirmed) =>
      Number(sum) < sumOf(confirmed) ? `is less than the confirmed ${sumOf(confirmed)}` : undefined,
    content: String
  }
}

const valuesOf = (calls: Calls): ReadonlyArray<unknown> => calls.map(({ input }) => "value" in input && input.value)

export const broadcast: Kind = {
  read: { _tag: "Read" },
  writes: (value) => [{ _tag: "Broadcast", value }],
  measured: (value) => [{ _tag: "Broadcast", value }, anything],
  promise: {
    _tag: "Convergent",
    excess: (values, writes) => {
      if (!Array.isArray(values)) return "is no array"
      if (new Set(values).size < values.length) return "has a value twice"
      return new Set(values).isSubsetOf(new Set(valuesOf(writes))) ? undefined : "has a value that was not broadcast"
    },
    lack: (values, confirmed) => {
      const missing = valuesOf(confirmed).filter((value) => !Array.isArray(values) || !values.includes(value))
      return missing.length === 0 ? undefined : `lacks the confirmed ${missing.join(", ")}`
    },
    content: (values) => encode(Array.isArray(values) ? new Set(values) : values)
  }
}
