/** Backups of whole nodes. `npm run swarm -- system` draws them with faults. */
import { expect } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Option, Schema, Stream } from "effect"
import {
  ClusterNode,
  DistributedLock,
  KeyValue,
  MutualExclusion,
  ReplicatedStateMachine,
  TransactionalStore,
  TwoPhaseCommit
} from "synod/cluster"
import { Decoder } from "synod/cluster/internal/backup/format"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { Nodes } from "synod/testing"
import { scaled } from "../scale.js"
import { books, counts, strand } from "../services/commit/books.js"
import { it } from "../simulated.js"
import { addMember, restore } from "../swarm/workloads/backups/application.js"
import { actors, add, count, on, soon, Total, total } from "./support.js"

const sim = () => ({ seeds: scaled(1), timeout: 170_000 })
const peers = ["a", "b", "c"]

const backup = (options?) => Effect.map(Stream.runCollect(ClusterNode.backupStream(options)), (pieces) => [...pieces])
const manifestOf = (pieces) => new Decoder().push(pieces[0])[0].manifest
const token = DistributedLock.withLock("one")((lease) => Effect.succeed(lease.token))
const term = Effect.flatMap(Total, (replica) => Effect.map(replica.status, (status) => status.term))

const started = (app, options = {}) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const nodes = yield* Effect.forEach(options.peers ?? ["a"], (name) => cluster.start(name, on(app, options)))
    return nodes
  })

const restored = (pieces, app, algorithm = "raft", disks = {}) =>
  Effect.gen(function*() {
    const settings = { algorithm, cluster: "second" }
    const blank = yield* (yield* Nodes.make({ disks })).start("z", Layer.empty)
    yield* blank.run(restore(pieces, settings))
    return yield* blank.restart({ layer: on(app, settings) })
  })

for (const [algorithm, keys] of [["raft", KeyValue.layer], ["multi-paxos", DiskKeyValue.layer]]) {
  const app = Layer.mergeAll(Total.layer, keys, DistributedLock.layer(), actors)

  it.sim(
    `a survivor on ${algorithm} gives all that its logs have, also after a crash`,
    sim(),
    Effect.gen(function*() {
      const [a, b, c] = yield* started(app, { algorithm, peers })
      yield* soon(a.run(Effect.all([total, KeyValue.put("colour", "blue"), add("ann", "first")])))
      yield* a.run(Effect.all([count(5), KeyValue.put("colour", "red")]))
      yield* Effect.sleep(100)
      yield* Effect.all([a.kill, b.kill, c.kill, a.restart()])
      expect((yield* Effect.flip(a.run(backup()))).message).toContain("--stale")
      const pieces = yield* a.run(backup({ stale: true }))
      expect(manifestOf(pieces)).toMatchObject({ isOneMoment: false, omitted: [] })
      const contents = soon(Effect.all([total, KeyValue.get("colour"), add("ann", "second")]))
      expect(yield* (yield* restored(pieces, app, algorithm)).run(contents)).toEqual([5, Option.some("red"), 2])
      // the backup has not changed the survivor
      yield* b.restart()
      expect(yield* a.run(contents)).toEqual([5, Option.some("red"), 2])
    })
  )

  it.sim(
    `after each restore on ${algorithm} no lock is held, and tokens and terms are higher`,
    sim(),
    Effect.gen(function*() {
      const [a] = yield* started(app, { algorithm, peers: ["a"] })
      const pieces = yield* soon(a.run(DistributedLock.withLock("one")(() => backup())))
      const revision = Effect.flatMap(KeyValue.KeyValue, ({ replica }) => replica.read((_, at) => at))
      const counters = Effect.all([
        Effect.timeout(token, 1_000),
        Effect.andThen(count(), term),
        Effect.andThen(KeyValue.put("k", ""), revision)
      ])
      yield* a.restart()
      let before = yield* soon(a.run(counters))
      for (const _ of [1, 2]) {
        yield* Effect.sleep("10 seconds")
        const node = yield* restored(pieces, app, algorithm)
        const after = yield* node.run(Effect.delay(counters, 1_000))
        after.forEach((value, i) => expect(value).toBeGreaterThan(before[i]))
        before = after
        yield* node.kill
      }
    })
  )
}

it.sim(
  "a pause fails no write, keeps their order, and ends although its node is killed",
  sim(),
  Effect.gen(function*() {
    const [a, b] = yield* started(Layer.merge(Total.layer, KeyValue.layer), { peers })
    yield* soon(b.run(Effect.all([total, KeyValue.put("k", "")])))
    // the capture of this source returns once, and then hangs during the pause
    let captures = 0
    const capture = () => ++captures === 1 ? Effect.succeed(undefined) : Effect.never
    const hanging = Effect.flatMap(
      ClusterNode.ClusterNode,
      ({ backups }) => backups.include({ name: "slow", decidesTransactions: false, capture })
    )
    yield* Effect.forkChild(Effect.ignore(a.run(Effect.scoped(Effect.andThen(hanging, backup())))))
    yield* Effect.repeat(Effect.sleep(10), { until: () => captures === 2 })
    yield* Effect.sleep(100)
    const writes = yield* Effect.forEach([1, 10, 100], (by) => Effect.delay(Effect.forkChild(b.run(count(by))), 10))
    expect(yield* Effect.delay(b.run(total), 500)).toBe(0)
    yield* a.kill
    expect(yield* Effect.forEach(writes, Fiber.join)).toEqual([1, 11, 111])
  })
)

for (const [moment, booked] of [["prepared", 0], ["committing", 1]]) {
  it.sim(
    `a transaction that is ${moment} is in a backup whole or not at all`,
    sim(),
    Effect.gen(function*() {
      const [a] = yield* started(books())
      yield* strand(moment, a)
      const node = yield* restored(yield* a.run(backup()), books())
      expect(yield* soon(node.run(counts))).toEqual([booked, booked])
    })
  )
}

class Stock extends Context.Service()("Stock") {}

const outside = {
  id: "billing",
  prepare: () => Effect.succeed("Prepared"),
  commit: () => Effect.void,
  abort: () => Effect.void,
  recover: Stream.empty
}
const withLocalStore = Layer.unwrap(
  Effect.map(
    TransactionalStore.make({ name: "stock" }),
    (store) =>
      Layer.mergeAll(Total.layer, Layer.succeed(Stock, store), TwoPhaseCommit.layer({ participants: [store, outside] }))
  )
)

it.sim(
  "a single node backs up the store on its own disk",
  sim(),
  Effect.gen(function*() {
    const supply = Effect.gen(function*() {
      const stock = yield* Stock
      const operations = Array.from({ length: 300 }, (_, i) => ({ _tag: "Add", key: `${i}`, amount: 1 }))
      yield* TwoPhaseCommit.run([TwoPhaseCommit.enlist(stock, operations), TwoPhaseCommit.enlist(outside, null)])
      return new Set((yield* stock.getAll(operations.map(({ key }) => key))).map(Option.getOrNull))
    })
    const [a] = yield* started(withLocalStore)
    const node = yield* restored(yield* a.run(Effect.andThen(supply, backup())), withLocalStore)
    expect(yield* node.run(supply)).toEqual(new Set(["2"]))
  })
)

it.sim(
  "a backup lacks the data of a service only if its caller names that, also if only another member has them",
  sim(),
  Effect.gen(function*() {
    const [a, b] = yield* started(Layer.merge(Total.layer, KeyValue.layer), { peers })
    yield* soon(a.run(Effect.all([count(), KeyValue.put("k", "")])))
    yield* a.restart({ layer: on(Total.layer, { peers }) })
    yield* b.restart({ layer: on(Layer.merge(withLocalStore, MutualExclusion.layerLamport()), { peers }) })
    const omit = ["key-value", `transactional store "stock"`]
    const refusalAt = (node, options?) => Effect.map(Effect.flip(node.run(backup(options))), ({ message }) => message)
    const omitted = manifestOf(yield* soon(a.run(backup({ omit })))).omitted.join()
    for (const name of omit) expect(yield* refusalAt(a)).toContain(`--omit '${name}'`)
    expect(yield* refusalAt(b, { omit: ["key-value"] })).toContain(`services: transactional store "stock". `)
    expect(manifestOf(yield* b.run(backup({ stale: true }))).omitted).toContain(omit[1])
    for (const name of ["key-value", `participant "billing"`, `store "stock"`, "mutual exclusion"]) {
      expect(omitted).toContain(name)
    }
  })
)

it.sim(
  "a later release restores the backup of an earlier one, and migrates it",
  sim(),
  Effect.gen(function*() {
    class Later extends ReplicatedStateMachine.Tag()("Total", {
      version: 2,
      migration: { from: Total, state: (sum) => ({ sum }) },
      command: Schema.Int,
      result: Schema.Int,
      state: Schema.Struct({ sum: Schema.Int }),
      initial: { sum: 0 },
      apply: ({ sum }, by) => [{ sum: sum + by }, sum + by]
    }) {}
    const next = Effect.flatMap(Later, (replica) => replica.propose(1))
    const [a] = yield* started(Total.layer)
    const second = yield* restored(yield* a.run(Effect.andThen(count(7), backup())), Later.layer)
    expect(yield* second.run(next)).toBe(8)
    const pieces = yield* second.run(backup())
    expect(manifestOf(pieces).services).toMatchObject([{ version: 2 }])
    expect(yield* (yield* restored(pieces, Later.layer)).run(next)).toBe(9)
  })
)

it.sim(
  "a backup is restored although the Schemas of its releases exceed a frame of the journal",
  sim(),
  Effect.gen(function*() {
    class Later extends ReplicatedStateMachine.Tag()("Total", {
      version: 2,
      migration: { from: Total, state: (sum) => ({ sum }) },
      command: Schema.Int,
      result: Schema.Int,
      state: Schema.Struct({ sum: Schema.Int, ["long name ".repeat(500)]: Schema.optional(Schema.Int) }),
      initial: { sum: 0 },
      apply: ({ sum }, by) => [{ sum: sum + by }, sum + by]
    }) {}
    const next = Effect.flatMap(Later, (replica) => replica.propose(1))
    const [a] = yield* started(Total.layer)
    yield* Effect.andThen(a.run(count(7)), a.restart({ layer: on(Later.layer) }))
    const pieces = yield* a.run(Effect.andThen(next, backup()))
    const node = yield* restored(pieces, Later.layer, "raft", { maxFrameBytes: 2_048 })
    expect(yield* node.run(next)).toBe(9)
  })
)

it.sim(
  "a large state streams in small pieces, and later writes do not change it",
  sim(),
  Effect.gen(function*() {
    const [a] = yield* started(KeyValue.layer, {
      replicas: { pagedImageBytes: 1_024, loadedStateBytes: 0, snapshotEvery: 8 }
    })
    const keys = Array.from({ length: 200 }, (_, i) => `${i}`)
    const fill = (letter) => Effect.forEach(keys, (key) => KeyValue.put(key, key + letter.repeat(10_000)))
    const pieces = []
    yield* a.run(fill("a"))
    yield* a.run(
      Stream.runForEach(ClusterNode.backupStream(), (piece) => pieces.push(piece) === 1 ? fill("b") : Effect.void)
    )
    expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(600_000)
    const values = yield* (yield* restored(pieces, KeyValue.layer)).run(
      Effect.forEach(keys, (key) => KeyValue.get(key))
    )
    expect(values.map((value) => Option.getOrNull(value).at(-1)).join("")).toBe("a".repeat(200))
  })
)

it.sim(
  "the terms of Multi-Paxos grow through changes of the members and restores",
  sim(),
  Effect.gen(function*() {
    const [a] = yield* started(Total.layer)
    let [pieces, before] = [yield* a.run(Effect.andThen(count(), backup())), 0]
    for (const round of [2, 3]) {
      const [cluster, settings] = [yield* Nodes.make(), { algorithm: "multi-paxos", cluster: `round ${round}` }]
      const layer = on(Total.layer, { ...settings, peers: ["x", "y"], join: true })
      const x = yield* cluster.start("x", Layer.empty)
      yield* Effect.andThen(x.run(restore(pieces, settings)), x.restart({ layer }))
      expect(yield* x.run(Effect.andThen(total, term))).toBeGreaterThan(before)
      const y = yield* cluster.start("y", layer)
      yield* Effect.all([soon(x.run(addMember("y"))), Effect.sleep(5_000), x.restart(), soon(y.run(total))])
      expect(yield* y.run(count())).toBe(round)
      ;[pieces, before] = yield* y.run(Effect.all([backup(), term]))
    }
  })
)

it.sim(
  "a lease that is renewed in time outlasts a longer pause",
  sim(),
  Effect.gen(function*() {
    const nodes = yield* started(KeyValue.layer, { peers, lostAfter: "10 seconds" })
    const keepKey = (key) =>
      Effect.gen(function*() {
        const store = yield* KeyValue.KeyValue
        const { lease } = yield* store.leases.grant("5 seconds")
        yield* store.transact({ success: [{ _tag: "Put", key, value: "", lease }] })
        yield* Effect.forever(Effect.delay(store.leases.keepAlive(lease), 1_000))
      })
    yield* soon(nodes[0].run(KeyValue.put("k", "")))
    for (const node of nodes) yield* Effect.forkChild(Effect.ignore(node.run(keepKey(node.name))))
    const { leader } = yield* nodes[0].run(Effect.flatMap(KeyValue.KeyValue, ({ replica }) => replica.status))
    const slow = { name: "slow", decidesTransactions: false, capture: () => Effect.as(Effect.sleep(7_000), undefined) }
    const included = Effect.flatMap(ClusterNode.ClusterNode, ({ backups }) => backups.include(slow))
    yield* nodes[peers.indexOf(leader)].run(Effect.scoped(Effect.andThen(included, backup())))
    for (const key of peers) expect(yield* Effect.delay(nodes[0].run(KeyValue.get(key)), 500)).toEqual(Option.some(""))
  })
)

it.sim(
  "a state on disk restarts and is backed up beside states in pages",
  sim(),
  Effect.gen(function*() {
    const [a] = yield* started(DiskKeyValue.layer, { replicas: { pagedImageBytes: 16, snapshotEvery: 2 } })
    yield* a.run(Effect.forEach([..."abcdefgh"], (value) => Effect.delay(KeyValue.put("k", value), 100)))
    yield* a.restart()
    const node = yield* restored(yield* a.run(backup()), DiskKeyValue.layer)
    expect(yield* node.run(KeyValue.get("k"))).toEqual(Option.some("h"))
  })
)

it.sim(
  "a backup names a member that is down, because only that one may have a store",
  { seeds: 1, reduceFor: 0 },
  Effect.gen(function*() {
    const [a, b] = yield* started(Total.layer, { peers })
    yield* soon(a.run(count()))
    yield* b.restart({ layer: on(Layer.merge(Total.layer, withLocalStore), { peers }) })
    yield* Effect.sleep("10 seconds")
    const outcome = a.run(Effect.match(backup({ omit: ["key-value"] }), {
      onFailure: ({ message }) => message,
      onSuccess: (pieces) => `complete, and omits [${manifestOf(pieces).omitted}]`
    }))
    expect(yield* outcome).toContain(`store "stock"`)
    yield* Effect.andThen(b.kill, Effect.sleep("10 seconds"))
    expect(yield* outcome).toMatch(/^complete, .*only the member b runs, which gave no answer]$/)
  })
)
