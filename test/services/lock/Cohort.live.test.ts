/**
 * A cohort that gives its lock back while the next owner of the same node already asks. It needs a disk that takes real
 * time, and callers that continue in the same turn of the event loop.
 */
import { expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Network from "synod/network/Network"
import { DistributedLock } from "synod/services/DistributedLock"
import * as Raft from "synod/services/Raft"
import * as DiskFaults from "synod/storage/DiskFaults"
import * as Storage from "synod/storage/Storage"
import { quiet } from "../support.js"

const locks = DistributedLock.layer().pipe(
  Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
  Layer.provide(DiskFaults.layer({ faults: { delay: { min: 3, max: 3 } } }).pipe(Layer.provide(Storage.layerMemory))),
  Layer.provide(Network.layerMemory())
)

it.live("an owner enters a cohort at once after its last hand-over, and waits until the lock is free", () =>
  quiet(Effect.gen(function*() {
    const { acquire } = Context.get(yield* Layer.build(locks), DistributedLock)
    const tokens: Array<bigint> = []
    const enter = () =>
      new Promise<void>((resolve, reject) => {
        const scope = Effect.runSync(Scope.make())
        Effect.runCallback(Scope.provide(acquire("x", { owner: "one", fairness: { cohort: 5 } }), scope), {
          onExit: (exit) => {
            if (Exit.isFailure(exit)) return reject(new Error(String(exit.cause)))
            tokens.push(exit.value.token)
            Effect.runCallback(Scope.close(scope, Exit.void), { onExit: () => resolve() })
          }
        })
      })
    yield* Effect.promise(async () => {
      for (let i = 0; i < 30; i++) await enter()
    })
    expect(new Set(tokens).size).toBe(30)
  })))
