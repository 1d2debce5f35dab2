/**
 * The writes of one step to a collection, in the order of their keys. With them a range costs as much as the rows that it
 * returns: it takes only its first written rows, and passes over the stored ones that the step has replaced or removed.
 */
import { contains, type Interval } from "../rows/sortKeys.js"
import { addKey, keysAfter, keysBefore, removeKey } from "../stores/keyIndex.js"
import type { Stored } from "./RowCache.js"

/** The names of the two ordered sets. */
const written = "w"
const spans = "s"

/** Returns the least key above this one. */
const successorOf = (key: string): string => `${key} `

export class Overlay {
  private readonly trees = new Map<string, string>()
  /** The rows that the step has set, and not removed again. */
  private readonly values = new Map<string, Uint8Array>()
  /**
   * Stretches of keys in which the step has written every stored row, as far as its ranges have found. Each has its first key
   * and its excluded end here. No two of them touch.
   */
  private readonly ends = new Map<string, string>()

  write(key: string, value: Stored): void {
    if (value === null) {
      if (this.values.delete(key)) removeKey(this.trees, written, key)
      return
    }
    if (!this.values.has(key)) addKey(this.trees, written, key)
    this.values.set(key, value)
  }

  /** Returns the first written rows of an interval, as many as its `limit` allows, and none behind the key `last`. */
  first(interval: Interval, last: string | undefined): ReadonlyArray<readonly [key: string, value: Uint8Array]> {
    const { after, before, isReversed, limit } = interval
    const rows: Array<readonly [string, Uint8Array]> = []
    for (const key of isReversed ? keysBefore(this.trees, written, before) : keysAfter(this.trees, written, after)) {
      const isBehind = last !== undefined && (isReversed ? key < last : key > last)
      if (isBehind || !contains(interval, key) || rows.push([key, this.values.get(key)!]) >= limit) break
    }
    return rows
  }

  /** Returns an interval without the stretch at its start. Returns the same object if it begins in none. */
  skip(interval: Interval): Interval {
    const { after, before, isReversed } = interval
    if (isReversed) {
      const start = this.startBelow(before)
      return start !== undefined && this.ends.get(start)! >= before ? { ...interval, before: start } : interval
    }
    const start = this.startBelow(successorOf(successorOf(after)))
    // an excluded bound cannot lie right before every key, so this one may be a little early
    const bound = start && this.ends.get(start)!.slice(0, -1)
    return bound !== undefined && bound > after ? { ...interval, after: bound } : interval
  }

  /** Notes that the step has written all stored rows of an interval, up to and including the key `last`. */
  noteReplaced({ after, before, isReversed }: Interval, last: string): void {
    const { ends, trees } = this
    let start = isReversed ? last : successorOf(after)
    let end = isReversed ? before : successorOf(last)
    for (;;) {
      const other = this.startBelow(successorOf(end))
      if (other === undefined || ends.get(other)! < start) break
      if (other <= start && ends.get(other)! >= end) return
      if (other < start) start = other
      if (ends.get(other)! > end) end = ends.get(other)!
      ends.delete(other)
      removeKey(trees, spans, other)
    }
    ends.set(start, end)
    addKey(trees, spans, start)
  }

  /** Returns the first key of the last stretch that begins below a key. */
  private startBelow(key: string): string | undefined {
    return this.ends.size === 0 ? undefined : keysBefore(this.trees, spans, key).next().value ?? undefined
  }
}
