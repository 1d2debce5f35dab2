/** The guarantees of locks, on the lock machine alone. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { DistributedLock } from "synod/services/DistributedLock"
import { going } from "../support.js"
import { describeLaws } from "./lockLaws.js"
import { queued } from "./lockSupport.js"

describeLaws(
  "memory",
  Effect.map(Layer.build(DistributedLock.layerMemory), (context) => {
    const locks = Context.get(context, DistributedLock)
    return [locks, locks]
  })
)

describe("the end of the service", () => {
  it.effect.each(["global", { cohort: 8 }] as const)(
    "law: waiting clients learn that it is closed (%j)",
    (fairness) =>
      going(Effect.gen(function*() {
        const lockSession = yield* Scope.make()
        const locks = Context.get(
          yield* Layer.buildWithScope(DistributedLock.layerMemory, lockSession),
          DistributedLock
        )
        yield* Scope.provide(locks.acquire("x", { owner: "holder" }), lockSession)
        const waiter = yield* Effect.forkChild(
          Effect.flip(locks.withLock("x", { fairness, owner: "waiter" })(() => Effect.void))
        )
        yield* queued(locks, "x", 1)
        yield* Scope.close(lockSession, Exit.void)
        expect(yield* Fiber.join(waiter)).toMatchObject({ _tag: "LockUnavailable", reason: "Closed" })
      }))
  )
})
