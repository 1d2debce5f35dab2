/**
 * The rows of collections that a node has used lately. It has two halves. A used row moves into the young one, and the old
 * one is dropped when the young one is full.
 */
import type { Epoch } from "../partition/Epoch.js"

/** The bytes of a row, or null if it does not exist. */
export type Stored = Uint8Array | null

/** The memory of a row beside its key and its bytes. */
export const rowOverheadBytes = 300

/** Another owner may have changed a row between two epochs. */
const nameOf = ({ epoch, partition }: Epoch, key: string): string => `${partition}/${epoch}${key}`

const weightOf = (name: string, value: Stored | undefined): number =>
  value === undefined ? 0 : rowOverheadBytes + name.length + (value?.length ?? 0)

export class RowCache {
  private young = { rows: new Map<string, Stored>(), bytes: 0 }
  private old = { rows: new Map<string, Stored>(), bytes: 0 }

  /** `onResize` gets each change of its memory. */
  constructor(readonly maxBytes: number, private readonly onResize: (bytes: number) => void) {}

  private get bytes(): number {
    return this.young.bytes + this.old.bytes
  }

  get(epoch: Epoch, key: string): Stored | undefined {
    const name = nameOf(epoch, key)
    const recent = this.young.rows.get(name)
    if (recent !== undefined) return recent
    const earlier = this.old.rows.get(name)
    if (earlier !== undefined) this.set(epoch, key, earlier)
    return earlier
  }

  /** Without a value, it forgets the row. */
  set(epoch: Epoch, key: string, value: Stored | undefined): void {
    const before = this.bytes
    this.put(nameOf(epoch, key), value)
    this.onResize(this.bytes - before)
  }

  private put(name: string, value: Stored | undefined): void {
    const weight = weightOf(name, value)
    for (const half of [this.young, this.old]) {
      const earlier = half.rows.get(name)
      if (earlier === undefined) continue
      half.bytes -= weightOf(name, earlier)
      half.rows.delete(name)
    }
    if (value === undefined || weight > this.maxBytes / 2) return
    if (this.young.bytes + weight > this.maxBytes / 2) {
      ;[this.old, this.young] = [this.young, { rows: new Map(), bytes: 0 }]
    }
    this.young.bytes += weight
    this.young.rows.set(name, value && new Uint8Array(value)) // it may be a part of a larger buffer
  }
}
