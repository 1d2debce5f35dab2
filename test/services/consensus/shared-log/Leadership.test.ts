import { Deferred, Effect, Fiber } from "effect"
import { keepCampaigning } from "synod/services/consensus/internal/shared-log/leadership"
import { expect, it } from "vitest"
import { settle } from "../../../virtualTime.js"

it("a node stops campaigning if it closes while it gives up a lost lease", async () => {
  const campaigns = await Effect.runPromise(Effect.gen(function*() {
    const [releasing, released] = yield* Effect.all([Deferred.make(), Deferred.make()])
    let count = 0
    const lease = Effect.all([
      Effect.addFinalizer(() => Effect.andThen(Deferred.succeed(releasing, undefined), Deferred.await(released))),
      Effect.addFinalizer(() => Effect.void)
    ]).pipe(Effect.as({ term: 1, lost: Effect.void }))
    const log = { campaign: () => Effect.suspend(() => count++ === 0 ? lease : Effect.never) }
    const fiber = yield* Effect.forkChild(keepCampaigning(log, "a", () => {}))
    yield* Deferred.await(releasing)
    yield* Effect.all([
      settle,
      Effect.forkChild(Fiber.interrupt(fiber)),
      settle,
      Deferred.succeed(released, undefined),
      settle
    ])
    return count
  }))
  expect(campaigns).toBe(1)
})
