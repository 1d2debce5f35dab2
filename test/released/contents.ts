/**
 * What the data folders of a released version hold. `scripts/release-fixture.mjs` runs `write` with the source of that
 * version; the tests run `read` with the source of this one. So this file uses only what every released version has.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Network from "synod/network/Network"
import * as DistributedLock from "synod/services/DistributedLock"
import * as KeyValue from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"

class Stock extends ReplicatedStateMachine.Tag()("stock", {
  command: Schema.Union([
    Schema.TaggedStruct("Receive", { item: Schema.String, count: Schema.Int, note: Schema.optional(Schema.String) }),
    Schema.TaggedStruct("Ship", { item: Schema.String, count: Schema.Int })
  ]),
  result: Schema.Int,
  state: Schema.Record(Schema.String, Schema.Int),
  initial: {},
  apply: (state, { _tag, count, item }) => {
    const left = (state[item] ?? 0) + (_tag === "Receive" ? count : -count)
    return [{ ...state, [item]: left }, left] as const
  }
}) {}

/** Small enough for snapshots, checkpoints and several segments. */
const alone = { node: "a", nodes: ["a"], snapshotEvery: 16, checkpointBytes: 1_500 }

const keysOf = (folder: string): ReturnType<typeof Pbft.generateKeys> => {
  const file = join(folder, "keys.json")
  if (!existsSync(file)) writeFileSync(file, JSON.stringify(Pbft.generateKeys()))
  return JSON.parse(readFileSync(file, "utf8")) as ReturnType<typeof Pbft.generateKeys> // written above
}

const algorithms = {
  raft: () => Raft.layer(alone),
  "multi-paxos": () => MultiPaxos.layer(alone),
  pbft: (folder: string) => {
    const { privateKey, publicKey } = keysOf(folder)
    return Pbft.layer({ ...alone, authentication: { _tag: "Ed25519", privateKey, publicKeys: { a: publicKey } } })
  }
}
const names = ["raft", "multi-paxos", "pbft"] as const

const disk = (folder: string, name: string) =>
  Layer.merge(
    Storage.layerFile({ directory: join(folder, name), segmentBytes: 8_192 }),
    Network.layerMemory()
  )

const keys = Array.from({ length: 40 }, (_, i) => `key ${i} \u00e9\u{1F600}`)
const accounts = Array.from({ length: 8 }, (_, i) => `account ${i}`)

const machines = (folder: string, name: typeof names[number]) =>
  Effect.map(
    Layer.build(
      Layer.merge(KeyValue.KeyValue.layer, Stock.layer).pipe(
        Layer.provide(algorithms[name](folder)),
        Layer.provide(disk(folder, name))
      )
    ),
    (context) => ({ store: Context.get(context, KeyValue.KeyValue), stock: Context.get(context, Stock) })
  )

/** The fencing token of a lock that is taken. */
export const takeLock = (folder: string) =>
  Effect.gen(function*() {
    const context = yield* Layer.build(
      DistributedLock.DistributedLock.layer().pipe(
        Layer.provide(Raft.layer(alone)),
        Layer.provide(disk(folder, "locks"))
      )
    )
    const locks = Context.get(context, DistributedLock.DistributedLock)
    return yield* locks.withLock("x")(({ token }) => Effect.succeed(Number(token)))
  }).pipe(Effect.scoped)

const bank = (folder: string) =>
  Effect.gen(function*() {
    const ground = yield* Layer.build(disk(folder, "transactions"))
    const store = yield* Effect.provide(TransactionalStore.make({ node: "a", name: "accounts" }), ground)
    const layer = TwoPhaseCommit.layer({ node: "a", nodes: ["a"], participants: [store] })
    const commit = yield* Effect.provide(Layer.build(layer), ground)
    return { store, commit: Context.get(commit, TwoPhaseCommit.TwoPhaseCommit) }
  })

/** Writes the folders. */
export const write = (folder: string) =>
  Effect.gen(function*() {
    mkdirSync(folder, { recursive: true })
    for (const name of names) {
      yield* Effect.scoped(Effect.gen(function*() {
        const { stock, store } = yield* machines(folder, name)
        for (const [i, key] of keys.entries()) yield* store.put(key, `value ${i} `.repeat(1 + (i % 3)))
        yield* store.delete(keys[0]!)
        for (let i = 1; i <= 12; i++) {
          const item = `item ${i % 3}`
          yield* stock.propose({ _tag: "Receive", item, count: i, ...(i % 2 === 1 && { note: `note ${i}` }) })
          if (i % 4 === 0) yield* stock.propose({ _tag: "Ship", item, count: 1 })
        }
      }))
    }
    writeFileSync(join(folder, "token"), String(yield* takeLock(folder)))
    yield* Effect.scoped(Effect.gen(function*() {
      const { commit, store } = yield* bank(folder)
      for (const [i, key] of accounts.entries()) {
        yield* commit.run([TwoPhaseCommit.enlist(store, [{ _tag: "Put", key, value: String(i) }])])
      }
    }))
  })

/** The contents of the folders. */
export const expected = {
  values: keys.map((_, i) => i === 0 ? null : `value ${i} `.repeat(1 + (i % 3))),
  stock: { "item 0": 3 + 6 + 9 + 12 - 1, "item 1": 1 + 4 + 7 + 10 - 1, "item 2": 2 + 5 + 8 + 11 - 1 },
  later: null,
  balances: accounts.map((_, i) => String(i))
}

/** Reads everything, and then writes a value, which the next `read` returns as `later`. */
export const read = (folder: string, name: typeof names[number], later: string) =>
  Effect.scoped(Effect.gen(function*() {
    const { stock, store } = yield* machines(folder, name)
    const valueOf = (key: string) => Effect.map(store.get(key), Option.getOrNull)
    const found = {
      values: yield* Effect.forEach(keys, valueOf),
      stock: yield* stock.read((state) => state),
      later: yield* valueOf("later")
    }
    yield* store.put("later", later)
    return found
  }))

/** The fencing token that was given last. */
export const readToken = (folder: string): number => Number(readFileSync(join(folder, "token"), "utf8"))

export const readBalances = (folder: string) =>
  Effect.scoped(Effect.gen(function*() {
    const { store } = yield* bank(folder)
    return Array.from(yield* store.getAll(accounts), Option.getOrNull)
  }))
