/**
 * Keys that merge the states and the updates that no operation of a history tells apart. n appends have n! orders, but
 * a read sees one. All others lead to states that no read returns, and a search needs only one of these.
 */
import { jsonText, type Value, valueKey } from "./values.js"

/**
 * The input of an operation, and its output if that is known.
 *
 * @since 0.9.0
 * @category models
 */
export interface Call<I, O> {
  readonly input: I
  readonly output: O | undefined
}

/**
 * The keys by which a search recognizes states and operations.
 *
 * @since 0.9.0
 * @category models
 */
export interface Keys<S, I, O> {
  readonly stateKey: (state: S) => Value
  readonly operationKey: (input: I, output: O | undefined) => string
}

/** What the keys need of the operations of a register or a store. */
type ValueInput =
  | { readonly _tag: "Read" | "Get" | "Delete" }
  | { readonly _tag: "Write" | "Put"; readonly value: Value }
  | { readonly _tag: "Append"; readonly value: string }
  | { readonly _tag: "Cas"; readonly from: Value }

/** What the keys need of the operations of a log. */
type LogInput =
  | { readonly _tag: "Length" | "Entries" }
  | { readonly _tag: "Append"; readonly value: Value }
  | { readonly _tag: "Entry"; readonly index: number }

/** The key of all states that nothing sees. */
const UNSEEN = false

/**
 * Returns the keys for a register or a key of a store. A value is unseen if no read returns it, no swap expects it, and
 * no appends can make it such a value. Null keeps its key, because a delete tells it from any other value.
 */
export const keysOfValue = <I extends ValueInput>(
  exact: Keys<Value, I, Value>,
  calls: ReadonlyArray<Call<I, Value>>
): Keys<Value, I, Value> => {
  const seen = new Set<Value>()
  for (const { input, output } of calls) {
    if (input._tag === "Cas") seen.add(input.from)
    else if (output !== undefined && (input._tag === "Read" || input._tag === "Get")) seen.add(output)
  }
  const texts = new Texts([...seen].filter((value) => typeof value === "string"))
  const isSeen = (value: Value): boolean => value === null || seen.has(value) || texts.hasPrefix(String(value))
  const numbers = new Map<Value, number>()

  return {
    stateKey: (state) => {
      if (!isSeen(state)) return UNSEEN
      if (typeof state === "string") return state
      // a boolean could be taken for `UNSEEN`
      if (!numbers.has(state)) numbers.set(state, numbers.size)
      return numbers.get(state)!
    },
    operationKey: (input, output) => {
      if (output === undefined) {
        const isUnseen = input._tag === "Append"
          ? !texts.hasPart(input.value)
          : (input._tag === "Put" || input._tag === "Write") && !isSeen(input.value)
        if (isUnseen) return "unseen"
      }
      return exact.operationKey(input, output)
    }
  }
}

/**
 * Returns the keys for a log. Of a log that no read of all entries begins with, only two things matter: its length, up
 * to the largest one that an operation names, and the entries that are read by their index.
 */
export const keysOfLog = <I extends LogInput>(
  exact: Keys<ReadonlyArray<Value>, I, Value>,
  calls: ReadonlyArray<Call<I, Value>>
): Keys<ReadonlyArray<Value>, I, Value> => {
  const wholes: Array<string> = []
  const entries = new Set<string>()
  const values = new Set<Value>([null]) // a read beyond the end returns null
  let longest = -1
  for (const { input, output } of calls) {
    if (output === undefined) continue
    if (input._tag === "Entries") wholes.push(String(output))
    else if (input._tag === "Entry") {
      entries.add(`${input.index} ${valueKey(output)}`)
      values.add(output)
      longest = Math.max(longest, input.index)
    } else if (typeof output === "number") longest = Math.max(longest, output)
  }
  const texts = new Texts(wholes)

  return {
    stateKey: (log) => {
      if (texts.hasPrefix(jsonText(log).slice(0, -1))) return `seen ${exact.stateKey(log)}`
      const counted = log.slice(0, longest + 1).map(valueKey)
      return `unseen ${counted.map((key, i) => entries.has(`${i} ${key}`) ? key : "?").join()}`
    },
    operationKey: (input, output) =>
      input._tag === "Append" && output === undefined && !values.has(input.value) &&
        !texts.hasPart(jsonText(input.value))
        ? "unseen"
        : exact.operationKey(input, output)
  }
}

/** The texts that reads have returned. */
class Texts {
  /** Sorted, and without those that are a prefix of another. */
  private readonly longest: ReadonlyArray<string>

  constructor(texts: ReadonlyArray<string>) {
    this.longest = texts.toSorted().filter((text, i, sorted) => sorted[i + 1]?.startsWith(text) !== true)
  }

  hasPrefix(prefix: string): boolean {
    const { longest } = this
    let low = 0
    for (let high = longest.length; low < high;) {
      const middle = (low + high) >>> 1
      if (longest[middle]! < prefix) low = middle + 1
      else high = middle
    }
    return longest[low]?.startsWith(prefix) === true
  }

  hasPart(part: string): boolean {
    return this.longest.some((text) => text.includes(part))
  }
}
