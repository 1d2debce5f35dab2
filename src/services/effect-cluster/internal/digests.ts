/**
 * The primary keys of evicted requests, as digests of 102 bits. They keep a repeated request from running again.
 *
 * Digests are stored in generations. The oldest generation is dropped when the space is full and its last digest has
 * outlived `keyMinutes`, which is infinite by default. A generation has 4,096 buckets. A bucket is one string, so that a key takes 16 bytes also in memory.
 *
 * The digests of an entity cannot be listed. So clearing an entity stores a mark, and only keys with that mark count.
 *
 * @internal
 */
import { createHash } from "node:crypto"
import type { Draft } from "../../../core/PersistentMap.js"
import { PersistentMap } from "../../../core/PersistentMap.js"

/** `minute` is that of its last digest. */
interface Generation {
  readonly number: number
  readonly bytes: number
  readonly minute: number
}

/** `minute` counts the commands `Tick`. Before the first one, no digests are kept. The newest generation is first. */
export interface DigestState {
  readonly minute: number
  readonly generations: ReadonlyArray<Generation>
  readonly buckets: PersistentMap<string>
  /** The space for digests. It is 0 until the command `KeepKeys`, and the space then follows from the reserve. */
  readonly keyBytes: number
  /** For how long a digest is kept at least. */
  readonly keyMinutes: number
}

const generationCount = 16
const bucketCount = 4_096

export const digestBytes = ({ generations }: Pick<DigestState, "generations">): number =>
  generations.reduce((sum, { bytes }) => sum + bytes, 0)

/** Whether the last digest of a generation has at most this age. */
export const isYoung = (generation: Generation | undefined, minute: number, maxMinutes: number): boolean =>
  generation !== undefined && minute <= generation.minute + maxMinutes

const digestOf = (text: string): readonly [bucket: number, digest: string] => {
  const hash = createHash("sha256").update(text, "utf16le").digest()
  return [hash.readUInt16BE(30) % bucketCount, hash.toString("base64").slice(0, 15)]
}

/** The digests while commands change them. */
export class Digests {
  minute: number
  generations: ReadonlyArray<Generation>
  keyBytes: number
  keyMinutes: number
  readonly buckets: Draft<string>

  constructor(state: DigestState, private readonly reserve: () => number) {
    this.minute = state.minute
    this.generations = state.generations
    this.keyBytes = state.keyBytes
    this.keyMinutes = state.keyMinutes
    this.buckets = PersistentMap.draft(state.buckets)
  }

  get isFull(): boolean {
    return digestBytes(this) > this.space()
  }

  has(address: string, key: string): boolean {
    const mark = this.get(`key ${key}`)
    return mark !== undefined && mark === (this.get(`entity ${address}`) ?? mark)
  }

  add(address: string, key: string): void {
    if (this.minute > 0) this.set(`key ${key}`, this.get(`entity ${address}`) ?? "")
  }

  clear(address: string, revision: number): void {
    if (this.generations.length > 0) this.set(`entity ${address}`, String(revision))
  }

  tick(minute: number): void {
    this.minute = Math.max(this.minute, minute)
    this.trim()
  }

  private space(): number {
    return this.keyBytes > 0 ? this.keyBytes : 2 * this.reserve()
  }

  private get(text: string): string | undefined {
    if (this.generations.length === 0) return undefined
    const [bucket, digest] = digestOf(text)
    for (const { number } of this.generations) {
      const entries = this.buckets.get(`${number} ${bucket}`) ?? ""
      const at = entries.indexOf(digest)
      if (at >= 0) return entries.slice(at + digest.length, entries.indexOf(" ", at))
    }
    return undefined
  }

  private set(text: string, value: string): void {
    const [bucket, digest] = digestOf(text)
    const [newest = { number: 0, bytes: Infinity }, ...older] = this.generations
    const hasRoom = newest.bytes * generationCount < this.space()
    const { bytes, number } = hasRoom ? newest : { number: newest.number + 1, bytes: 0 }
    const [name, entry] = [`${number} ${bucket}`, `${digest}${value} `]
    const entries = this.buckets.get(name)
    this.buckets.set(name, entry + (entries ?? ""))
    const added = entry.length + (entries === undefined ? name.length + 2 : 0)
    this.generations = [{ number, bytes: bytes + added, minute: this.minute }, ...hasRoom ? older : this.generations]
    this.trim()
  }

  private trim(): void {
    while (this.isFull && !isYoung(this.generations.at(-1), this.minute, this.keyMinutes)) {
      const { number } = this.generations.at(-1)!
      for (let bucket = 0; bucket < bucketCount; bucket++) this.buckets.delete(`${number} ${bucket}`)
      this.generations = this.generations.slice(0, -1)
    }
  }
}
