/**
 * The checksums of a map in LMDB.
 *
 * ```
 * entries, notes                    key -> value
 * entry checksums, note checksums   key -> CRC32C of key and value
 * summary                           the number and the sum of the checksums of each kind
 * ```
 * A checksum is in another tree than its row. So a read also notices a row that has vanished.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { checksum } from "../../../../../../storage/internal/Checksum.js"

/** The names of the trees in the file. */
export const treeNames = {
  entries: { rows: "entries", checksums: "entry checksums" },
  notes: { rows: "notes", checksums: "note checksums" }
} as const
export const summaryName = "summary"

export const checksumBytes = 4

export const keyChecksum = (key: Uint8Array): number => checksum(key, key.length)

export const rowChecksum = (key: Uint8Array, value: Uint8Array): number => checksum(value, keyChecksum(key))

const modulus = 2 ** 48

/** The finalizer of MurmurHash3. A CRC is linear, so a plain sum would often miss two rows that swap their values. */
const mixed = (n: number): number => {
  n = Math.imul(n ^ n >>> 16, 0x85ebca6b)
  n = Math.imul(n ^ n >>> 13, 0xc2b2ae35)
  return (n ^ n >>> 16) >>> 0
}

/** A digest of a set of rows. It does not depend on the order in which they were added and removed. */
export class Total {
  constructor(public count = 0, public sum = 0) {}

  add(checksum: number): void {
    this.count++
    this.sum = (this.sum + mixed(checksum)) % modulus
  }

  remove(checksum: number): void {
    this.count--
    this.sum = (this.sum + modulus - mixed(checksum)) % modulus
  }

  equals({ count, sum }: Total): boolean {
    return this.count === count && this.sum === sum
  }

  toString(): string {
    return `${this.count} rows, sum ${this.sum.toString(16)}`
  }
}

/** Each commit writes it. */
export interface Summary {
  readonly entries: Total
  readonly notes: Total
  /** The transaction of LMDB that wrote it. 0 while the checksums are being added. */
  readonly transaction: number
}

export const summaryKey = Buffer.from("1")

const numberBytes = 6
const bodyBytes = 5 * numberBytes

export const encodeSummary = ({ entries, notes, transaction }: Summary): Buffer => {
  const bytes = Buffer.alloc(bodyBytes + checksumBytes)
  for (const [i, n] of [entries.count, entries.sum, notes.count, notes.sum, transaction].entries()) {
    bytes.writeIntLE(n >= modulus / 2 ? n - modulus : n, i * numberBytes, numberBytes) // damage can make a count negative
  }
  bytes.writeUInt32LE(checksum(bytes.subarray(0, bodyBytes), 1), bodyBytes)
  return bytes
}

/** Returns `undefined` if the bytes are damaged. */
export const decodeSummary = (bytes: Buffer): Summary | undefined => {
  if (bytes.length !== bodyBytes + checksumBytes) return undefined
  if (bytes.readUInt32LE(bodyBytes) !== checksum(bytes.subarray(0, bodyBytes), 1)) return undefined
  const at = (i: number): number => bytes.readUIntLE(i * numberBytes, numberBytes)
  return { entries: new Total(at(0), at(1)), notes: new Total(at(2), at(3)), transaction: at(4) }
}

/**
 * Whether a release without checksums has written after this summary. Each of its commits has changed a note, and none
 * has changed the summary. No single damage looks like both.
 */
export const isOutdated = (summary: Summary, lastTransaction: number, notes: () => Total): boolean =>
  summary.transaction === 0 || (lastTransaction > summary.transaction && !notes().equals(summary.notes))
