/** Snapshots that the application makes, over both replicated logs. */
import { assert, describe, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import { defaults } from "synod/protocols/replication/Limits"
import { bytesAfterInstalling, isDue, placeAmong } from "synod/protocols/replication/Snapshots"
import { answer, clusters, open, restore } from "./clusters.js"

describe.each(Object.entries(clusters))("a snapshot of %s that the application makes", (_, make) => {
  it("has the index at which it was due, and the log is truncated when the image arrives", () => {
    const cluster = make()
    open(cluster, 9)
    const { applied, due, durable } = cluster.of("a")
    assert.strictEqual(due?.index, 4)
    assert.isAbove(applied, 8)
    assert.deepStrictEqual([durable.log.floor, durable.snapshot], [0, undefined])
    assert.deepStrictEqual(answer(cluster, "a"), [{ _tag: "SnapshotKept" }])
    const after = cluster.of("a").durable
    assert.deepStrictEqual([after.log.floor, after.snapshot?.index], [4, 4])
    assert.strictEqual(cluster.of("a").applied, applied)
  })

  it("is requested again after a crash, because the disk has no trace of the request", () => {
    const cluster = make()
    open(cluster, 6)
    const before = cluster.of("b")
    assert.isDefined(before.due)
    cluster.boot("b")
    assert.isUndefined(cluster.of("b").due)
    assert.deepStrictEqual(answer(cluster, "b", before), [{ _tag: "SnapshotUnwanted" }])
    assert.strictEqual(cluster.of("b").durable.log.last, before.durable.log.last)
    cluster.heal()
    open(cluster, 1)
    assert.isDefined(cluster.of("b").due)
    assert.deepStrictEqual(answer(cluster, "b"), [{ _tag: "SnapshotKept" }])
  })

  it("is accepted once, and only for the requested index", () => {
    const cluster = make()
    open(cluster, 5)
    const before = cluster.of("a")
    assert.deepStrictEqual(answer(cluster, "a", before, before.due!.index + 1), [{ _tag: "SnapshotUnwanted" }])
    assert.strictEqual(cluster.of("a"), before)
    assert.deepStrictEqual(answer(cluster, "a", before), [{ _tag: "SnapshotKept" }])
    const kept = cluster.of("a")
    assert.deepStrictEqual(answer(cluster, "a", before), [{ _tag: "SnapshotUnwanted" }])
    assert.strictEqual(cluster.of("a"), kept)
  })

  it("is dropped if the node has installed a later one", () => {
    const cluster = make()
    open(cluster, 8)
    const before = cluster.of("c")
    assert.isDefined(before.due)
    cluster.part("c", "ab")
    answer(cluster, "a")
    for (let i = 0; cluster.of("a").durable.log.floor <= before.durable.log.last; i++) {
      assert.isBelow(i, 100)
      open(cluster, 4)
      if (cluster.of("a").due !== undefined) answer(cluster, "a")
    }
    cluster.heal()
    restore(cluster, "c")
    const installed = cluster.of("c").durable.snapshot
    assert.strictEqual(installed?.index, cluster.of("a").durable.snapshot?.index)
    assert.isUndefined(cluster.of("c").due)
    assert.deepStrictEqual(answer(cluster, "c", before), [{ _tag: "SnapshotUnwanted" }])
    assert.strictEqual(cluster.of("c").durable.snapshot, installed)
  })

  it("is the only one in progress, however long it takes", () => {
    const cluster = make()
    open(cluster, 5)
    const { due } = cluster.of("a")
    open(cluster, 40)
    assert.strictEqual(cluster.of("a").due, due)
  })

  it("contains all applied entries if the application requests it, without regard to the limits", () => {
    const cluster = make()
    open(cluster, 1)
    assert.isUndefined(cluster.of("b").due)
    assert.deepStrictEqual(cluster.ask("b", { _tag: "TakeSnapshot" }), [{ _tag: "SnapshotAwaited" }])
    const { applied } = cluster.of("b")
    assert.deepStrictEqual(answer(cluster, "b"), [{ _tag: "SnapshotKept" }])
    assert.strictEqual(cluster.of("b").durable.snapshot?.index, applied)
    const kept = cluster.of("b")
    assert.deepStrictEqual(cluster.ask("b", { _tag: "TakeSnapshot" }), [{ _tag: "SnapshotKept" }])
    assert.strictEqual(cluster.of("b"), kept)
  })

  it("replaces one in progress if the application requests it", () => {
    const cluster = make()
    open(cluster, 9)
    const before = cluster.of("a")
    assert.isBelow(before.due!.index, before.applied)
    cluster.ask("a", { _tag: "TakeSnapshot" })
    assert.deepStrictEqual(answer(cluster, "a", before), [{ _tag: "SnapshotUnwanted" }])
    assert.deepStrictEqual(answer(cluster, "a"), [{ _tag: "SnapshotKept" }])
    assert.strictEqual(cluster.of("a").durable.snapshot?.index, before.applied)
  })

  it("is due at a different time at each node", () => {
    const cluster = make()
    open(cluster, 16)
    const indices = [..."abc"].map((id) => cluster.of(id).due?.index)
    assert.strictEqual(new Set(indices).size, 3)
    assert.notInclude(indices, undefined)
  })
})

describe("when a snapshot is due", () => {
  const bounds = { ...defaults, snapshotEvery: 10, snapshotBytes: 1_000, snapshotsBy: "application" } as const
  const due = (applied: number, appliedBytes: number, size?: number, place = 0) =>
    isDue(
      bounds,
      { applied, appliedBytes },
      size === undefined ? undefined : { index: 0, data: new Uint8Array(size) },
      () => place
    )

  it("a large image is written again only after commands of the same size in total", () => {
    assert.deepStrictEqual([due(10, 100, 50), due(10, 100, 101), due(10_000, 100, 101)], [true, false, false])
    assert.deepStrictEqual([due(9, 999, 50), due(9, 1_000, 50), due(9, 1_000, 1_001)], [false, true, false])
  })

  it("the first one is delayed according to the position of the node", () => {
    assert.deepStrictEqual(
      [due(10, 100), due(14, 100, undefined, 0.5), due(15, 100, undefined, 0.5)],
      [true, false, true]
    )
    const ids = ["a", "b", "c"].map(NodeId.make)
    assert.deepStrictEqual(ids.map((id) => placeAmong(id, ids)), [0, 1 / 3, 2 / 3])
    assert.deepStrictEqual(ids.map((id) => placeAmong(id, ids.filter((other) => other !== id))), [0, 1 / 3, 2 / 3])
    assert.strictEqual(bytesAfterInstalling(bounds, new Uint8Array(300), () => 1 / 3), -100)
  })
})
