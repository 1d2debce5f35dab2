/** A member copies a state on disk while the log of its leader grows by more than `heldBytes`. */
import { Effect, Layer, Logger } from "effect"
import { KeyValue, MultiPaxos, Raft } from "synod"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { Nodes } from "synod/testing"
import { describe, expect, it } from "vitest"
import { simulate } from "../../../lab/testing/nodesSupport.js"

const nodes = ["a", "b", "c"]
const sizes = { batchBytes: 4_096, chunkBytes: 4_096, messageBytes: 4_096, pagesBytes: 4_096, stepBytes: 4_096 }

describe.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)(
  "under writes over %s",
  (_, layer) => {
    const comeBack = (heldBytes: number) =>
      Effect.gen(function*() {
        const lines: Array<string> = []
        const logger = Logger.add(Logger.make(({ message }) => void lines.push(`${message}`)))
        const options = { nodes, snapshotEvery: 2, portions: { ...sizes, heldBytes, logBytes: 256, tailBytes: 16 } }
        const links = { delay: { _tag: "Uniform", min: 4, max: 5 } }
        const cluster = yield* Nodes.make({ links, states: { pieceBytes: 64 } } as Nodes.Options)
        const [a, , c] = yield* Effect.forEach(nodes, (node) =>
          cluster.start(
            node,
            DiskKeyValue.layer.pipe(Layer.provide(layer({ ...options, node })), Layer.provide(logger))
          ))
        yield* c!.run(KeyValue.put("first", "x"))
        yield* c!.stop
        for (let i = 0; i < 40; i++) yield* a!.run(KeyValue.put(`k${i}`, "x".repeat(400)))
        yield* c!.restart()
        for (let i = 0; i < 60; i++) {
          yield* Effect.delay(a!.run(KeyValue.put("busy", "x".repeat(100))), 30)
        }
        const { problem } = yield* c!.run(Effect.flatMap(KeyValue.KeyValue, ({ replica }) => replica.status))
        return { problem, warnings: lines.filter((line) => line.includes("does not catch up")).length }
      })

    it("a member catches up, because the leader keeps as much of its log as the member has copied", () =>
      simulate(Effect.map(comeBack(512), (found) => expect(found).toEqual({ problem: undefined, warnings: 0 })), 1))

    it("the log still has a limit, and a member that needs more says so once", () =>
      simulate(Effect.map(comeBack(16), ({ warnings }) => expect(warnings).toBe(1)), 1))
  }
)
