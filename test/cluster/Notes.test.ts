import { Deferred, Effect, Exit, Scope } from "effect"
import { writerOf } from "synod/cluster/internal/notes"
import { expect, it } from "vitest"
import { settle } from "../virtualTime.js"

it("the writer of a note ends if its node closes while the journal does", async () => {
  const hasEnded = await Effect.runPromise(Effect.gen(function*() {
    const [scope, closing, closed] = yield* Effect.all([Scope.make(), Deferred.make(), Deferred.make()])
    const journal = Effect.all([
      Effect.addFinalizer(() => Effect.andThen(Deferred.succeed(closing, undefined), Deferred.await(closed))),
      Effect.addFinalizer(() => Effect.void)
    ]).pipe(Effect.as({ checkpoint: () => Effect.void }))
    let value = 0
    const node = { plan: { id: "a", cluster: "one" }, storage: { open: () => journal } }
    const writer = yield* Scope.provide(writerOf(node, "note", () => value++), scope)
    writer.request()
    yield* Deferred.await(closing)
    const close = yield* Effect.forkDetach(Scope.close(scope, Exit.void))
    yield* Effect.all([settle, Deferred.succeed(closed, undefined), settle])
    return close.pollUnsafe() !== undefined
  }))
  expect(hasEnded).toBe(true)
})
