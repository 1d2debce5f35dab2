import { Context, Effect, Layer } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { describe } from "vitest"
import * as ActorStore from "../../../../src/durable/actors/ActorStore.js"
import * as DiskActorStore from "../../../../src/durable/actors/DiskActorStore.js"
import type { ActorStoreService } from "../../../../src/durable/actors/internal/stores/types.js"
import * as Raft from "../../../../src/services/consensus/Raft.js"
import * as Storage from "../../../../src/storage/Storage.js"
import { a, b, freePort, tcp } from "../../../network/support.js"
import { conformance } from "./conformance.js"

const folder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-actor-store-"))),
  (directory) => Effect.sync(() => rmSync(directory, { recursive: true, force: true }))
)

/** On a busy machine a call can time out. Its caller then repeats it. */
const repeating = (store: ActorStoreService): ActorStoreService => {
  const again = Effect.retry({ times: 4 })
  return {
    ...store,
    coordinate: (writes, claims) => again(store.coordinate(writes, claims)),
    commit: (batches) => again(store.commit(batches)),
    get: (keys) => again(store.get(keys)),
    scan: (ranges) => again(store.scan(ranges))
  }
}

describe("the store in LMDB, at its replica and over TCP", () => {
  conformance({
    open: (partitions) =>
      Effect.gen(function*() {
        const ports = { a: yield* freePort, b: yield* freePort }
        const replica = DiskActorStore.layerWith({ partitions }).pipe(
          Layer.provide(Raft.layer({ node: a, nodes: [a] })),
          Layer.provide([Storage.layerFile({ directory: yield* folder }), tcp(a, ports, { maxFrameBytes: 65_536 })])
        )
        const remote = ActorStore.layerRemote({ node: b, replicas: [a] }).pipe(
          Layer.provide(tcp(b, ports, { maxFrameBytes: 65_536 }))
        )
        const stores = yield* Effect.forEach([replica, remote], (layer) => Layer.build(layer))
        return stores.map((context) => repeating(Context.get(context, ActorStore.ActorStore))).toReversed()
      }),
    seeds: 1,
    calls: 60
  })
})
