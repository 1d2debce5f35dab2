/** A node whose disk is full gives a backup from its files. */
import { Effect, Fiber, Layer, Schedule } from "effect"
import { MultiPaxos } from "synod"
import { ActorStore, DurableActors, Raft } from "synod/durable"
import * as DiskActorStore from "synod/durable/DiskActorStore"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { add, Counter } from "../actor-node/support.js"
import { simulated } from "./support.js"
import { backup, restore } from "./transfers.js"

const hosting = DurableActors.layer([Counter])

/** Returns the count that a backup has. */
const countIn = (bytes: Uint8Array) =>
  Effect.andThen(restore(bytes), Effect.provide(add(), hosting)).pipe(
    Effect.provide(ActorStore.layerMemoryWith({ partitions: 2 })),
    Effect.map((count) => count - 1)
  )

it.each(
  [
    { rows: "on disk", store: DiskActorStore.layerWith, consensus: Raft.layer, code: "EDQUOT" },
    { rows: "in memory", store: ActorStore.layerConsensusWith, consensus: MultiPaxos.layer, code: "ENOSPC" }
  ] as const
)(
  "a stale backup of rows $rows has every confirmed step after $code",
  ({ code, consensus, store }) =>
    simulated(Effect.gen(function*() {
      const replica = Layer.provide(store({ partitions: 2 }), consensus({ node: "a", nodes: ["a"], snapshotEvery: 8 }))
      const node = yield* (yield* Nodes.make()).start("a", Layer.provideMerge(hosting, replica))
      for (let i = 0; i < 21; i++) yield* node.run(add())
      yield* node.setDiskFaults({ failure: { code } })
      yield* Effect.flip(node.run(add("bob")))
      expect((yield* Effect.flip(node.run(backup()))).message).toMatch(/disk is full.*--stale/)
      expect(yield* countIn(yield* node.run(backup({ stale: true })))).toBe(21)

      // the disk gets room during a slow backup
      const slow = yield* Effect.forkChild(node.run(backup({ stale: true }, 4_000)))
      yield* Effect.sleep(1_000)
      yield* node.setDiskFaults({})
      expect(yield* countIn(yield* Fiber.join(slow))).toBe(21)
      const again = Effect.retry(node.run(add("ann", "once")), { schedule: Schedule.spaced(1_000), times: 20 })
      expect(yield* again).toBe(22)
      expect(yield* countIn(yield* node.run(backup({ stale: true })))).toBe(22)
      expect(yield* node.stop).toEqual({ fibers: [], timers: [] })
    }))
)
