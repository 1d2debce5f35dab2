/** What one step does to the collections of its actor. */
import * as Effect from "effect/Effect"
import type { CollectionHead } from "../rows/records.js"
import { reminderNames } from "../rows/rowKeys.js"
import type { Entry } from "../schemas/ActorType.js"
import type { Footprint } from "../step/Footprint.js"
import type { Subject } from "../step/Subject.js"
import type { ActorRows } from "./ActorRows.js"
import { CollectionDraft } from "./CollectionDraft.js"
import { type Loss, RowCodec } from "./RowCodec.js"
import { isRemoved, removalAdvice, undeclaredIn } from "./undeclared.js"

const maxKeptBytes = 16 * 2 ** 20

export class Changes {
  /** The collections whose rows are to be deleted in the background. */
  readonly discarded: Array<CollectionHead> = []
  /** The rows that are kept aside. */
  readonly losses: Array<Loss> = []
  /** True if the handler itself has written. The runtime also stores rows that the handler has only read. */
  hasOwnWrites = false
  /** Each stores one of those rows, here or in the changes of another draft. */
  readonly fixedRows: Array<(changes: Changes) => void> = []
  private keptBytes = 0
  readonly drafts = new Map<string, CollectionDraft>()
  private readonly codecs = new Map<string, RowCodec>()

  constructor(
    private readonly subject: Subject,
    readonly rows: ActorRows,
    readonly footprint: Footprint,
    private heads: ReadonlyArray<CollectionHead>
  ) {}

  /** Whether the step writes to a collection of the user. */
  get hasWrites(): boolean {
    for (const [name, draft] of this.drafts) if (name !== reminderNames && draft.hasWrites) return true
    return this.discarded.some(({ name }) => name !== reminderNames)
  }

  /** Whether a collection may have rows. */
  has(name: string): boolean {
    return this.drafts.get(name)?.hasWrites === true || this.heads.some((head) => head.name === name)
  }

  codecOf(name: string): RowCodec {
    return this.codecs.getOrInsertComputed(name, () => new RowCodec(this.subject, name, (loss) => this.keep(loss)))
  }

  private keep(loss: Loss): void {
    if ((this.keptBytes += loss.value.bytes.length) > maxKeptBytes) {
      throw new RangeError("the step would keep more than 16 MiB of rows of another release aside; write fewer at once")
    }
    this.losses.push(loss)
  }

  of(name: string): CollectionDraft {
    return this.drafts.getOrInsertComputed(name, () => {
      const head = this.heads.find((one) => one.name === name) ??
        { name, generation: this.subject.epoch.unique(), size: 0, last: "", format: this.subject.type.format }
      return new CollectionDraft(head, this.rows, this.footprint, (row) => {
        const read = name === reminderNames ? undefined : this.codecOf(name).prepare(row)
        return read && this.rows.insist(read)
      })
    })
  }

  /**
   * Decodes the rows that `read` finds. A row whose default is random or the time is stored as it was read, because the next
   * read would otherwise give the caller another value.
   */
  reading<A>(
    name: string,
    read: (decode: (sortKey: string, row: Uint8Array) => Entry) => Effect.Effect<A>
  ): Effect.Effect<A> {
    const unfixed: Array<readonly [row: Uint8Array, Entry]> = []
    const decode = (sortKey: string, row: Uint8Array): Entry => {
      const codec = this.codecOf(name)
      const entry = codec.read(sortKey, row)
      if (codec.isUnfixed(row)) unfixed.push([row, entry])
      return entry
    }
    const draft = this.of(name)
    const fix = (result: A): A => {
      // another fiber of the step may have cleared or written since the read began
      for (const [row, entry] of this.drafts.get(name) === draft ? unfixed : []) {
        const { bytes, change, sortKey } = this.codecOf(name).write(draft.before.generation, entry)
        if (draft.isWritten(sortKey)) continue
        const value = change(row)
        const store = (changes: Changes) => changes.of(name).update(sortKey, bytes, () => value, row)
        store(this)
        this.fixedRows.push(store)
      }
      if (unfixed.length > 0) {
        this.footprint.check("read fewer at once, or run DurableActors.migrate to store their new default")
      }
      return result
    }
    return Effect.map(read(decode), fix)
  }

  clear(name: string): void {
    const head = this.heads.find((one) => one.name === name)
    this.drafts.get(name)?.drop()
    this.drafts.delete(name)
    this.codecs.get(name)?.forget()
    this.heads = this.heads.filter((one) => one !== head)
    if (head !== undefined) this.discarded.push(head)
  }

  /** Clears the collections of a deleted actor. Throws if the handler cannot have known what it deletes. */
  clearAll(includesForeign: boolean): void {
    const { epoch, type } = this.subject
    const foreign = undeclaredIn(type, this.heads).find((head) => !isRemoved(epoch.env.formats, type, head))
    if (foreign !== undefined && !includesForeign) {
      throw new Error(
        `the actor cannot be deleted, because another release has stored rows in its collection ${foreign.name}. ` +
          removalAdvice(epoch.env.formats, type, foreign)
      )
    }
    for (const name of new Set([...this.heads.map((head) => head.name), ...this.drafts.keys()])) {
      if (name !== reminderNames) this.clear(name)
    }
  }

  /** Returns what must be read before `result`, if anything. */
  load(): Effect.Effect<void> | undefined {
    const waiting = [...this.drafts.values()].filter((draft) => !draft.isLoaded)
    return waiting.length === 0 ? undefined : Effect.forEach(waiting, (draft) => draft.load(), { discard: true })
  }

  /** The collections that have rows after the step. Those that it has not changed keep their objects. */
  get result(): ReadonlyArray<CollectionHead> {
    const heads = new Map(this.heads.map((head) => [head.name, head]))
    const { format } = this.subject.type
    for (const [name, { hasWrites, head }] of this.drafts) {
      heads.set(name, hasWrites && head.format !== format ? { ...head, format } : head)
    }
    return [...heads.values()].filter(({ size }) => size > 0)
  }
}
