/** Which states on disk a node deletes after a kill or a repair. */
import { Effect, Layer } from "effect"
import { KeyValue, Raft } from "synod"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { machineOf } from "../../../../../src/lab/testing/internal/nodes/cluster.js"
import { simulate } from "../../../../lab/testing/nodesSupport.js"
import { seedsTo } from "../../../../scale.js"

const nodes = ["a", "b", "c"]

/** The log after a snapshot is short, so a member that was away needs a copy. */
const portions = { batchBytes: 4_096, chunkBytes: 4_096, heldBytes: 4_096, logBytes: 4_096, messageBytes: 4_096 }
const options = {
  nodes,
  snapshotEvery: 2,
  portions: { ...portions, pagesBytes: 4_096, stepBytes: 4_096, tailBytes: 16 }
}

const until = (condition: () => boolean) =>
  Effect.timeout(Effect.repeat(Effect.sleep(5), { until: condition }), "3 seconds")

it("a member that is killed during each copy collects no states, and an idle one keeps only its own", async () => {
  for (const seed of seedsTo(1, 2)) {
    await simulate(
      Effect.gen(function*() {
        const cluster = yield* Nodes.make({ states: { pieceBytes: 64 } } as Nodes.Options)
        const [a, , c] = yield* Effect.forEach(
          nodes,
          (node) => cluster.start(node, Layer.provide(DiskKeyValue.layer, Raft.layer({ ...options, node })))
        )
        const files = () => machineOf(c!).disk.states.files
        yield* c!.run(KeyValue.put("first", "x"))
        yield* c!.stop
        for (let i = 0; i < 12; i++) yield* a!.run(KeyValue.put(`k${i}`, "x".repeat(100)))
        for (let kills = 0; kills < 4; kills++) {
          const before = files()
          yield* c!.restart()
          yield* until(() => files().some((file) => !before.includes(file)))
          yield* Effect.sleep(20)
          yield* c!.kill
          expect(files()).toHaveLength(2)
        }
        yield* c!.restart()
        yield* c!.run(KeyValue.get("k11"))
        // a repair begins with an empty state, and restarts the replica on its copy
        yield* c!.kill
        machineOf(c!).disk.states.erase()
        machineOf(c!).damage = "row"
        yield* c!.restart()
        yield* Effect.sleep("2 seconds")
        expect(files().filter((file) => !file.includes(".damaged-"))).toHaveLength(1)
        expect((yield* c!.run(KeyValue.list("", { level: "stale" }))).count).toBe(13)
      }),
      seed
    )
  }
})

it("a member that stops while it opens the state for a copy has no defect", () =>
  simulate(
    Effect.gen(function*() {
      const cluster = yield* Nodes.make({ states: { pieceBytes: 64, delayMillis: 20 } } as Nodes.Options)
      const [a, , c] = yield* Effect.forEach(
        nodes,
        (node) => cluster.start(node, Layer.provide(DiskKeyValue.layer, Raft.layer({ ...options, node })))
      )
      const folders = () => [...machineOf(c!).disk.states["paths"].keys()]
      yield* c!.run(KeyValue.put("first", "x"))
      yield* c!.stop
      for (let i = 0; i < 12; i++) yield* a!.run(KeyValue.put(`k${i}`, "x".repeat(100)))
      for (let stops = 0; stops < 4; stops++) {
        const before = folders()
        yield* c!.restart()
        yield* until(() => folders().some((folder) => !before.includes(folder)))
        expect(yield* c!.stop).toEqual({ fibers: [], timers: [] })
      }
    }),
    1
  ))
