/** A node starts on any storage, and a stop during its start frees that storage. */
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer } from "effect"
import { Storage } from "synod/cluster"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import { actors, add, on, Total } from "../cluster/support.js"
import { folder } from "../durable/actors/actor-node/live.js"
import { quiet } from "../services/support.js"

it.live("durable actors run on a storage in memory, and find their data on the same memory disk again", () =>
  quiet(Effect.gen(function*() {
    const addOn = (storage: Layer.Layer<Storage.Storage>) => Effect.provide(add(), on(actors, { storage }))
    assert.strictEqual(yield* addOn(Storage.layerMemory), 1)
    const disk = Storage.layerMemoryDisk(MemoryDisk.make())
    assert.deepStrictEqual([yield* addOn(disk), yield* addOn(disk)], [1, 2])
  })))

it.live("a node that is interrupted while a journal opens has released it when the interruption returns", () =>
  quiet(Effect.gen(function*() {
    const [data, locked] = [folder(), yield* Deferred.make<void>()]
    const slow = Layer.effect(
      Storage.Storage,
      Effect.map(Storage.Storage, (files): Storage.StorageService => ({
        ...files,
        open: (options) =>
          Effect.uninterruptible(
            Effect.tap(
              files.open(options),
              () => Effect.andThen(Deferred.succeed(locked, undefined), Effect.sleep(100))
            )
          )
      }))
    )
    const storage = Layer.provide(slow, Storage.layerFile({ directory: data }))
    const node = yield* Effect.forkChild(Layer.launch(on(Total.layer, { storage })))
    yield* Deferred.await(locked)
    yield* Fiber.interrupt(node)
    assert.isTrue(yield* Effect.isSuccess(Effect.scoped(Layer.build(on(Total.layer, { data })))))
  })))
