/**
 * One collection during one step, as bytes under sort keys.
 *
 * A write needs the row that it replaces: for the size of the collection, for the growth of the store, and for the fields of
 * other releases. If that row is not in memory, the write waits until `load` has read it.
 */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import { sizeWithoutJson } from "../partition/json.js"
import type { CollectionHead } from "../rows/records.js"
import { generationPrefix } from "../rows/rowKeys.js"
import { behind, type Interval, maxSortKeyLength } from "../rows/sortKeys.js"
import { nextCount } from "../runtime/Reads.js"
import type { Footprint } from "../step/Footprint.js"
import { type ActorRows, overlaid, type Slice } from "./ActorRows.js"
import { Overlay } from "./Overlay.js"
import { rowOverheadBytes, type Stored } from "./RowCache.js"

export interface Edit {
  readonly value: Stored
  /** The size of the row before the step, or 0. */
  readonly replacedBytes: number
}

/** Returns what must be read before a row can be used, if anything. */
export type Prepare = (row: Uint8Array) => Effect.Effect<void> | undefined

interface Waiting {
  readonly bytes: number
  readonly change: (row: Stored) => Stored
  /** A later write replaces `change`, but must still find the row removed. */
  removal: ((row: Stored) => null) | undefined
}

const maxRangeBytes = 16 * 2 ** 20
const maxPageRows = 1_000

const isSame = (a: Stored, b: Stored): boolean => a === b || (a !== null && b !== null && Buffer.compare(a, b) === 0)

export class CollectionDraft {
  /** The writes by the keys of the store. */
  readonly edits = new Map<string, Edit>()
  private readonly waiting = new Map<string, Waiting>()
  /** The edits in the order of their keys. Only a step that reads a range pays for that. */
  private ownOverlay: Overlay | undefined = undefined
  private readonly prefix: string
  private size: number
  private last: string

  constructor(
    readonly before: CollectionHead,
    private readonly rows: ActorRows,
    private footprint: Pick<Footprint, "bytes" | "tentativeBytes">,
    private readonly prepare: Prepare
  ) {
    this.prefix = generationPrefix(before.generation)
    this.size = before.size
    this.last = before.last
  }

  get isLoaded(): boolean {
    return this.waiting.size === 0
  }

  get hasWrites(): boolean {
    return this.edits.size + this.waiting.size > 0
  }

  /** It requires `isLoaded`. */
  get head(): CollectionHead {
    const { before, last, size } = this
    return size === before.size && last === before.last ? before : { ...before, size, last }
  }

  private peek(key: string): Stored | undefined {
    const edit = this.edits.get(this.prefix + key)
    return edit !== undefined ? edit.value : key > this.before.last ? null : this.rows.peek(this.prefix + key)
  }

  /** Returns the key in the store of a row that only the store knows. */
  unknownRow(key: string): string | undefined {
    return this.peek(key) === undefined ? this.prefix + key : undefined
  }

  /** Replaces a row by the result of `write`, which has about `bytes`. Pass the `present` row if it is known. */
  update(key: string, bytes: number, write: (row: Stored) => Stored, present = this.peek(key)): void {
    const removal = this.waiting.get(key)?.removal
    const change = removal === undefined ? write : (row: Stored) => write(removal(row))
    if (present === null || (present !== undefined && this.prepare(present) === undefined)) {
      return this.apply(key, present, change(present))
    }
    this.forget(key)
    const waiting = { bytes: overheadBytes + key.length + bytes, change, removal }
    this.waiting.set(key, waiting)
    this.footprint.tentativeBytes += waiting.bytes
  }

  /** True if this step has written the row with this sort key. */
  isWritten(key: string): boolean {
    return this.waiting.has(key) || this.edits.has(this.prefix + key)
  }

  remove(key: string, removal: (row: Stored) => null): void {
    this.update(key, 0, removal)
    const waiting = this.waiting.get(key)
    if (waiting !== undefined) waiting.removal = removal
  }

  private forget(key: string): void {
    this.footprint.tentativeBytes -= this.waiting.get(key)?.bytes ?? 0
    this.waiting.delete(key)
  }

  private apply(key: string, present: Stored, value: Stored): void {
    this.forget(key)
    if (isSame(present, value)) return
    const earlier = this.edits.get(this.prefix + key)
    const edit = { value, replacedBytes: earlier?.replacedBytes ?? present?.length ?? 0 }
    this.edits.set(this.prefix + key, edit)
    if (earlier !== undefined) this.count(key, earlier, -1)
    this.count(key, edit, 1)
    this.size += Number(value !== null) - Number(present !== null)
    this.ownOverlay?.write(this.prefix + key, value)
    if (key > this.last) this.last = key
  }

  /** The removal of a row that the step itself has added does not reach the store. */
  private count(key: string, { replacedBytes, value }: Edit, sign: 1 | -1): void {
    const bytes = sign * (overheadBytes + key.length + sizeWithoutJson(value))
    if (value === null && replacedBytes === 0) this.footprint.tentativeBytes += bytes
    else this.footprint.bytes += bytes
  }

  /** Takes its writes out of the size of the step, because the collection is cleared. A read may still be under way. */
  drop(): void {
    for (const [key, edit] of this.edits) this.count(key.slice(this.prefix.length), edit, -1)
    for (const { bytes } of this.waiting.values()) this.footprint.tentativeBytes -= bytes
    this.footprint = { bytes: 0, tentativeBytes: 0 }
  }

  private prepareAll(rows: ReadonlyArray<Stored>): Effect.Effect<void> {
    for (const row of rows) {
      const effect = row === null ? undefined : this.prepare(row)
      if (effect !== undefined) return Effect.flatMap(effect, () => this.prepareAll(rows))
    }
    return Effect.void
  }

  private read(keys: ReadonlyArray<string>): Effect.Effect<ReadonlyArray<Stored>> {
    return Effect.tap(this.rows.read(keys.map((key) => this.prefix + key)), (rows) => this.prepareAll(rows))
  }

  /** Applies the writes that wait. Other fibers of the step may write meanwhile. */
  load(count = 16): Effect.Effect<void> {
    const keys = this.waiting.keys().take(count).toArray()
    if (keys.length === 0) return Effect.void
    return Effect.flatMap(this.read(keys), (rows) => {
      keys.forEach((key, i) => {
        const waiting = this.waiting.get(key)
        if (waiting !== undefined) this.apply(key, rows[i]!, waiting.change(rows[i]!))
      })
      return this.load(nextCount(rows))
    })
  }

  get(key: string): Effect.Effect<Stored> {
    if (this.waiting.has(key)) return Effect.flatMap(this.load(), () => this.get(key))
    const known = this.peek(key)
    if (known === null || (known !== undefined && this.prepare(known) === undefined)) return Effect.succeed(known)
    return Effect.flatMap(
      this.read([key]),
      ([row]) => this.isWritten(key) ? this.get(key) : Effect.succeed(row!)
    )
  }

  /** Returns the rows of an interval, as `decode` gives them. */
  range<A>(interval: Interval, decode: (key: string, row: Uint8Array) => A): Effect.Effect<ReadonlyArray<A>> {
    return Effect.gen({ self: this }, function*() {
      const { before: head, edits, prefix } = this
      const found: Array<A> = []
      // no stored key is as long, so the rest of a bound decides nothing
      const boundOf = (text: string) => prefix + text.slice(0, maxSortKeyLength + 1)
      let rest = { ...interval, after: boundOf(interval.after), before: boundOf(interval.before) }
      let bytes = 0
      yield* this.load()
      const { overlay } = this
      // rows that were removed a moment ago may fill a page, so each further one is larger
      for (let spare = 1; found.length < interval.limit; spare *= 8) {
        const wanted = interval.limit - found.length
        const unread = overlay.skip(rest)
        if (unread !== rest) spare = 1
        const stored = interval.after >= head.last || unread.after >= unread.before
          ? { rows: [], end: undefined }
          : yield* this.rows.scan({ ...unread, limit: Math.min(wanted + spare - 1, maxPageRows) })
        const written = overlay.first({ ...rest, limit: wanted }, stored.end)
        const slice = overlaid(rest, this.withoutEdited(unread, stored), written)
        const rows = slice.rows.slice(0, wanted)
        yield* this.prepareAll(rows.map(([, row]) => row))
        for (const [key, row] of rows) {
          if ((bytes += rowOverheadBytes + sizeWithoutJson(row)) > maxRangeBytes) {
            throw new RangeError(
              `a range of ${head.name} exceeds 16 MiB after ${found.length} rows; give it a lower limit`
            )
          }
          found.push(decode(key.slice(prefix.length), row))
          if (found.length === interval.limit) this.rows.onRangeLimit?.(key, behind(rest, key), edits)
        }
        if (slice.end === undefined) break
        rest = behind(rest, slice.end)
      }
      return found
    })
  }

  private get overlay(): Overlay {
    if (this.ownOverlay === undefined) {
      this.ownOverlay = new Overlay()
      for (const [key, { value }] of this.edits) this.ownOverlay.write(key, value)
    }
    return this.ownOverlay
  }

  /** Takes the rows that the step has written out of the first stored rows of an interval. Later ranges pass over them. */
  private withoutEdited(interval: Interval, { end, rows }: Slice): Slice {
    const { edits, overlay } = this
    const kept: Array<Slice["rows"][number]> = []
    for (const [i, row] of rows.entries()) {
      const next = rows[i + 1]
      if (!edits.has(row[0])) kept.push(row)
      else if (next === undefined || !edits.has(next[0])) {
        overlay.noteReplaced(kept.length === 0 ? interval : behind(interval, kept.at(-1)![0]), row[0])
      }
    }
    return { rows: kept, end }
  }
}
