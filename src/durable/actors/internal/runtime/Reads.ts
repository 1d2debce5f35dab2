/** Reads of the store that do not fail: they are repeated until they succeed, or until nobody needs them. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { Ring } from "../../../../actor/internal/Ring.js"
import { ownedTables, sharedTables, type Table } from "../../../../protocols/durable-actors/Rows.js"
import * as Durations from "../../../../time/Durations.js"
import { textOf } from "../errors.js"
import type { ActorStoreError, ActorStoreService, Page, Range, RowKey } from "../stores/types.js"
import type { Tasks } from "./Tasks.js"

const retryMillis = 200
const keysPerCall = 256
/** Maximum number of calls in flight. After a failure it is one. */
const maxCalls = 16

/** No row has this key. */
const probeKey = "~probe"

/** Maximum number of the keys of failed reads that a probe tries one by one. */
const maxSuspects = 8

export interface Reader {
  /** False when it needs no further result. */
  readonly isOpen: boolean
  /** Called after a defect in the use of a result. */
  readonly abort?: () => void
}

/** When a read is no longer needed, and what happens instead. */
export interface Expiry {
  readonly at: number
  readonly onExpired: () => void
}

interface Read {
  readonly key: RowKey
  readonly reader: Reader
  readonly onValue: (value: Uint8Array | undefined) => void
  readonly expiry?: Expiry | undefined
}

/** Reads all rows of a table in one partition. */
export const allRows = (
  store: ActorStoreService,
  table: Table,
  partition: number,
  range: Partial<Pick<Range, "after" | "before">> = {}
): Effect.Effect<Page["rows"], ActorStoreError> =>
  Effect.gen(function*() {
    const rows: Array<Page["rows"][number]> = []
    for (let after = range.after ?? "";; after = rows.at(-1)![0]) {
      const [page] = yield* store.scan([{ table, partition, after, before: range.before, limit: 1_000 }])
      for (const row of page!.rows) rows.push(row)
      if (!page!.hasMore || page!.rows.length === 0) return rows
    }
  })

/** Returns how many rows like these the next call should read, so that they take about 4 MiB. */
export const nextCount = (rows: ReadonlyArray<Uint8Array | null | undefined>): number =>
  Math.min(keysPerCall, Math.ceil(2 ** 22 / Math.max(1, ...rows.map((row) => row?.length ?? 0))))

export class Reads {
  private readonly waiting = new Ring<Read>()
  /** The number of failed calls of the store so far. */
  failures = 0
  lastFailure = { at: -Infinity, text: "" }
  /** Whether the last probe has failed. */
  isUnable = false
  private isProbing = false
  private probedFailures = 0
  /** Keys whose reads have failed since the last read that has returned a row. */
  private readonly suspects = new Map<string, RowKey>()
  private calls = 0
  private isFailing = false
  private isScheduled = false

  constructor(private readonly store: ActorStoreService, private readonly tasks: Tasks) {}

  /**
   * Finds out whether this node can read each table, if a call has failed since the last probe, or if `isWanted`.
   *
   * A read can also keep failing because of its rows, as when one is damaged or too large. It would then fail at any
   * host. So a probe asks each table for no row. Some faults spare such reads, so it also reads one row of `members`,
   * which each heartbeat shows to be sound, and the suspects.
   */
  probe(isWanted: boolean): void {
    if (this.isProbing || !(isWanted || this.failures > this.probedFailures)) return
    const { store, tasks } = this
    const tables = [...ownedTables, ...sharedTables]
    const keys = tables.map((table) => ({ table, partition: 0, key: probeKey }))
    const ranges = tables.map((table) => ({ table, partition: 0, after: probeKey, before: probeKey, limit: 1 }))
    this.isProbing = true
    this.probedFailures = this.failures
    const probe = Effect.gen({ self: this }, function*() {
      const members = { table: "members", partition: 0 } as const
      const [page] = yield* store.scan([{ ...members, after: "", before: undefined, limit: 1 }, ...ranges])
      yield* store.get([...keys, ...page!.rows.map(([key]) => ({ ...members, key }))])
      yield* this.readSuspects()
    })
    tasks.run(probe, (exit) => {
      this.isProbing = false
      this.isUnable = exit._tag === "Failure"
      if (exit._tag === "Failure") this.report(exit.cause) // so another probe follows
    })
  }

  /** One damaged row fails a whole call, so each key gets its own. Fails if several of them fail, and none returns a row. */
  private readSuspects(): Effect.Effect<void, ActorStoreError> {
    const { store, suspects } = this
    if (this.calls + this.waiting.length === 0) suspects.clear()
    if (suspects.size < 2) return Effect.void
    const errors: Array<ActorStoreError> = []
    const finds = (key: RowKey) =>
      Effect.match(store.get([key]), {
        onSuccess: ([row]) => row !== undefined,
        onFailure: (error) => void errors.push(error)
      })
    return Effect.flatMap(
      Effect.forEach([...suspects.values()], finds, { concurrency: maxSuspects }),
      (found) =>
        errors.length > 1 && !found.includes(true) ? Effect.fail(errors[0]!) : Effect.sync(() => suspects.clear())
    )
  }

  /** The store, with calls that are repeated until they succeed. A long listing then loses no progress. */
  get patient(): ActorStoreService {
    const { store } = this
    const insist = <A>(call: () => Effect.Effect<A, ActorStoreError>): Effect.Effect<A> =>
      Effect.catch(Effect.suspend(call), (error) => {
        this.report(Cause.fail(error))
        return Effect.andThen(Durations.sleep(retryMillis), insist(call))
      })
    return {
      ...store,
      coordinate: (writes, claims) => insist(() => store.coordinate(writes, claims)),
      get: (keys) => insist(() => store.get(keys)),
      scan: (ranges) => insist(() => store.scan(ranges))
    }
  }

  report(cause: Cause.Cause<unknown>): void {
    this.failures++
    this.lastFailure = { at: this.tasks.now(), text: textOf(cause) }
    this.tasks.warn("store", `${textOf(cause)}. The node tries again`)
  }

  /** Runs an effect until it succeeds. */
  insist<A>(reader: Reader, effect: Effect.Effect<A, unknown>, onValue: (value: A) => void): void {
    this.tasks.run(effect, (exit) => {
      if (!reader.isOpen) return
      if (exit._tag === "Success") return this.tasks.guard(() => onValue(exit.value), reader)
      this.report(exit.cause)
      this.tasks.run(Durations.sleep(retryMillis), () => reader.isOpen && this.insist(reader, effect, onValue))
    })
  }

  /** Reads a row, together with the others of this turn of the event loop. */
  get(read: Read): void {
    this.waiting.push(read)
    if (this.isScheduled) return
    this.isScheduled = true
    this.tasks.soon(() => {
      this.isScheduled = false
      this.flush()
    })
  }

  /** Like `get` for the reads of one call. A step waits for them, so they leave at once unless others are under way. */
  getAtOnce(reads: ReadonlyArray<Read>): void {
    if (this.calls === 0) this.call(reads)
    else for (const read of reads) this.get(read)
  }

  private isWanted({ expiry, reader }: Read): boolean {
    if (!reader.isOpen) return false
    if (expiry === undefined || expiry.at > this.tasks.now()) return true
    this.tasks.guard(expiry.onExpired, reader)
    return false
  }

  private flush(): void {
    const { waiting } = this
    while (waiting.length > 0 && this.calls < (this.isFailing ? 1 : maxCalls)) {
      const reads: Array<Read> = []
      while (waiting.length > 0 && reads.length < keysPerCall) {
        const read = waiting.shift()!
        if (this.isWanted(read)) reads.push(read)
      }
      if (reads.length > 0) this.call(reads)
    }
  }

  /** Reads that have failed go behind the others, so a row that never arrives holds back no other. */
  private call(reads: ReadonlyArray<Read>): void {
    const { store, suspects, tasks, waiting } = this
    const next = (): void => {
      this.calls--
      if (waiting.length > 0) tasks.soon(() => this.flush())
    }
    this.calls++
    tasks.run(store.get(reads.map(({ key }) => key)), (exit) => {
      this.isFailing = exit._tag === "Failure"
      if (exit._tag === "Success") {
        if (suspects.size > 0 && exit.value.some((row) => row !== undefined)) suspects.clear()
        next()
        return reads.forEach(({ onValue, reader }, i) =>
          reader.isOpen && tasks.guard(() => onValue(exit.value[i]), reader)
        )
      }
      this.report(exit.cause)
      for (const { key } of reads) if (suspects.size < maxSuspects) suspects.set(`${key.table}/${key.key}`, key)
      tasks.run(Durations.sleep(retryMillis), () => {
        for (const read of reads) waiting.push(read)
        waiting.retain((read) => this.isWanted(read))
        next()
      })
    })
  }
}
