/**
 * Rows in LMDB with their checksums. Each read compares the two trees, and returns nothing on which they disagree.
 *
 * @internal
 */
import type { Database, Transaction } from "lmdb"
import { Buffer } from "node:buffer"
import { decodeKey, transientKey } from "../encoding.js"
import type { Total } from "./checksums.js"
import { checksumBytes, rowChecksum } from "./checksums.js"

export type Tree = Database<Buffer, Uint8Array>

/** The trees disagree. */
export class Mismatch extends Error {}

const mismatch = (key: Uint8Array, problem: string): Mismatch =>
  new Mismatch(`the row with the key ${JSON.stringify(decodeKey(key).slice(0, 100))} ${problem}`)

const checksumIn = (key: Uint8Array, stored: Buffer): number => {
  if (stored.length !== checksumBytes) throw mismatch(key, "has a damaged checksum")
  return stored.readUInt32LE(0)
}

const verify = (key: Uint8Array, value: Buffer | undefined, checksum: number | undefined): void => {
  if (value === undefined && checksum === undefined) return
  if (value === undefined) throw mismatch(key, "is missing")
  if (checksum === undefined) throw mismatch(key, "has no checksum")
  if (checksum !== rowChecksum(key, value)) throw mismatch(key, "does not match its checksum")
}

export interface Row {
  readonly key: Uint8Array
  readonly value: Buffer
  readonly checksum: number
}

/** The number of keys in one step of a count. */
const keysInStep = 8_192

export class CheckedTree {
  constructor(readonly rows: Tree, readonly checksums: Tree) {}

  /** Without a transaction it reads the latest commit. */
  get(key: Uint8Array, transaction?: Transaction): Buffer | undefined {
    const value = this.rows.get(key, transaction && { transaction })
    verify(key, value, this.checksumOf(key, transaction))
    return value
  }

  private checksumOf(key: Uint8Array, transaction: Transaction | undefined): number | undefined {
    const { checksums } = this
    const stored = transaction === undefined ? checksums.getBinaryFast(key) : checksums.get(key, { transaction })
    return stored && checksumIn(key, stored)
  }

  /** Returns the rows from `start` on, up or down, or all. The caller must end the iterator before the transaction. */
  *from(start: Uint8Array | undefined, transaction: Transaction, reverse = false): Generator<Row, void> {
    const range = () => ({ transaction, reverse, ...(start !== undefined && { start }) })
    const rows = this.rows.getRange(range())[Symbol.iterator]()
    const checksums = this.checksums.getRange(range())[Symbol.iterator]()
    try {
      for (;;) {
        const [row, stored] = [rows.next(), checksums.next()]
        if (row.done === true) {
          if (stored.done !== true) throw mismatch(stored.value.key, "is missing")
          return
        }
        const { key, value } = row.value
        if (stored.done === true) throw mismatch(key, "has no checksum")
        const checksum = checksumIn(key, stored.value.value)
        verify(key, value, checksum) // it covers the key, so that of another row does not match
        yield { key, value, checksum }
      }
    } finally {
      rows.return?.()
      checksums.return?.()
    }
  }

  /** Counts the keys from `start` to before `end`. LMDB stores no counts, so it visits each key. */
  *counting(first: Uint8Array, end: Uint8Array, transaction: Transaction): Generator<void, number> {
    const [rows, checksums] = [this.rows, this.checksums]
    const differing = (key: Uint8Array) => mismatch(key, "begins a range whose rows and checksums differ")
    for (let count = 0, start = first;; count += keysInStep) {
      const range = () => ({ start, end, transaction })
      const [next] = rows.getKeys({ ...range(), offset: keysInStep, limit: 1 })
      if (next === undefined) {
        const rest = rows.getKeysCount(range())
        if (rest !== checksums.getKeysCount(range())) throw differing(start)
        return count + rest
      }
      const [other] = checksums.getKeys({ ...range(), offset: keysInStep, limit: 1 })
      if (other === undefined || Buffer.compare(next, other) !== 0) throw differing(start)
      start = Uint8Array.from(next)
      yield
    }
  }

  /** Changes `total` as a change of a row would, and returns the new checksum. */
  account(total: Total, key: Uint8Array, value: Uint8Array | undefined, transaction?: Transaction): number | undefined {
    const before = this.checksumOf(key, transaction)
    if (before !== undefined) total.remove(before)
    if (value === undefined) return undefined
    const checksum = rowChecksum(key, value)
    total.add(checksum)
    return checksum
  }

  /** Changes `total`, and returns how to write the changes in a batch. `undefined` removes a row. */
  prepare<A>(total: Total, changes: ReadonlyMap<string, A | undefined>, encode: (value: A) => Buffer): () => void {
    const rows: Array<{ key: string; value: Buffer | undefined; checksum: number | undefined }> = []
    changes.forEach((change, key) => {
      const { count } = total
      const value = change === undefined ? undefined : encode(change)
      const checksum = this.account(total, transientKey(key), value)
      // many rows are removed before LMDB has got them
      if (value !== undefined || total.count < count) rows.push({ key, value, checksum })
    })
    return () => {
      for (const { checksum, key, value } of rows) {
        const bytes = transientKey(key)
        void (value === undefined ? this.rows.remove(bytes) : this.rows.put(bytes, value))
        this.setChecksum(bytes, checksum)
      }
    }
  }

  setChecksum(key: Uint8Array, checksum: number | undefined): void {
    if (checksum === undefined) return void this.checksums.remove(key)
    const bytes = Buffer.allocUnsafe(checksumBytes)
    bytes.writeUInt32LE(checksum)
    void this.checksums.put(key, bytes)
  }
}
