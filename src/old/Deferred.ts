import * as Deferred from "effect/Deferred"
import type * as Effect from "effect/Effect"
import { waitFor } from "../fibers/resumption.js"

export * from "effect/Deferred"
export { doneUnsafe as unsafeDone } from "effect/Deferred"

const wait = <A, E>(self: Deferred.Deferred<A, E>): Effect.Effect<A, E> =>
  waitFor(() => Deferred.isDoneUnsafe(self), Deferred.await(self))

export { wait as await }
