// Snapshots in pages, a log in PostgreSQL, a crashed state in LMDB, and the last fencing token of locks.
import { Effect, Layer, Schema } from "effect"
import { deepStrictEqual, ok } from "node:assert"
import { it } from "node:test"
import {
  Codec,
  DiskMap,
  DiskState,
  DistributedLock,
  KeyValue,
  LogConsensus,
  Pbft,
  PersistentMap,
  Raft,
  ReplicatedStateMachine
} from "synod"
import * as PostgresLog from "synod/services/PostgresLog"
import { dataOf, needsPostgres, onDisk, plain, readJson, small, within, withPostgres } from "./support.mjs"

const { path, recorded } = dataOf("5916967")

const Item = Schema.Struct({ count: Schema.Int, text: Schema.String })
class Shelf extends ReplicatedStateMachine.Tag()("shelf", {
  command: Schema.Array(Schema.Tuple([Schema.String, Item])),
  result: Schema.Int,
  state: Codec.persistentMap(Codec.fromSchema(Item)),
  initial: PersistentMap.empty(),
  apply: (shelf, items) => [items.reduce((all, [key, item]) => all.set(key, item), shelf), items.length]
}) {}
const stores = Layer.merge(KeyValue.KeyValue.layer, Shelf.layer)

/** The fields that an entry had in this release. Later ones may add more. */
const fieldsOf = (entry) =>
  Object.fromEntries(
    Object.entries(entry).filter(([field]) =>
      ["createRevision", "modRevision", "value", "version", "lease", "contentType", "encoding"].includes(field)
    )
  )
const contents = Effect.gen(function*() {
  const { entries, more, revision } = yield* (yield* KeyValue.KeyValue).list("")
  const shelf = yield* (yield* Shelf).read((all) => Object.fromEntries(all))
  return plain({
    entries: Object.fromEntries(entries.map((entry) => [entry.key, fieldsOf(entry)])),
    more,
    revision,
    shelf
  })
})

const checkStores = async (layer, expected) => {
  const item = { count: 1, text: "" }
  const change = Effect.flatMap(Shelf, (shelf) => shelf.propose([["new", item]]))
  deepStrictEqual(await within(layer, Effect.tap(contents, change)), expected)
  deepStrictEqual(await within(layer, contents), { ...expected, shelf: { ...expected.shelf, new: item } })
}

const paged = { ...small, pagedImageBytes: 2_048 }

it("pages-raft", ({ name }) => checkStores(onDisk(stores, Raft.layer(paged), path(name)), recorded[name]))

it("pages-pbft", ({ name }) => {
  const { privateKey, publicKey } = readJson(path("pbft-keys.json")) // made for these data, and used nowhere else
  const authentication = { _tag: "Ed25519", privateKey, publicKeys: { a: publicKey } }
  return checkStores(onDisk(stores, Pbft.layer({ ...paged, authentication }), path(name)), recorded[name])
})

it("postgres", needsPostgres, ({ name }) =>
  withPostgres(path("postgres.sql"), (url) => {
    const consensus = LogConsensus.layer({
      node: "a",
      cluster: "shop",
      application: "stock",
      snapshotEvery: 16,
      timeout: 30_000
    })
    const layer = stores.pipe(Layer.provide(consensus), Layer.provide(PostgresLog.layerConnect({ url })))
    return checkStores(layer, recorded[name])
  }))

class Notes extends DiskState.Tag()("notes", {
  engine: DiskMap.engine,
  command: Schema.Struct({ key: Schema.String, text: Schema.NullOr(Schema.String) }),
  result: Schema.Int,
  apply: (notes, { key, text }) => {
    if (text === null) notes.delete(key)
    else notes.set(key, text)
    const count = Number(notes.table("counts").get("commands") ?? 0) + 1 // tells if a command is lost or repeated
    notes.table("counts").set("commands", String(count))
    return count
  }
}) {}

it("disk-state", async ({ name }) => {
  const using = (act) => within(onDisk(Notes.layer, Raft.layer(small), path(name)), Effect.flatMap(Notes, act))
  const all = (notes) =>
    notes.read((map) => ({
      entries: [...map.entries()],
      size: map.size,
      commands: Number(map.table("counts").get("commands"))
    }))
  const readAndWrite = (notes) => Effect.tap(all(notes), notes.propose({ key: "absent", text: null }))
  const expected = recorded[name]
  deepStrictEqual(await using(readAndWrite), expected)
  deepStrictEqual(await using(all), { ...expected, commands: expected.commands + 1 })
})

it("locks", async ({ name }) => {
  const take = (lock) =>
    Effect.flatMap(
      DistributedLock.DistributedLock,
      (locks) => locks.withLock(lock)(({ token }) => Effect.succeed(token))
    )
  const layer = onDisk(DistributedLock.DistributedLock.layer(), Raft.layer(small), path(name))
  let last = recorded[name].lastToken
  for (const locks of [["lock 0", "other"], ["lock 1"]]) {
    for (const token of await within(layer, Effect.forEach(locks, take))) {
      ok(BigInt(token) > BigInt(last), `the token ${token} after ${last}`)
      last = token
    }
  }
})
