/**
 * A version of a map on disk: a read transaction of LMDB, and the changes that LMDB does not have yet.
 *
 * @internal
 */
import type { Transaction } from "lmdb"
import type { Buffer } from "node:buffer"
import { finished } from "../../../../../../network/codec/pages/content.js"
import { decodeKey, decodeValue, encodeKey, encodeValue, maxKeyBytes, transientKey } from "../encoding.js"
import type { Range } from "../mapTypes.js"
import type { RowsVersion } from "../tables.js"
import type { Total } from "./checksums.js"
import type { Trees } from "./open.js"
import type { CheckedTree, Row } from "./tree.js"
import { Mismatch } from "./tree.js"

/** The work in one step of a count. */
const lookupsInStep = 256

export interface DirectedRange extends Range {
  /** Reads the keys below `after`, in descending order. `after` must then begin with the prefix. */
  readonly isReversed?: boolean | undefined
}

/** What a version uses of its map. */
export interface Source {
  readonly trees: Trees
  /** The open versions of the map. */
  readonly versions: Set<LmdbVersion>
  /** Runs a read of LMDB. A failure becomes that of the map. */
  readonly reading: <A>(read: () => A) => A
}

export class LmdbVersion implements RowsVersion {
  /** An open cursor keeps its transaction. If it is closed after the database, the process crashes. */
  private readonly cursors = new Set<Generator<Row, void>>()

  constructor(
    private readonly source: Source,
    private readonly transaction: Transaction,
    /** `undefined` removes a key. */
    private readonly changes: ReadonlyMap<string, string | undefined>
  ) {
    source.versions.add(this)
  }

  isOpen(): boolean {
    return this.source.versions.has(this)
  }

  /** Each use of LMDB goes through it. */
  private reading<A>(read: () => A): A {
    if (this.isOpen()) return this.source.reading(read)
    throw new Error("this version of the map on disk is closed; its node may have stopped or received another state")
  }

  readonly get = (key: string): string | undefined => this.changes.has(key) ? this.changes.get(key) : this.onDisk(key)

  readonly has = (key: string): boolean => this.get(key) !== undefined

  readonly count = (prefix: string): number => finished(this.counting(prefix))

  private onDisk(key: string): string | undefined {
    const bytes = transientKey(key)
    return this.reading(() => {
      const value = bytes.length > maxKeyBytes ? undefined : this.source.trees.entries.get(bytes, this.transaction)
      return value && decodeValue(value)
    })
  }

  /** `seen` receives the checksum of each row that is read from the disk. */
  *entries(range: DirectedRange = {}, seen?: Total): Generator<readonly [string, string]> {
    const { after, isReversed = false, prefix = "" } = range
    const precedes = (a: string, b: string): boolean => isReversed ? a > b : a < b
    const isIn = (key: string): boolean => key.startsWith(prefix) && (after === undefined || precedes(after, key))
    const changed = [...this.changes.keys()].filter(isIn).sort()
    if (isReversed) changed.reverse()
    const start = encodeKey(after !== undefined && after > prefix ? after : prefix).subarray(0, maxKeyBytes)
    let next = 0
    for (const row of this.rows(this.source.trees.entries, start.length === 0 ? undefined : start, isReversed)) {
      const key = decodeKey(row.key)
      if (!key.startsWith(prefix)) break
      seen?.add(row.checksum)
      while (next < changed.length && precedes(changed[next]!, key)) yield* this.change(changed[next++]!)
      if (changed[next] === key) yield* this.change(changed[next++]!)
      else if (isIn(key)) yield [key, decodeValue(row.value)]
    }
    while (next < changed.length) yield* this.change(changed[next++]!)
  }

  /** Returns the notes on disk. */
  *notes(seen: Total): Generator<readonly [string, Buffer]> {
    for (const { checksum, key, value } of this.rows(this.source.trees.notes, undefined)) {
      seen.add(checksum)
      yield [decodeKey(key), value]
    }
  }

  /** Throws unless `seen` has all rows of a kind that were written. */
  verify(kind: "entries" | "notes", seen: Total): void {
    this.reading(() => {
      const written = this.source.trees.summary(this.transaction)[kind]
      if (!seen.equals(written)) throw new Mismatch(`its ${kind} are not complete (found ${seen}; written ${written})`)
    })
  }

  /** Returns the digest of the entries. It reads one checksum for each change that LMDB does not have yet. */
  digest(): string {
    const { source: { trees }, transaction } = this
    return this.reading(() => {
      const total = trees.summary(transaction).entries
      for (const [key, value] of this.changes) {
        trees.entries.account(total, transientKey(key), value === undefined ? value : encodeValue(value), transaction)
      }
      return total.toString()
    })
  }

  private *rows(tree: CheckedTree, start: Uint8Array | undefined, isReversed = false): Generator<Row> {
    const cursor = tree.from(start, this.transaction, isReversed)
    const next = () => cursor.next()
    this.cursors.add(cursor)
    try {
      for (let row = this.reading(next); row.done !== true; row = this.reading(next)) yield row.value
    } finally {
      this.end(cursor)
    }
  }

  *counting(prefix: string): Generator<void, number> {
    const start = encodeKey(prefix)
    if (start.length > maxKeyBytes) return 0
    const end = Uint8Array.from(start)
    end[end.length - 1]! += 1 // no encoded key has the byte 255
    const steps = this.source.trees.entries.counting(start, end, this.transaction)
    let step = this.reading(() => steps.next())
    for (; step.done !== true; step = this.reading(() => steps.next())) yield
    let count = step.value
    let lookups = 0
    for (const [key, value] of this.changes) {
      if (!key.startsWith(prefix)) continue
      count += Number(value !== undefined) - Number(this.onDisk(key) !== undefined)
      if (++lookups % lookupsInStep === 0) yield
    }
    return count
  }

  private *change(key: string): Generator<readonly [string, string]> {
    const value = this.changes.get(key)
    if (value !== undefined) yield [key, value]
  }

  private end(cursor: Generator<Row, void>): void {
    if (this.cursors.delete(cursor)) cursor.return()
  }

  close(): void {
    for (const cursor of this.cursors) this.end(cursor)
    if (this.source.versions.delete(this)) this.transaction.done()
  }
}
