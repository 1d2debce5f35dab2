/**
 * Deletes the rows of the generations that no actor of a partition uses any longer. The step that ends a generation writes a
 * marker, and the commit that deletes its last row removes it. So the next owner continues the work.
 */
import * as Effect from "effect/Effect"
import type * as Semaphore from "effect/Semaphore"
import * as Microtask from "../../../../fibers/Microtask.js"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import { type Epoch, removal, type Row } from "../partition/Epoch.js"
import { type CollectionHead, garbageRow, reminderNameRow } from "../rows/records.js"
import { generationPrefix, reminderNames } from "../rows/rowKeys.js"
import { beyondAll } from "../rows/sortKeys.js"
import { addCount } from "../runtime/counts.js"
import { readable } from "../stores/listings.js"
import type { ActorStoreError } from "../stores/types.js"

const prefix = "~garbage/"

export const markerOf = ({ generation, name }: CollectionHead): Row => ({
  table: "counters",
  key: prefix + generation,
  value: garbageRow.encode(name)
})

/** Returns the generations that have a marker after these writes. */
export const markedBy = (rows: ReadonlyArray<Row>): ReadonlyArray<Pick<CollectionHead, "generation" | "name">> => {
  const markers = rows.filter(({ key, table }) => table === "counters" && key.startsWith(prefix))
  return [...new Map(markers.map(({ key, value }) => [key, value]))].flatMap(([key, value]) =>
    value === undefined ? [] : [{ generation: key.slice(prefix.length), name: garbageRow.decode(value) }]
  )
}

const rowsPerCommit = 1_024
const generationsPerCommit = 128
/** A step that would add a generation waits while its actor, or its partition, has this many. */
const maxOfActor = 256
const maxOfPartition = 8_192

export class Collector {
  /** The generations with a durable marker: the actor, the collection, and the last key that was deleted. */
  private readonly generations = new Map<string, { readonly actor: string; readonly name: string; after: string }>()
  private readonly counts = new Map<string, number>()
  private readonly progress = new Microtask.Latch(false)
  private isRunning = false

  /** The partitions of a node take `turns`. */
  constructor(private readonly epoch: Epoch, private readonly turns: Semaphore.Semaphore) {
    for (const [key, value] of epoch.inheritance.notes) {
      if (key.startsWith(prefix)) {
        this.add("", { generation: key.slice(prefix.length), name: garbageRow.decode(value) })()
      }
    }
  }

  /** Returns the wait of a step that ends a generation, if it has one. */
  backlog(actor: string): Effect.Effect<void> | undefined {
    const hasRoom = this.generations.size < maxOfPartition && (this.counts.get(actor) ?? 0) < maxOfActor
    return hasRoom ? undefined : this.progress.await
  }

  /** Call the result when the marker is durable. */
  add(actor: string, { generation, name }: Pick<CollectionHead, "generation" | "name">): () => void {
    addCount(this.counts, actor, 1)
    return () => {
      this.generations.set(generation, { actor, name, after: generationPrefix(generation) })
      if (!this.isRunning) this.next()
    }
  }

  private next(): void {
    const { epoch, generations, turns } = this
    this.isRunning = generations.size > 0 && epoch.status === "serving"
    if (this.isRunning) {
      epoch.env.tasks.soon(() => epoch.env.reads.insist(epoch, turns.withPermits(1)(this.page), () => this.next()))
    }
  }

  private readonly page: Effect.Effect<void, ActorStoreError> = Effect.gen({ self: this }, function*() {
    const { epoch, epoch: { env: { settings, store }, partition }, generations } = this
    const first = [...generations].slice(0, generationsPerCommit)
    const limit = Math.ceil(rowsPerCommit / first.length)
    const pages = yield* store.scan(first.map(([generation, { after }]) => (
      { table: "actors", partition, after, before: generationPrefix(generation) + beyondAll, limit }
    )))
    const writes: Array<Row> = []
    let room = settings.maxStepBytes / 4
    const remove = (table: Row["table"], key: string): void => {
      room -= overheadBytes + key.length
      writes.push(removal(table, key))
    }
    for (const [i, [generation, position]] of first.entries()) {
      const { hasMore, rows } = pages[i]!
      for (const [key, value] of rows) {
        if (room < 0) break
        remove("actors", position.after = key)
        const reminders = position.name === reminderNames ? readable(() => reminderNameRow.decode(value)) : []
        for (const reminder of reminders) remove("reminders", reminder)
      }
      if (room < 0) break
      generations.delete(generation)
      if (hasMore) generations.set(generation, position)
      else {
        remove("counters", prefix + generation)
        addCount(this.counts, position.actor, -1)
      }
    }
    yield* epoch.commit({ writes })
    yield* this.progress.release
  })
}
