import { Effect, Layer } from "effect"
import { KeyValue, Raft } from "synod"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { simulate } from "./nodesSupport.js"

const nodes = ["a", "b", "c"]

it.each([["in pages", KeyValue.layer], ["on disk", DiskKeyValue.layer]])(
  "the repair of a state %s that the test has damaged is no defect",
  (_, store) =>
    simulate(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const start = (node: string) =>
        cluster.start(node, Layer.provide(store, Raft.layer({ node, nodes, snapshotEvery: 2, pagedImageBytes: 64 })))
      const [a] = yield* Effect.forEach(nodes, start)
      for (let i = 0; i < 8; i++) yield* a.run(KeyValue.put(`k${i}`, "x".repeat(100)))
      yield* Effect.delay(a.restart({ disk: "damaged" }), 1_000)
      const { entries } = yield* Nodes.eventually(a.run(KeyValue.list("")), { within: "10 seconds" })
      expect(entries).toHaveLength(8)
      yield* Effect.sleep(1_000)
    }))
)
