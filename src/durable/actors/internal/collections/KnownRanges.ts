/**
 * The keys at the start of the ranges that an actor has read lately, kept up to date with its steps. So the steps that empty a
 * queue share one read, and a key that such a range lacks needs none.
 */
import { contains, type Interval, orderOf } from "../rows/sortKeys.js"

export const maxKnownKeys = 256

const maxRanges = 8

/** The memory of a key beside its characters. */
const keyOverheadBytes = 40

export class KnownRange {
  /** The number of rows that steps have removed from it. */
  removals = 0
  private readonly order: (a: string, b: string) => number

  /** `keys` are all keys of the interval up to and including `end`, in its direction. Without an end, it has no others. */
  constructor(
    readonly interval: Interval,
    private readonly keys: Array<string>,
    public end: string | undefined,
    /** How many rows like these one read may fetch. */
    readonly pageRows: number
  ) {
    this.order = orderOf(interval)
    this.cut()
  }

  get bytes(): number {
    return (this.keys.length + 4) * (keyOverheadBytes + (this.keys[0] ?? this.interval.after).length)
  }

  covers(key: string): boolean {
    return contains(this.interval, key) && (this.end === undefined || this.order(key, this.end) <= 0)
  }

  has(key: string): boolean {
    return this.keys[this.indexOf(key)] === key
  }

  /** Whether it knows how this interval begins. */
  serves(wanted: Interval): boolean {
    const { after, before, isReversed } = this.interval
    if (wanted.isReversed !== isReversed || wanted.after < after || wanted.before > before) return false
    return this.end === undefined || this.order(isReversed ? wanted.before : wanted.after, this.end) < 0
  }

  /** Returns the first keys of an interval that it serves. `isWhole` says that the interval has no others. */
  first(wanted: Interval): { readonly keys: ReadonlyArray<string>; readonly isWhole: boolean } {
    const start = wanted.isReversed ? wanted.before : wanted.after
    const from = this.indexOf(start) + Number(this.has(start))
    const keys = this.keys.slice(from, from + wanted.limit).filter((key) => contains(wanted, key))
    const next = this.keys[from + keys.length] ?? this.end
    return { keys, isWhole: next === undefined || !contains(wanted, next) }
  }

  write(key: string, exists: boolean): void {
    if (!this.covers(key) || this.has(key) === exists) return
    if (exists) this.keys.splice(this.indexOf(key), 0, key)
    else {
      this.keys.splice(this.indexOf(key), 1)
      this.removals++
    }
    this.cut()
  }

  private cut(): void {
    if (this.keys.length <= maxKnownKeys) return
    this.keys.length = maxKnownKeys
    this.end = this.keys.at(-1)
  }

  /** Returns the number of keys before this one. */
  private indexOf(key: string): number {
    let low = 0
    let high = this.keys.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.order(this.keys[middle]!, key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}

export class KnownRanges {
  /** The latest comes first. */
  private all: ReadonlyArray<KnownRange> = []
  private bytes = 0

  /** `onResize` gets each change of their memory. */
  constructor(private readonly onResize: (bytes: number) => void) {}

  lacks(key: string): boolean {
    return this.all.some((range) => range.covers(key) && !range.has(key))
  }

  find(wanted: Interval): KnownRange | undefined {
    return this.all.find((range) => range.serves(wanted))
  }

  /** It replaces a range with the same bounds. */
  add(range: KnownRange): void {
    const { after, before, isReversed } = range.interval
    const others = this.all.filter(({ interval: other }) =>
      other.after !== after || other.before !== before || other.isReversed !== isReversed
    )
    this.set([range, ...others].slice(0, maxRanges))
  }

  write(rows: ReadonlyArray<{ readonly key: string; readonly value?: unknown }>): void {
    for (const range of this.all) for (const { key, value } of rows) range.write(key, value !== undefined)
    this.set(this.all)
  }

  clear(): void {
    this.set([])
  }

  private set(all: ReadonlyArray<KnownRange>): void {
    const bytes = all.reduce((sum, range) => sum + range.bytes, 0)
    if (bytes !== this.bytes) this.onResize(bytes - this.bytes)
    this.all = all
    this.bytes = bytes
  }
}
