/** A member copies a state on disk while the log of its leader grows by more than `heldBytes`. */
import { Effect, Layer, Logger } from "effect"
import { KeyValue, MultiPaxos, Raft } from "synod"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { Nodes } from "synod/testing"
import { describe, expect, it } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"

const nodes = ["a", "b", "c"]
const sizes = { batchBytes: 4_096, chunkBytes: 4_096, messageBytes: 4_096, pagesBytes: 4_096, stepBytes: 4_096 }

describe.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)(
  "under writes over %s",
  (_, layer) => {
    const comeBack = (heldBytes: number, keys = 40) =>
      Effect.gen(function*() {
        const lines: Array<string> = []
        const logger = Logger.layer([Logger.make(({ message }) => void lines.push(`${message}`))], {
          mergeWithExisting: true
        })
        const options = { nodes, snapshotEvery: 2, portions: { ...sizes, heldBytes, logBytes: 256, tailBytes: 16 } }
        const links = { delay: { _tag: "Uniform", min: 4, max: 5 } }
        const cluster = yield* Nodes.make({ links, states: { pieceBytes: 64 } } as Nodes.Options)
        const [a, b, c] = yield* Effect.forEach(nodes, (node) =>
          cluster.start(
            node,
            DiskKeyValue.layer.pipe(Layer.provide(layer({ ...options, node })), Layer.provide(logger))
          ))
        yield* c!.run(KeyValue.put("first", "x"))
        yield* c!.stop
        for (let i = 0; i < keys; i++) yield* a!.run(KeyValue.put(`k${i}`, "x".repeat(400)))
        yield* c!.restart()
        const problem = c!.run(
          Effect.map(Effect.flatMap(KeyValue.KeyValue, ({ replica }) => replica.status), (own) => own.problem)
        )
        const write = (at = a!, bytes = 100) => Effect.delay(at.run(KeyValue.put("busy", "x".repeat(bytes))), 30)
        const count = (text: string) => lines.filter((line) => line.includes(text)).length
        return { b: b!, c: c!, count, problem, write }
      })

    it("a member catches up, because the leader keeps as much of its log as the member has copied", () =>
      simulate(
        Effect.gen(function*() {
          const { count, problem, write } = yield* comeBack(512)
          for (let i = 0; i < 60; i++) yield* write()
          expect([yield* problem, count("does not catch up"), count("slowed")]).toEqual([undefined, 0, 0])
        }),
        1
      ))

    it("a small write overtakes the larger ones of its node while the writes are slowed", () =>
      simulate(
        Effect.gen(function*() {
          const { count, write } = yield* comeBack(512, 80)
          const large = Effect.ignore(write(undefined, 300))
          for (let i = 0; i < 150 && count("are slowed") === 0; i++) {
            yield* Effect.all([large, large], { concurrency: 2 })
          }
          let waiting = 120
          for (let i = 0; i < 120; i++) yield* Effect.forkChild(Effect.map(Effect.delay(large, i / 2), () => waiting--))
          yield* Effect.delay(write(undefined, 1), 100)
          expect(count("are slowed")).toBe(1)
          expect(waiting).toBeGreaterThan(100)
        }),
        1
      ))

    const slowdownsUntilCaughtUp = Effect.gen(function*() {
      const { b, count, problem, write } = yield* comeBack(512, 80)
      const both = Effect.all([write(undefined, 300), write(b, 300)], { concurrency: 2 })
      for (let i = 0; i < 150 && (count("are slowed") === 0 || (yield* problem) !== undefined); i++) yield* both
      const slowdowns = count("are slowed")
      expect([yield* problem, count("does not catch up")]).toEqual([undefined, slowdowns - 1])
      // at the slowed rate, these writes would miss their deadline
      yield* Effect.sleep(200)
      yield* Effect.all(Array.from({ length: 40 }, () => write(undefined, 2_000)), { concurrency: 40 })
      return slowdowns
    })

    // In about one seed of four, the writes also overtake the first slowed copy. The leader then halves their rate.
    it("a member that needs more catches up during the writes, because the leader slows them for a while", async () => {
      const slowdowns: Array<number> = []
      for (const seed of [1, 2, 3, 4]) slowdowns.push(await simulate(slowdownsUntilCaughtUp, seed))
      expect(slowdowns).toContain(1)
      expect(Math.max(...slowdowns)).toBeLessThanOrEqual(2)
    })
  }
)
