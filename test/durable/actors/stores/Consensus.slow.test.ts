import { Effect, Layer } from "effect"
import { describe, expect, it } from "vitest"
import * as ActorStore from "../../../../src/durable/actors/ActorStore.js"
import * as DiskActorStore from "../../../../src/durable/actors/DiskActorStore.js"
import * as Nodes from "../../../../src/lab/testing/Nodes.js"
import * as LogConsensus from "../../../../src/services/consensus/LogConsensus.js"
import * as MemoryLog from "../../../../src/services/consensus/MemoryLog.js"
import * as MultiPaxos from "../../../../src/services/consensus/MultiPaxos.js"
import * as Pbft from "../../../../src/services/consensus/Pbft.js"
import * as Raft from "../../../../src/services/consensus/Raft.js"
import { Consensus, type Replica } from "../../../../src/services/consensus/ReplicatedStateMachine.js"
import { SharedLog } from "../../../../src/services/consensus/SharedLog.js"
import { isSoak } from "../../../scale.js"
import { batch, claim, conformance, fullness, put, read, scanAll, whole } from "./conformance.js"
import { at, simulated } from "./support.js"

const nodes = ["a", "b", "c"]

/** Short tests cross these thresholds. */
const small = { nodes, maxCommandBytes: 65_536, snapshotEvery: 16, pagedImageBytes: 2_048 }

const raft = (node: string) => Raft.layer({ ...small, node })

const keys = Pbft.generateKeys()
const publicKeys = { a: keys.publicKey }

type Algorithm = (node: string) => Layer.Layer<Consensus, unknown, never>

const start = (layerOf: (node: string) => Layer.Layer<ActorStore.ActorStore, unknown, never>, names = nodes) =>
  Effect.flatMap(Nodes.make(), (cluster) => Effect.forEach(names, (node) => cluster.start(node, layerOf(node))))

const subjects: Record<string, readonly [typeof ActorStore.layerConsensusWith, () => Algorithm, Array<string>]> = {
  "Raft": [ActorStore.layerConsensusWith, () => raft, nodes],
  "Raft, on disk": [DiskActorStore.layerWith, () => raft, nodes],
  "Multi-Paxos": [ActorStore.layerConsensusWith, () => (node) => MultiPaxos.layer({ ...small, node }), nodes],
  "PBFT": [ActorStore.layerConsensusWith, () => (node) => {
    const authentication = { _tag: "Ed25519", privateKey: keys.privateKey, publicKeys } as const
    return Pbft.layer({ ...small, node, nodes: ["a"], authentication })
  }, ["a"]],
  "a shared log": [ActorStore.layerConsensusWith, () => {
    const log = MemoryLog.make()
    return (node) =>
      LogConsensus.layer({ node, cluster: "test", maxCommandBytes: 65_536, snapshotEvery: 16 })
        .pipe(Layer.provide(Layer.sync(SharedLog, () => log.connect(node))))
  }, ["a", "b"]]
}

const inGate = ["Raft, on disk", "a shared log"]
const stores = Object.entries(subjects).filter(([name]) => isSoak || inGate.includes(name))

describe.each(stores)("the store on %s", (name, [layerWith, makeAlgorithm, names]) => {
  conformance({
    open: (partitions) =>
      Effect.suspend(() => {
        const algorithm = makeAlgorithm()
        const started = start((node) => Layer.provide(layerWith({ partitions }), algorithm(node)), names)
        return Effect.flatMap(started, Effect.forEach(at))
      }),
    takesForeignWrites: name !== "PBFT", // it keeps version 1 of a machine in force
    run: simulated,
    seeds: 1,
    calls: 60
  })
})

describe("a full store on Raft", () => {
  const limited = (node: string) =>
    Layer.provide(ActorStore.layerConsensus, Raft.layer({ ...small, node, maxStateBytes: 40_000 }))
  describe.each([0, 1, 2])("at node %i, whether it leads or follows", (i) => {
    fullness(Effect.flatMap(start(limited), (started) => at(started[i]!)), simulated)
  })

  it("judges many batches although it takes few commands at a time", () =>
    simulated(Effect.gen(function*() {
      const cluster = yield* Nodes.make({ links: { delay: { _tag: "Uniform", min: 5, max: 10 } } })
      const options = { ...small, maxStateBytes: 40_000, maxInflight: 1, maxPending: 2, timeout: 200 }
      const [a] = yield* Effect.forEach(
        nodes,
        (node) => cluster.start(node, Layer.provide(ActorStore.layerConsensus, Raft.layer({ ...options, node })))
      )
      const store = yield* at(a!)
      const all = Array.from({ length: 40 }, (_, partition) => partition)
      yield* Effect.eventually(store.coordinate([], all.map((partition) => claim(partition, 0))))
      const adding = (partition: number, sequence = 1) =>
        batch(partition, 1, sequence, put("actors", `id ${sequence}`, "x".repeat(1_000)))
      let next = 1
      while ((yield* store.commit([adding(0, next)]))[0] === "Committed") next++
      const growing = all.slice(2).map((partition) => adding(partition))
      const verdicts = yield* store.commit([...growing, batch(1, 1, 1, put("answers", "1", "x"))])
      expect(verdicts).toEqual([...growing.map(() => "Full"), "Committed"])
    })))
})

describe.each([["memory", ActorStore.layerConsensusWith], ["disk", DiskActorStore.layerWith]])(
  "in %s",
  (_, layerWith) => {
    const store = (node: string, partitions?: number) => Layer.provide(layerWith({ partitions }), raft(node))

    it("rows, their order and the number of partitions survive a loss of power, and reach a blank disk", () =>
      simulated(Effect.gen(function*() {
        const [a, b, c] = yield* start((node) => store(node, 3))
        const first = yield* at(a!)
        yield* first.coordinate([], [claim(2, 0)])
        const keys = Array.from({ length: 400 }, (_, i) => `account ${i * 7 % 400}`)
        for (let i = 0; i < 40; i++) {
          yield* first.commit([
            batch(2, 1, i + 1, ...keys.slice(10 * i, 10 * i + 10).map((key) => put("actors", key, key)))
          ])
        }
        for (const node of [a!, b!, c!]) yield* node.kill
        yield* Effect.all([a!.restart({ layer: store("a") }), b!.restart(), c!.restart({ disk: "blank" })])
        for (const node of [a!, c!]) {
          const again = yield* at(node)
          const view = yield* Nodes.eventually(again.coordinate([], []), { within: "20 seconds" })
          expect([again.partitions, view.partitions[2]]).toEqual([3, { owner: "a", epoch: 1 }])
          expect((yield* scanAll(again, whole("actors", 2, 150))).map(([key]) => key)).toEqual(keys.toSorted())
          expect(yield* read(again, "actors", 2, "account 7")).toBe("account 7")
        }
      })))
  }
)

describe("the number of partitions", () => {
  const store = (node: string, partitions?: number) =>
    Layer.provide(ActorStore.layerConsensusWith({ partitions }), raft(node))
  const refusal = /the store has 64 partitions, and this node has started with 8.*partitions: 64/

  it("is 64, and a node that names another one does not start", () =>
    simulated(Effect.gen(function*() {
      const [a, , c] = yield* start(store)
      expect((yield* at(a!)).partitions).toBe(64)
      yield* c!.restart({ layer: Layer.empty })
      expect((yield* c!.run(Effect.flip(Layer.build(store("c", 0.5))))).message).toMatch(/an integer from 1 to 1024/)
      expect((yield* c!.run(Effect.flip(Layer.build(store("c", 8))))).message).toMatch(refusal)
    })))

  it("is compared later at a node that has started without a leader", () =>
    simulated(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const [a, b, c] = yield* Effect.forEach(nodes, (node) => cluster.start(node, store(node)))
      yield* at(a!)
      yield* cluster.cut(c!, [a!, b!])
      const early = yield* at(yield* c!.restart({ disk: "blank", layer: store("c", 8) }))
      yield* cluster.heal
      expect((yield* Effect.flip(early.coordinate([], [claim(0, 0)]))).message).toMatch(refusal)
    })))
})

it("calls without writes add nothing to the log, and a replica without a majority confirms nothing", () =>
  simulated(Effect.gen(function*() {
    let replica: Replica<unknown, never, unknown>
    const observed = Layer.effect(
      Consensus,
      Effect.map(Consensus, (real) => ({
        ...real,
        replicate: (machine) => Effect.tap(real.replicate(machine), (one) => Effect.sync(() => replica = one))
      }))
    )
    const cluster = yield* Nodes.make()
    const a = yield* cluster.start(
      "a",
      ActorStore.layerConsensus.pipe(Layer.provide(observed), Layer.provide(raft("a")))
    )
    const others = yield* Effect.forEach(
      ["b", "c"],
      (node) => cluster.start(node, Layer.provide(ActorStore.layerConsensus, raft(node)))
    )
    const store = yield* at(a)
    yield* store.coordinate([], [claim(0, 0)])
    const proposals = a.run(Effect.map(replica!.stats, (stats) => stats.proposals))
    const before = yield* proposals
    yield* Effect.all([store.coordinate([], []), store.commit([batch(0, 1, 1)]), store.scan([whole("actors", 0)])])
    expect(yield* proposals).toBe(before)
    yield* cluster.cut(a, others)
    expect((yield* Effect.flip(store.commit([batch(0, 1, 1)]))).message).toMatch(/no leader/)
    expect((yield* Effect.flip(store.coordinate([], []))).message).toMatch(/no leader/)
    expect(yield* read(store, "actors", 0, "ann")).toBeUndefined()
  })))
