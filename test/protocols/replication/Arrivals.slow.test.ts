/** Snapshots that arrive at a node whose application restores their images, over both replicated logs. */
import { assert, describe, it } from "@effect/vitest"
import { raft } from "synod/lab/catalogue/checked/Raft"
import { checkSystem } from "synod/lab/checker/Checker"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import type { State } from "synod/protocols/multi-paxos/Types"
import type { Cluster } from "./clusters.js"
import { answer, clusters, open, restore } from "./clusters.js"

/** c was cut off until a had compacted what c lacks; then the snapshot of a arrived there. */
const behind = (make: () => Cluster, cluster = make()): Cluster => {
  cluster.part("c", "ab")
  while (cluster.of("a").durable.log.floor <= cluster.of("c").durable.log.last) {
    open(cluster, 4)
    if (cluster.of("a").due !== undefined) answer(cluster, "a")
  }
  cluster.heal()
  return cluster
}

describe.each(Object.entries(clusters))("a snapshot of %s that arrives", (_, make) => {
  it("is installed when the application has restored its image, and until then the sender repeats an empty chunk", () => {
    const cluster = behind(make)
    const { applied, arrived, durable } = cluster.of("c")
    const size = arrived!.snapshot.data.length
    assert.strictEqual(arrived?.snapshot.index, cluster.of("a").durable.snapshot?.index)
    assert.isBelow(applied, arrived!.snapshot.index)
    assert.isUndefined(durable.snapshot)
    for (let i = 0; i < 3; i++) assert.deepStrictEqual(cluster.beat(), ["0 bytes", `from ${size}`])
    assert.deepStrictEqual(restore(cluster, "c"), [{ _tag: "SnapshotKept" }])
    cluster.heal()
    assert.strictEqual(cluster.of("c").applied, cluster.of("a").applied)
    assert.isUndefined(cluster.of("c").arrived)
  })

  it("is sufficient: the leader keeps the later entries until the node has them", () => {
    const cluster = behind(make)
    const { index } = cluster.of("c").arrived!.snapshot
    for (let snapshots = 0; snapshots < 5; snapshots++) {
      while (cluster.of("a").due === undefined) open(cluster, 1)
      answer(cluster, "a")
      cluster.beat()
    }
    assert.isAbove(cluster.of("a").durable.snapshot!.index, index)
    restore(cluster, "c")
    cluster.heal()
    assert.strictEqual(cluster.of("c").applied, cluster.of("a").applied)
    const { arrived, durable } = cluster.of("c")
    assert.deepStrictEqual([arrived, durable.snapshot?.index], [undefined, index])
    while (cluster.of("a").due === undefined) open(cluster, 1)
    answer(cluster, "a")
    const { log, snapshot } = cluster.of("a").durable
    assert.strictEqual(log.floor, snapshot?.index)
  })

  it("is followed by another one if the node takes longer than the log of its leader may grow", () => {
    const cluster = behind(make, make({ maxHeldBytes: 500 }))
    const { index } = cluster.of("c").arrived!.snapshot
    for (let snapshots = 0; snapshots < 9; snapshots++) {
      while (cluster.of("a").due === undefined) open(cluster, 1)
      answer(cluster, "a")
      cluster.beat()
      const { log, snapshot } = cluster.of("a").durable
      assert.isAtMost(24 * (snapshot!.index - log.floor), 500) // the size of an entry without a command
    }
    assert.isAbove(cluster.of("a").durable.log.floor, index)
    restore(cluster, "c")
    cluster.heal()
    assert.isAbove(cluster.of("c").arrived!.snapshot.index, index)
    restore(cluster, "c")
    cluster.heal()
    assert.strictEqual(cluster.of("c").applied, cluster.of("a").applied)
  })

  it("neither prevents the other nodes from deciding, nor the node from following its leader", () => {
    const cluster = behind(make)
    cluster.boot("c")
    cluster.heal()
    const { leader } = cluster.of("c")
    const { applied } = cluster.of("a")
    open(cluster, 3)
    assert.strictEqual(cluster.of("a").applied, applied + 3)
    assert.strictEqual(cluster.of("c").leader, leader)
    assert.strictEqual(leader, "a")
  })

  it("is sent again after a crash, before or after its image was restored", () => {
    const cluster = behind(make)
    const before = cluster.of("c")
    cluster.boot("c")
    assert.deepStrictEqual(restore(cluster, "c", before), [{ _tag: "SnapshotUnwanted" }])
    cluster.heal()
    assert.deepStrictEqual(restore(cluster, "c"), [{ _tag: "SnapshotKept" }])
    const { index } = before.arrived!.snapshot
    cluster.boot("c")
    assert.isAtLeast(cluster.of("c").applied, index)
    assert.strictEqual(cluster.of("c").durable.snapshot?.index, index)
  })

  it("is accepted once, and only for its own index", () => {
    const cluster = behind(make)
    const before = cluster.of("c")
    const { index } = before.arrived!.snapshot
    assert.deepStrictEqual(restore(cluster, "c", before, index + 1), [{ _tag: "SnapshotUnwanted" }])
    assert.strictEqual(cluster.of("c"), before)
    assert.deepStrictEqual(restore(cluster, "c", before), [{ _tag: "SnapshotKept" }])
    assert.deepStrictEqual(restore(cluster, "c", before), [{ _tag: "SnapshotUnwanted" }])
  })

  it("that cannot be restored is replaced by the newest one of the leader", () => {
    const cluster = behind(make)
    const { index } = cluster.of("c").arrived!.snapshot
    while (cluster.of("a").durable.snapshot?.index === index) {
      open(cluster, 4)
      if (cluster.of("a").due !== undefined) answer(cluster, "a")
    }
    cluster.heal()
    assert.strictEqual(cluster.of("c").arrived?.snapshot.index, index)
    assert.deepStrictEqual(cluster.ask("c", { _tag: "SnapshotLost", index }), [{ _tag: "SnapshotUnwanted" }])
    cluster.heal()
    assert.strictEqual(cluster.of("c").arrived?.snapshot.index, cluster.of("a").durable.snapshot?.index)
    assert.isAbove(cluster.of("c").arrived!.snapshot.index, index)
  })
})

it("a candidate of Multi-Paxos that cannot restore the image that it has adopted lets another node lead", () => {
  const cluster = behind(Object.entries(clusters).find(([name]) => /paxos/i.test(name))![1])
  const state = () => cluster.of("c") as unknown as State<unknown, unknown, unknown>
  const { arrived, durable: { promised }, election } = state()
  Object.assign(state(), {
    role: { _tag: "Preparing", promises: [], source: "a" },
    election: { ...election, own: promised, isServed: true }
  })
  cluster.ask("c", { _tag: "SnapshotLost", index: arrived!.snapshot.index })
  assert.deepStrictEqual(
    [state().role._tag, state().election.isServed, state().arrived],
    ["Follower", false, undefined]
  )
})

it("every claim about Raft holds in every state in which a snapshot arrives, is restored and is written, with a crash before any of them", () => {
  const model = raft({
    nodes: 3,
    elections: 1,
    heartbeats: 1,
    voteLease: false,
    network: NetworkModel.ordered(),
    durability: "atomic",
    snapshotEvery: 1,
    isImagedLater: true,
    faults: { crashes: 1, restarts: 1 },
    start: { term: 3, logs: [[], [], [2, 2]] }
  })
  const report = checkSystem({
    ...model,
    properties: [...model.properties, {
      name: "an image is restored",
      kind: "sometimes",
      reads: "nodes",
      holds: ({ nodes }) => nodes.some(({ state }) => state?.arrived !== undefined)
    }]
  })
  assert.strictEqual(report.end, "exhausted")
  assert.deepStrictEqual(report.properties.filter(({ verdict }) => verdict !== "holds"), [])
})

it("every claim about Raft holds while a leader keeps entries for a member that receives an earlier snapshot", () => {
  const model = raft({
    nodes: 3,
    elections: 1,
    proposals: 1,
    voteLease: false,
    network: NetworkModel.ordered(),
    durability: "atomic",
    snapshotEvery: 1,
    start: { term: 3, logs: [[], [], [2, 2]] }
  })
  const report = checkSystem({
    ...model,
    properties: [...model.properties, {
      name: "entries are kept",
      kind: "sometimes",
      reads: "nodes",
      holds: ({ nodes }) =>
        nodes.some(({ state }) => state !== undefined && state.durable.log.floor < (state.durable.snapshot?.index ?? 0))
    }]
  })
  assert.strictEqual(report.end, "exhausted")
  assert.deepStrictEqual(report.properties.filter(({ verdict }) => verdict !== "holds"), [])
})
