/** The locks of a node whose replica has stopped for good. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { DistributedLock } from "synod/services/DistributedLock"
import * as Raft from "synod/services/Raft"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { it } from "../../simulated.js"

it.sim(
  "the Scope of a lock closes before the end of the lease if the disk fails at the release",
  { seeds: 2 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const a = yield* cluster.start(
      "a",
      Layer.provide(DistributedLock.layer({ lease: "1 hour" }), Raft.layer({ node: "a", nodes: ["a"] }))
    )
    yield* Effect.forkChild(Effect.delay(a.setDiskFaults({ failure: { code: "EROFS", probability: 1 } }), "5 seconds"))
    const hold = Effect.flatMap(DistributedLock, (locks) => locks.acquire("x"))
    const closed = a.run(Effect.scoped(Effect.andThen(hold, Effect.sleep("10 seconds"))))
    expect(yield* Effect.timeoutOption(closed, "20 seconds")).toEqual(Option.some(undefined))
    yield* a.stop
  })
)
