/** The backup of a replica whose real disk has no free byte. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Schedule } from "effect"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import { ActorStore, DurableActors, Network, Raft, Storage } from "synod/durable"
import { replicaProblemOf } from "synod/durable/actors/internal/stores/replicas"
import * as DiskActorStore from "synod/durable/DiskActorStore"
import { quiet } from "../../../services/support.js"
import { temporary } from "../../../storage/support.js"
import { add, Counter } from "../actor-node/support.js"
import { backup, restore } from "./transfers.js"

const hosting = DurableActors.layer([Counter], { timeout: "1 minute" })
const isFull = Effect.map(ActorStore.ActorStore, (store) => /disk is full/.test(replicaProblemOf(store)?.detail ?? ""))

it.live.skipIf(process.getuid?.() !== 0)(
  "a full disk gives a backup, and continues",
  (context) =>
    quiet(Effect.gen(function*() {
      const folder = yield* temporary
      if (spawnSync("mount", ["-t", "tmpfs", "-o", "size=4m", "tmpfs", folder]).status !== 0) {
        return context.skip("no file system can be mounted here")
      }
      yield* Effect.addFinalizer(() => Effect.sync(() => spawnSync("umount", ["-l", folder])))
      const store = DiskActorStore.layerWith({ partitions: 2 }).pipe(
        Layer.provide(Raft.layer({ node: "a", nodes: ["a"], snapshotEvery: 8, timeout: "1 minute" })),
        Layer.provide([Storage.layerFile({ directory: `${folder}/a`, segmentBytes: 262_144 }), Network.layerMemory()])
      )
      const bytes = yield* Effect.provide(
        Effect.gen(function*() {
          for (let i = 0; i < 21; i++) yield* add()
          expect(() => fs.writeFileSync(`${folder}/filler`, new Uint8Array(4 << 20))).toThrow("ENOSPC")
          let n = 0
          const writes = Effect.forever(Effect.ignore(Effect.suspend(() => add(`${n++}`.padEnd(200, "x")))))
          yield* Effect.race(writes, Effect.repeat(isFull, { until: (full) => full, schedule: Schedule.spaced(20) }))
          const bytes = yield* backup({ stale: true }, 0)
          fs.rmSync(`${folder}/filler`)
          expect(yield* Effect.retry(add("ann", "once"), { schedule: Schedule.spaced(200), times: 300 })).toBe(22)
          return bytes
        }),
        Layer.provideMerge(hosting, store)
      )
      const restored = Effect.andThen(restore(bytes), Effect.provide(add(), hosting))
      expect(yield* Effect.provide(restored, ActorStore.layerMemoryWith({ partitions: 2 }))).toBe(22)
    }))
)
