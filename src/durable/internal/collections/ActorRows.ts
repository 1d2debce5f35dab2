/**
 * The rows of the collections of one actor, as its last step has left them. The store has them, except for the writes that
 * are not durable yet.
 *
 * A former owner may read what its successor has written. Nothing follows from that, because the store refuses its step.
 */
import * as Effect from "effect/Effect"
import { eagerly } from "../../../edition/Waits.js"
import { contains, type Interval, orderOf } from "../rows/sortKeys.js"
import type { Epoch, Row } from "../runtime/Epoch.js"
import type { Reader } from "../runtime/Reads.js"
import type { Page } from "../stores/types.js"
import type { RowCache, Stored } from "./RowCache.js"

/** The first rows of an interval. If it has further ones, they lie behind `end`. */
export interface Slice {
  readonly rows: Page["rows"]
  readonly end: string | undefined
}

type Overlay = Iterable<readonly [key: string, value: Stored]>

/** Applies later writes to a slice. */
export const overlaid = (interval: Interval, slice: Slice, writes: Overlay): Slice => {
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

export class ActorRows {
  private readonly pending = new Map<string, Row>()
  /** Counts the steps with writes. A read that a step has left behind may end after later ones. */
  private version = 0
  private stalledMillis = 0

  constructor(
    private readonly actor: { readonly epoch: Epoch; readonly isOpen: boolean },
    private readonly cache: RowCache
  ) {}

  /** Returns undefined if only the store knows. */
  peek(key: string): Stored | undefined {
    const write = this.pending.get(key)
    return write === undefined ? this.cache.get(this.actor.epoch, key) : write.value ?? null
  }

  /** Lets reads see these writes. Call the result when they are durable. */
  add(writes: ReadonlyArray<Row>): () => void {
    this.version++
    for (const write of writes) this.pending.set(write.key, write)
    return () => {
      for (const write of writes) {
        if (this.pending.get(write.key) !== write) continue
        this.pending.delete(write.key)
        this.cache.set(this.actor.epoch, write.key, write.value ?? null)
      }
    }
  }

  /** Waits for a read of the store. The end of the epoch ends the wait, also of a handler that cannot be interrupted. */
  private wait<A>(begin: (reader: Reader, onValue: (value: A) => void) => void, isShort = false): Effect.Effect<A> {
    const { epoch } = this.actor
    const waitFor: typeof eagerly = isShort ? eagerly : Effect.async
    return waitFor<A>((resume) => {
      if (!epoch.isOpen) return resume(Effect.interrupt)
      const { reads, reads: { failures }, tasks } = epoch.env
      const beganAt = tasks.now()
      const reader = { isOpen: true, abort: epoch.abort }
      const close = (): void => {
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
        close()
        resume(Effect.succeed(value))
      })
      return Effect.sync(() => {
        close()
        this.stalledMillis = reads.failures > failures ? Infinity : tasks.now() - beganAt
      })
    })
  }

  /** Returns for how long the last interrupted read had waited, and forgets that. It is infinite if the store had failed. */
  takeStall(): number {
    const millis = this.stalledMillis
    this.stalledMillis = 0
    return millis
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
    }, keys.length === 1)
  }

  /** The bounds of the interval are keys of the store. */
  scan(interval: Interval): Effect.Effect<Slice> {
    return Effect.suspend(() => {
      const { actor: { epoch: { env: { store }, partition } }, version } = this
      // they may become durable after the store has read the page
      const writes = new Map<string, Stored>()
      for (const { key, value } of this.pending.values()) if (contains(interval, key)) writes.set(key, value ?? null)
      return Effect.map(this.insist(store.scan([{ table: "actors", partition, ...interval }])), ([page]) => {
        const { hasMore, rows } = page!
        for (const [key, value] of rows) if (!writes.has(key)) this.remember(version, key, value)
        return overlaid(interval, { rows, end: hasMore ? rows.at(-1)![0] : undefined }, writes)
      })
    })
  }
}
