/**
 * The rows of the collections of one actor, as its last step has left them. The store has them, except for the writes that
 * are not durable yet.
 *
 * A former owner may read what its successor has written. Nothing follows from that, because the store refuses its step.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Epoch, Row } from "../partition/Epoch.js"
import { behind, beyondAll, contains, type Interval, orderOf } from "../rows/sortKeys.js"
import type { Reader } from "../runtime/Reads.js"
import type { ActorType } from "../schemas/ActorType.js"
import { forOwnRows } from "../step/ViewWaits.js"
import type { Page } from "../stores/types.js"
import { KnownRange, KnownRanges, maxKnownKeys } from "./KnownRanges.js"
import { type RowCache, rowOverheadBytes, type Stored } from "./RowCache.js"
import { Stalls } from "./Stalls.js"

/** The first rows of an interval. If it has further ones, they lie behind `end`. */
export interface Slice {
  readonly rows: Page["rows"]
  readonly end: string | undefined
}

const maxAheadBytes = 4 * 2 ** 20

type Writes = Iterable<readonly [key: string, value: Stored]>

/** Applies later writes to a slice. */
export const overlaid = (interval: Interval, slice: Slice, writes: Writes): Slice => {
  const order = orderOf(interval)
  let rows: Map<string, Uint8Array> | undefined
  for (const [key, value] of writes) {
    if (!contains(interval, key) || (slice.end !== undefined && order(key, slice.end) > 0)) continue
    rows ??= new Map(slice.rows)
    if (value === null) rows.delete(key)
    else rows.set(key, value)
  }
  return rows === undefined ? slice : { rows: [...rows].sort(([a], [b]) => order(a, b)), end: slice.end }
}

/** Returns the part of an interval that begins at about this key. The store may still have removed rows before it. */
const from = (interval: Interval, key: string): Interval =>
  interval.isReversed
    ? { ...interval, before: key + " " < interval.before ? key + " " : interval.before }
    : { ...interval, after: key.slice(0, -1) > interval.after ? key.slice(0, -1) : interval.after }

export class ActorRows {
  readonly stalls: Stalls
  private readonly pending = new Map<string, Row>()
  /** Counts the steps with writes. A read that a step has left behind may end after later ones. */
  private version = 0
  private readonly ranges: KnownRanges

  constructor(
    private readonly actor: { readonly epoch: Epoch; readonly isOpen: boolean; readonly type: ActorType },
    private readonly cache: RowCache,
    onResize: (bytes: number) => void
  ) {
    const { env } = actor.epoch
    this.ranges = new KnownRanges(onResize)
    this.stalls = new Stalls(env, actor.type.stepTimeout ?? env.settings.stepTimeout)
  }

  get onRangeLimit() {
    return this.actor.epoch.env.onRangeLimit
  }

  /** Returns undefined if only the store knows. */
  peek(key: string): Stored | undefined {
    const write = this.pending.get(key)
    if (write !== undefined) return write.value ?? null
    const cached = this.cache.get(this.actor.epoch, key)
    return cached === undefined && this.ranges.lacks(key) ? null : cached
  }

  /** Returns how many rows like these one call may read ahead, so that the cache keeps them until they are used. */
  roomFor(rows: ReadonlyArray<Stored>): number {
    const largest = rows.reduce((most, row) => Math.max(most, row?.length ?? 0), 0)
    const room = Math.min(this.cache.maxBytes / 8, maxAheadBytes) / (rowOverheadBytes + largest)
    return Math.min(Math.ceil(room), maxKnownKeys)
  }

  /** Call it before the first write to a new collection. */
  addEmpty(prefix: string): void {
    const all = { after: prefix, before: prefix + beyondAll, isReversed: false, limit: 0 }
    this.ranges.add(new KnownRange(all, [], undefined, this.roomFor([]) >> 4))
  }

  stop(): void {
    this.ranges.clear()
  }

  /** Lets reads see these writes. Call the result when they are durable. */
  add(writes: ReadonlyArray<Row>, skipsCache = false): () => void {
    this.version++
    this.ranges.write(writes)
    for (const write of writes) this.pending.set(write.key, write)
    return () => {
      for (const write of writes) {
        if (this.pending.get(write.key) !== write) continue
        this.pending.delete(write.key)
        this.cache.set(this.actor.epoch, write.key, skipsCache ? undefined : write.value ?? null)
      }
    }
  }

  /** Waits for a read of the store. The end of the epoch ends the wait, also of a handler that cannot be interrupted. */
  private wait<A>(begin: (reader: Reader, onValue: (value: A) => void) => void): Effect.Effect<A> {
    const { epoch } = this.actor
    return forOwnRows(Microtask.callback<A>((resume) => {
      if (!epoch.isOpen) return resume(Effect.interrupt)
      const onEnd = this.stalls.begin()
      const reader = { isOpen: true, abort: epoch.abort }
      const close = (hasValue = false): void => {
        onEnd(hasValue)
        reader.isOpen = false
        epoch.onClose.delete(onClose)
      }
      const onClose = (): void => {
        close()
        // by then its actor has stopped
        queueMicrotask(() => resume(Effect.interrupt))
      }
      epoch.onClose.add(onClose)
      begin(reader, (value) => {
        close(true)
        resume(Effect.succeed(value))
      })
      return Effect.sync(() => close())
    }))
  }

  /** Repeats a call of the store until it succeeds. */
  insist<A>(call: Effect.Effect<A, unknown>): Effect.Effect<A> {
    return this.wait((reader, onValue) => this.actor.epoch.env.reads.insist(reader, call, onValue))
  }

  private remember(version: number, key: string, value: Stored): void {
    if (version === this.version && this.actor.isOpen) this.cache.set(this.actor.epoch, key, value)
  }

  read(keys: ReadonlyArray<string>): Effect.Effect<ReadonlyArray<Stored>> {
    return this.wait((reader, onValues) => {
      const { actor: { epoch: { env: { reads }, partition } }, version } = this
      const values = keys.map((key) => this.peek(key))
      const missing = keys.flatMap((key, i) => values[i] === undefined ? [{ key, i }] : [])
      let left = missing.length
      const end = () => onValues(values.map((value) => value ?? null))
      if (left === 0) return end()
      reads.getAtOnce(missing.map(({ i, key }) => ({
        key: { table: "actors", partition, key },
        reader,
        onValue: (value) => {
          this.remember(version, key, values[i] = value ?? null)
          if (--left === 0) end()
        }
      })))
    })
  }

  /** The bounds of the interval are keys of the store. */
  scan(wanted: Interval): Effect.Effect<Slice> {
    return Effect.suspend(() => {
      const known = this.ranges.find(wanted)
      if (known === undefined) return this.fetch(wanted, wanted)
      const { isWhole, keys } = known.first(wanted)
      const rows = keys.flatMap((key) => {
        const row = this.peek(key)
        return row ? [[key, row] as const] : []
      })
      if (rows.length === keys.length && (isWhole || rows.length === wanted.limit)) {
        return Effect.succeed({ rows, end: isWhole ? undefined : keys.at(-1) })
      }

      // a range that steps empty is read further ahead each time
      const limit = wanted.limit + Math.min(2 * known.removals, known.pageRows)
      const unread = keys[0] === undefined ? behind(wanted, known.end!) : from(wanted, keys[0])
      return this.fetch(wanted, { ...unread, limit })
    })
  }

  /** No row of `wanted` lies before `unread`. */
  private fetch(wanted: Interval, unread: Interval): Effect.Effect<Slice> {
    const { actor: { epoch: { env: { store }, partition } }, version } = this
    if (unread.after >= unread.before) return Effect.succeed({ rows: [], end: undefined })
    // they may become durable after the store has read the page
    const writes = new Map<string, Stored>()
    for (const { key, value } of this.pending.values()) if (contains(unread, key)) writes.set(key, value ?? null)
    return Effect.map(this.insist(store.scan([{ table: "actors", partition, ...unread }])), ([page]) => {
      const { hasMore, rows } = page!
      for (const [key, value] of rows) if (!writes.has(key)) this.remember(version, key, value)
      const slice = overlaid(unread, { rows, end: hasMore ? rows.at(-1)![0] : undefined }, writes)
      if (version === this.version && this.actor.isOpen) {
        const pageRows = this.roomFor(rows.map(([, row]) => row))
        this.ranges.add(new KnownRange(wanted, slice.rows.map(([key]) => key), slice.end, pageRows))
      }
      return slice
    })
  }
}
