/** Reads of the store that do not fail: they are repeated until they succeed, or until nobody needs them. */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type { Table } from "../../../protocols/durable-actors/Rows.js"
import * as Durations from "../../../time/Durations.js"
import { textOf } from "../errors.js"
import type { ActorStoreError, ActorStoreService, Page, Range, RowKey } from "../stores/types.js"
import type { Tasks } from "./Tasks.js"

const retryMillis = 200
const keysPerCall = 256

export interface Reader {
  /** False when it needs no further result. */
  readonly isOpen: boolean
  /** Called after a defect in the use of a result. */
  readonly abort?: () => void
}

interface Read {
  readonly key: RowKey
  readonly reader: Reader
  readonly onValue: (value: Uint8Array | undefined) => void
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

export class Reads {
  private waiting: Array<Read> = []

  constructor(private readonly store: ActorStoreService, private readonly tasks: Tasks) {}

  report(cause: Cause.Cause<unknown>): void {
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
  get(reader: Reader, key: RowKey, onValue: Read["onValue"]): void {
    if (this.waiting.push({ key, reader, onValue }) === 1) this.tasks.soon(() => this.flush())
  }

  private flush(): void {
    const { waiting } = this
    this.waiting = []
    for (let i = 0; i < waiting.length; i += keysPerCall) {
      const reads = waiting.slice(i, i + keysPerCall)
      const any: Reader = {
        get isOpen() {
          return reads.some(({ reader }) => reader.isOpen)
        }
      }
      this.insist(any, this.store.get(reads.map(({ key }) => key)), (values) => {
        reads.forEach(({ onValue, reader }, j) => reader.isOpen && this.tasks.guard(() => onValue(values[j]), reader))
      })
    }
  }
}
