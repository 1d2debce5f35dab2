/** Stores with generated rows, and their archives. */
import { Effect, Stream } from "effect"
import * as Prng from "synod/core/Prng"
import * as ActorArchive from "synod/durable/ActorArchive"
import { pauseKey } from "synod/durable/actors/internal/rows/rowKeys"
import { persistently, viewOf } from "synod/durable/actors/internal/stores/archive/access"
import { identityIn } from "synod/durable/actors/internal/stores/lineage"
import { ActorStore } from "synod/durable/ActorStore"
import { ownedTables } from "synod/protocols/durable-actors/Rows"
import { batch, claim, put, scanAll, whole } from "./conformance.js"

export type Store = ActorStore["Service"]

/** Gives each partition an epoch and at most this many rows. */
export const fill = (store: Store, seed: number, rows: number) =>
  Effect.gen(function*() {
    const random = Prng.make(seed)
    for (let partition = 0; partition < store.partitions; partition++) {
      const epoch = 1 + random.below(9)
      for (let i = 0; i < epoch; i++) yield* store.coordinate([], [claim(partition, i)])
      const writes = Array.from({ length: partition === 0 ? rows : random.below(Math.min(rows, 40)) }, (_, i) => {
        const table = i % 2 === 0 ? "actors" : ownedTables[random.below(ownedTables.length)]!
        return put(table, `${["", "#", "~"][i % 3]}${seed} "${i}`, i % 5 === 0 ? "\0" : "é".repeat(random.below(30)))
      })
      yield* store.commit([batch(partition, epoch, 1, ...writes)])
    }
    yield* store.coordinate([put("schemas", `Account ${seed}`, "Int")], [])
  })

/** All rows but the members, as text. */
export const contentOf = (store: Store) =>
  Effect.gen(function*() {
    const ranges = ownedTables.flatMap((table) => Array.from({ length: store.partitions }, (_, i) => whole(table, i)))
    const all: Array<string> = []
    for (const range of [...ranges, whole("schemas", 0)]) {
      for (const [key, value] of yield* scanAll(store, range)) {
        all.push(`${range.table} ${range.partition} ${key} ${Buffer.from(value).toString("hex")}`)
      }
    }
    return all
  })

export const exportOf = (store: Store) => Stream.provideService(ActorArchive.exportStream, ActorStore, store)

export const exported = (store: Store) =>
  Effect.map(Stream.runCollect(exportOf(store)), (pieces): Uint8Array => Buffer.concat(pieces))

/** Lifts the pause of an import, as `resume-store` does, while no host runs. It changes no owner and no epoch. */
export const unpause = (store: Store) =>
  Effect.gen(function*() {
    const view = yield* viewOf(store)
    const writes = [{ table: "counters", key: pauseKey, value: undefined }] as const
    const batches = view.partitions.map(({ epoch }, partition) => ({ partition, epoch, sequence: 1, writes }))
    yield* persistently(store.commit(batches, identityIn(view)))
  })

/** Imports an archive, and resumes the store. It then has exactly the rows of the archive. */
export const imported = (store: Store, ...pieces: ReadonlyArray<Uint8Array>) =>
  Effect.andThen(
    Effect.provideService(ActorArchive.importStream(Stream.fromIterable(pieces)), ActorStore, store),
    unpause(store)
  )
