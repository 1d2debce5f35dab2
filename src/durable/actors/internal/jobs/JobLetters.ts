/**
 * What the dead letters of jobs keep beside their rows, in one partition: the name of the job, and whether it has called, which
 * retains its keys. A step that cancels a name must find its dead letter without a search of the store, so the owner has these notes
 * in memory.
 */
import { type Epoch, removal, type Row } from "../partition/Epoch.js"
import type { RowLocks } from "../partition/RowLocks.js"
import { mayBeCancelled, ownTripwire } from "../rows/format4Tripwires.js"
import type * as records from "../rows/records.js"
import { type Job, nameIn } from "./Job.js"
import { blankNote, noteRow } from "./notes.js"

export interface Letter extends NonNullable<records.JobNote["letter"]>, Pick<records.JobNote, "formats" | "ownKeys"> {
  readonly jobKey: string
  /** True if another owner has made it. */
  readonly isInherited?: boolean
}

export class JobLetters {
  private readonly byKey = new Map<string, Letter>()
  private readonly byName = new Map<string, Letter>()
  /** The keys of the dead letters that a step has voided, while a request may still have read their rows. */
  private readonly voided = new Set<string>()

  constructor(private readonly epoch: Epoch, private readonly locks: RowLocks) {}

  get(key: string): Letter | undefined {
    return this.byKey.get(key)
  }

  /** `name` is escaped. */
  named(actorKey: string, name: string): Letter | undefined {
    return this.byName.get(`${actorKey}/${name}`)
  }

  countOf(actorKey: string): number {
    return this.byKey.values().filter((letter) => letter.actorKey === actorKey).toArray().length
  }

  isVoided(key: string): boolean {
    return this.voided.has(key)
  }

  mayBeCancelled(key: string): boolean {
    const letter = this.byKey.get(key)
    return letter?.isInherited === true &&
      mayBeCancelled(letter, this.epoch.env.membership.notes)
  }

  /** Takes over the note of an earlier owner. It deletes a note whose dead letter has gone, which would stay for good. */
  inherit(noted: Letter): void {
    const { epoch } = this
    const letter = { ...noted, isInherited: true }
    const { jobKey, key } = letter
    this.add(letter)
    const onValue = (value: Uint8Array | undefined): void => {
      if (value !== undefined || this.byKey.get(key) !== letter) return
      this.delete(letter)
      epoch.step({ writes: [noteRow(jobKey, undefined)] })
    }
    epoch.env.reads.get({ key: { table: "dead_letters", partition: epoch.partition, key }, reader: epoch, onValue })
  }

  private add(letter: Letter): void {
    this.byKey.set(letter.key, letter)
    if (letter.name !== undefined) this.byName.set(`${letter.actorKey}/${letter.name}`, letter)
  }

  /** A job becomes the dead letter with this key. Returns the writes for the same step. */
  keep({ actorKey, formats, key: rowKey, ownKeys, row }: Job, key: string): ReadonlyArray<Row> {
    const letter = { key, actorKey, name: nameIn(rowKey), tripwire: ownTripwire }
    if (letter.name === undefined && formats.length === 0 && ownKeys === undefined) return []
    this.add({ ...letter, formats, ownKeys, jobKey: row.key })
    return [noteRow(row.key, { ...blankNote, formats, ownKeys, letter })]
  }

  /** Returns the writes that delete a dead letter with its note. */
  removalOf({ jobKey, key }: Letter): ReadonlyArray<Row> {
    return [removal("dead_letters", key), noteRow(jobKey, undefined)]
  }

  delete(letter: Letter): void {
    const name = `${letter.actorKey}/${letter.name}`
    this.byKey.delete(letter.key)
    if (this.byName.get(name) === letter) this.byName.delete(name)
  }

  /**
   * Call it when a step has submitted `removalOf` without the lock of the row. A resend or a conversion that holds the lock has
   * read the row before that. The resend must see that it is void, and what the conversion writes is deleted again.
   */
  void(letter: Letter): void {
    const { key } = letter
    this.delete(letter)
    this.voided.add(key)
    this.locks.hold({ table: "dead_letters", name: key, keys: () => [] }, (_, release) => {
      const onCommitted = (): void => {
        this.voided.delete(key)
        release()
      }
      this.epoch.step({ writes: [removal("dead_letters", key)], onCommitted })
    })
  }

  /** Deletes those of an actor that is purged. */
  erase(actorKey: string): void {
    for (const letter of this.byKey.values()) {
      if (letter.actorKey !== actorKey) continue
      this.epoch.step({ writes: this.removalOf(letter) })
      this.void(letter)
    }
  }
}
