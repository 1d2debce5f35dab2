/** An index of a type at runtime. Each actor has at most one entry in it: the prefix of the index, and a sort key. */
import * as Option from "effect/Option"
import type { Index as Declared } from "../../../../actor/declare/internal/collections.js"
import { hashed, part } from "../rows/rowKeys.js"
import { beyondAll, type Interval, maxSortKeyLength, orderedText } from "../rows/sortKeys.js"
import { isSelfContained, portableSourceOf, sourceOf } from "./sources.js"

export class Index {
  readonly prefix: string
  /** It changes when the entries may. Another build of the same function usually has the same one. */
  readonly fingerprint: string
  /** That one, and the one of the exact source if that differs. Both are stored, and a stored build may have only the latter. */
  readonly fingerprints: ReadonlyArray<string>
  /** Whether its meaning can change while its fingerprint stays. Each new owner of a partition then checks all entries. */
  readonly isOpaque: boolean
  private readonly compute: (state: unknown) => unknown

  /** `hasClasses` says that the state has instances of classes, whose methods and getters the function may use. */
  constructor(
    type: string,
    readonly name: string,
    declared: Declared<unknown>,
    hasClasses: boolean
  ) {
    const isPlain = typeof declared === "function"
    this.compute = isPlain ? declared : declared.value
    this.isOpaque = isPlain && (hasClasses || !isSelfContained(declared))
    this.prefix = `%i/${hashed(`${part(type)}/${name}`).slice(0, 8)}/`
    const sources = isPlain ? [portableSourceOf(declared), sourceOf(declared)] : [declared.version]
    this.fingerprints = [...new Set(sources.map((source) => hashed(JSON.stringify([type, name, source]))))]
    this.fingerprint = this.fingerprints[0]!
  }

  /** Returns the value of a state, or undefined if the index leaves the actor out. Throws if the function does. */
  valueFor(state: unknown): unknown {
    let result: unknown
    try {
      result = this.compute(state)
    } catch (error) {
      throw new Error(`the function of the index ${this.name} has thrown`, { cause: error })
    }
    return (Option.isOption(result) ? Option.getOrUndefined(result) : result) ?? undefined
  }

  /** Throws for a value that has no order. */
  keyFor(value: unknown): string | undefined {
    return value === undefined ? undefined : orderedText(value, `the value of the index ${this.name}`)
  }

  /** Returns the sort key of a state. */
  keyOf(state: unknown): string | undefined {
    return this.keyFor(this.valueFor(state))
  }

  /** A value may be older than its index, and exceed the limit. Its entry is cut. */
  entryOf(key: string | undefined): string | undefined {
    return key && this.prefix + key.slice(0, maxSortKeyLength)
  }

  /** Throws if a step has given the index a value that is too long. */
  check(key: string | undefined, before: () => unknown): void {
    if (key === undefined || key.length <= maxSortKeyLength || key === this.keyOf(before())) return
    throw new RangeError(
      `the value of the index ${this.name} takes ${key.length} bytes, and the maximum is ${maxSortKeyLength}`
    )
  }

  /** Returns the rows among which those of an interval of sort keys are. */
  rowsOf({ after, before, ...rest }: Interval): Interval {
    const cut = (text: string) => this.prefix + text.slice(0, maxSortKeyLength - 1)
    return { ...rest, after: cut(after), before: cut(before) + (before.length < maxSortKeyLength ? "" : beyondAll) }
  }
}
