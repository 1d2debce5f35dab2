/** Damage that nobody reads is found and repaired. */
import { Effect, Layer } from "effect"
import { KeyValue, Raft } from "synod"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { machineOf } from "../../../../src/lab/testing/internal/nodes/cluster.js"
import { scrubbing } from "../../../../src/services/consensus/internal/replica/repair/scrubber.js"
import { simulate } from "../../../lab/testing/nodesSupport.js"

const status = Effect.flatMap(KeyValue.KeyValue, ({ replica }) => replica.status)

it.each(["abc", "a"])(
  "a damaged row that nobody reads is repaired, and stops no lone member: %s",
  (names) =>
    simulate(Effect.gen(function*() {
      const [cluster, nodes] = [yield* Nodes.make(), [...names]]
      const start = (node: string) =>
        cluster.start(
          node,
          Layer.provide(DiskKeyValue.layer, Raft.layer({ node, nodes, snapshotEvery: 2, scrubMillis: 500 }))
        )
      const a = (yield* Effect.forEach(nodes, start))[0]!
      machineOf(a).damage = "row" // the next process may repair itself
      yield* a.restart()
      for (let i = 0; i < 20; i++) yield* a.run(KeyValue.put(`k${i}`, "x".repeat(100)))
      yield* Effect.sleep(1_000)
      expect((yield* a.run(status)).repair).toBeUndefined()
      machineOf(a).disk.states.damage()
      yield* Effect.sleep(3_000)
      const { problem, repair } = yield* a.run(status)
      expect([problem, repair?.isComplete]).toEqual([undefined, nodes.length > 1 || undefined])
    }))
)

it("a scrubber outlives its errors, and rests for a day after a whole pass", () =>
  simulate(Effect.gen(function*() {
    const warnings: Array<string> = []
    let passes = 0
    async function* scrub() {
      yield 1_000_000
      if (++passes < 3) throw new Error("too many open files")
    }
    const port = { scrubMillis: undefined, isUnderRepair: () => false, warn: (text: string) => warnings.push(text) }
    yield* Effect.timeoutOption(scrubbing([{ scrub }], port), "50 hours")
    expect([passes, warnings.length]).toEqual([5, 2])
  })))
