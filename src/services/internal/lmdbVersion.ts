/**
 * A version of a map on disk: a read transaction of LMDB, and the changes that LMDB does not have yet.
 *
 * @internal
 */
import type { Database, Transaction } from "lmdb"
import { finished } from "../../network/internal/pageContent.js"
import type { Range } from "../DiskMap.js"
import { decodeKey, decodeValue, encodeKey, maxKeyBytes, transientKey } from "./diskEncoding.js"
import type { RowsVersion } from "./diskTables.js"

/** The work in one step of a count. */
const keysInStep = 8_192
const lookupsInStep = 256

export class LmdbVersion implements RowsVersion {
  /** An open cursor keeps its transaction. If it is closed after the database, the process crashes. */
  private readonly cursors = new Set<Iterator<unknown>>()

  constructor(
    private readonly disk: Database<string, Uint8Array>,
    readonly transaction: Transaction,
    /** `undefined` removes a key. */
    private readonly changes: ReadonlyMap<string, string | undefined>,
    /** The open versions of the map. */
    private readonly versions: Set<LmdbVersion>
  ) {
    versions.add(this)
  }

  isOpen(): boolean {
    return this.versions.has(this)
  }

  /** Called before each use of LMDB. */
  private check(): void {
    if (this.isOpen()) return
    throw new Error("this version of the map on disk is closed; its node may have stopped or received another state")
  }

  readonly get = (key: string): string | undefined => this.changes.has(key) ? this.changes.get(key) : this.onDisk(key)

  readonly has = (key: string): boolean => this.get(key) !== undefined

  readonly count = (prefix: string): number => finished(this.counting(prefix))

  private onDisk(key: string): string | undefined {
    this.check()
    const bytes = transientKey(key)
    return bytes.length > maxKeyBytes ? undefined : decodeValue(this.disk.get(bytes, { transaction: this.transaction }))
  }

  *entries({ after, prefix = "" }: Range = {}): Generator<readonly [string, string]> {
    const isIn = (key: string): boolean => key.startsWith(prefix) && (after === undefined || key > after)
    const changed = [...this.changes.keys()].filter(isIn).sort()
    const start = encodeKey(after !== undefined && after > prefix ? after : prefix).subarray(0, maxKeyBytes)
    let next = 0
    this.check()
    const cursor = this.disk.getRange({ start, transaction: this.transaction })[Symbol.iterator]()
    this.cursors.add(cursor)
    try {
      for (let row = cursor.next(); row.done !== true; row = cursor.next()) {
        const key = decodeKey(row.value.key)
        if (!key.startsWith(prefix)) break
        while (next < changed.length && changed[next]! < key) yield* this.change(changed[next++]!)
        if (changed[next] === key) yield* this.change(changed[next++]!)
        else if (isIn(key)) yield [key, decodeValue(row.value.value)]
        this.check()
      }
    } finally {
      this.end(cursor)
    }
    while (next < changed.length) yield* this.change(changed[next++]!)
  }

  /** LMDB stores no counts, so it visits each key. */
  *counting(prefix: string): Generator<void, number> {
    const { disk, transaction } = this
    let start: Uint8Array = encodeKey(prefix)
    if (start.length > maxKeyBytes) return 0
    const end = Uint8Array.from(start)
    end[end.length - 1]! += 1 // no encoded key has the byte 255
    let count = 0
    for (;; count += keysInStep) {
      this.check()
      const [next] = disk.getKeys({ start, end, offset: keysInStep, limit: 1, transaction })
      if (next === undefined) break
      start = Uint8Array.from(next)
      yield
    }
    count += disk.getKeysCount({ start, end, transaction })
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

  private end(cursor: Iterator<unknown>): void {
    if (this.cursors.delete(cursor)) cursor.return?.()
  }

  close(): void {
    for (const cursor of this.cursors) this.end(cursor)
    if (this.versions.delete(this)) this.transaction.done()
  }
}
