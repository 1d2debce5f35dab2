/**
 * A state on disk with the notes of the replica: the last log entry that it has, and the results of the latest entries.
 * The notes change in the same transaction as the data.
 *
 * After a crash the protocol executes the entries after its latest snapshot again. The state may have some of them. For
 * these the stored results are returned, so that the sessions of the clients become what they were.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { Codec } from "../../../../../network/Codec.js"
import { CodecError, Reader, Writer } from "../../../../../network/Codec.js"
import type { StorageFailed } from "../../../../../storage/StorageError.js"
import { Results, Unreadable } from "../batch.js"
import { StateDamaged } from "./damage.js"
import type { OpenState } from "./engine.js"
import type { Stamp } from "./stamp.js"
import { readStamp, writeStamp } from "./stamp.js"

/** The last entry with the stamp of the journal, and the entry after which the results begin. */
export const positionName = "position"
const floorName = "floor"
const doubtName = "doubt"

/** Ends a transaction without a change. */
const undo = Symbol("undo")

/** A writer that has grown beyond this size is not used again. */
const maxSpareBytes = 65_536

/**
 * What may be wrong with a state, until a comparison of the members has confirmed it. Format 2 has no checksums,
 * so its rows may have been damaged before they got them. A copy of such rows may also share this damage with others.
 */
const doubts = ["none", "unchecked rows", "unverified copy"] as const
export type Doubt = typeof doubts[number]

export class DiskLedger<out T> {
  private writer = new Writer()
  /** The log index of the last entry that the state has. */
  position: number
  /** The results of the entries after this index exist. */
  floor: number
  /** The position that no crash can undo. */
  durable: number
  /** The index of the latest snapshot. */
  private snapshot: number
  doubt: Doubt
  /** Whether the notes have the doubt. Otherwise it follows from the missing stamp. */
  private isDoubtNoted = true
  /** The revision after the entry at a position. */
  private counted = { position: 0, revision: 0 }

  /** `stamp` returns the present stamp of the journal. `isCopy` says that the state came from another member. */
  constructor(readonly state: OpenState<T>, private readonly stamp?: () => Stamp, isCopy = false) {
    this.position = this.durable = this.read(positionName)
    this.floor = this.snapshot = this.read(floorName)
    this.doubt = doubts[this.read(doubtName)] ?? "unverified copy"
    if (this.doubt !== "unverified copy" && this.isUnstamped()) {
      this.doubt = isCopy ? "unverified copy" : "unchecked rows"
      this.isDoubtNoted = false
    }
  }

  /** Whether the last entry was stored in format 2. */
  private isUnstamped(): boolean {
    return this.position > 0 && this.stamp !== undefined && this.written === undefined
  }

  /** Writes the position with the stamp, and the doubt. */
  private note(doubt: Doubt): void {
    this.state.write(() => {
      this.set(positionName, this.position, this.stamp?.())
      if (doubt === "none") this.state.setNote(doubtName, undefined)
      else this.set(doubtName, doubts.indexOf(doubt))
    })
    this.doubt = doubt
    this.isDoubtNoted = true
  }

  /** A backup counts as the first entry. With position 0, an empty state would pass for the restored one. */
  restored(): void {
    this.state.write(() => {
      // the copy of a whole state has the results of the former log
      const last = this.read(positionName)
      for (let i = this.read(floorName) + 1; i <= last; i++) this.state.setNote(String(i), undefined)
      if (last > 0) this.state.setNote(floorName, undefined)
    })
    this.position = 1
    this.note("none")
  }

  /** Runs changes or whole entries, and takes them back. */
  rehearse(change: () => void): void {
    const { counted, isDoubtNoted, position } = this
    try {
      this.state.write(() => {
        change()
        throw undo
      })
    } catch (error) {
      if (error !== undo) throw error
    } finally {
      Object.assign(this, { counted, isDoubtNoted, position })
    }
  }

  /** A comparison has confirmed the data. */
  confirm(): void {
    if (this.doubt !== "none") this.note("none")
  }

  private read(name: string): number {
    const bytes = this.state.note(name)
    return bytes === undefined ? 0 : new Reader(bytes).varint()
  }

  /** The stamp of the journal when the last entry was executed. */
  get written(): Stamp | undefined {
    const bytes = this.state.note(positionName)
    if (bytes === undefined) return undefined
    const reader = new Reader(bytes)
    reader.varint()
    return readStamp(reader)
  }

  private set(name: string, value: number, stamp?: Stamp): void {
    const { writer } = this
    writer.reset()
    writer.varint(value)
    if (stamp !== undefined) writeStamp(stamp, writer)
    this.state.setNote(name, writer.finish())
  }

  /** Executes an entry of `size` commands in one transaction, unless the state has it. */
  execute<R>(index: number, size: number, codec: Codec<Results<R>>, run: () => Results<R>): Results<R> {
    if (index <= this.position) return this.result(index, size, codec)
    if (!this.isDoubtNoted) this.note(this.doubt)
    const results = this.state.write(() => {
      const results = run()
      const { writer } = this
      writer.reset()
      writer.varint(results.executed)
      writer.varint(results.revision)
      codec.encode(results, writer)
      this.state.setNote(String(index), writer.finish())
      if (writer.length > maxSpareBytes) this.writer = new Writer()
      this.set(positionName, index, this.stamp?.())
      return results
    })
    this.position = index
    this.counted = { position: index, revision: results.revision + results.executed - 1 }
    return results
  }

  /**
   * The revision of the last command in the data. It is ahead of the protocol after a crash and after a transfer. It is
   * 0 if a snapshot has replaced the results of that command, and the protocol is then not behind.
   */
  get revision(): number {
    const { position } = this
    if (this.counted.position !== position) {
      const bytes = this.state.note(String(position))
      const reader = bytes && new Reader(bytes)
      this.counted = { position, revision: reader === undefined ? 0 : reader.varint() + reader.varint() - 1 }
    }
    return this.counted.revision
  }

  private result<R>(index: number, size: number, codec: Codec<Results<R>>): Results<R> {
    const bytes = this.state.note(String(index))
    if (bytes === undefined) {
      const detail = `the state has the log entry ${index} and not its results, so it belongs to another log`
      throw new StateDamaged({ file: "the state on disk", offset: 0, detail })
    }
    const reader = new Reader(bytes)
    const executed = reader.varint()
    const revision = reader.varint()
    try {
      return codec.decode(reader)
    } catch (error) {
      if (!(error instanceof CodecError)) throw error
      const lost = new Unreadable(`another Schema wrote it: ${error.reason}`)
      return new Results<R>(revision, executed, Array.from({ length: size }, () => lost))
    }
  }

  readonly flush: Effect.Effect<void, StorageFailed> = Effect.suspend(() => {
    const { position } = this
    return Effect.map(this.state.flush, () => {
      this.durable = position
    })
  })

  /** A state was received into this one. `isChecked` says that the sender has checked its rows. */
  received(isChecked: boolean): Effect.Effect<void, StorageFailed> {
    return Effect.suspend(() => {
      this.position = this.read(positionName)
      this.floor = this.snapshot = this.read(floorName)
      this.note(isChecked && this.read(doubtName) === 0 && !this.isUnstamped() ? "none" : "unverified copy")
      return this.flush
    })
  }

  /**
   * A snapshot up to `index` is durable. Removes the results that the one before it contains. The others may still be
   * needed by a member that receives the earlier snapshot.
   */
  trim(index: number): void {
    const { floor, snapshot, state } = this
    this.snapshot = Math.max(snapshot, index)
    if (snapshot <= floor) return
    state.write(() => {
      for (let i = floor + 1; i <= snapshot; i++) state.setNote(String(i), undefined)
      this.set(floorName, snapshot)
    })
    this.floor = snapshot
  }
}
