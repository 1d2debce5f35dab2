import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import * as Adapter from "../../src/old/Effect.js"

export { flattenIterable as flattenIterables, provide as provideLayer, result as either } from "effect/Stream"
export * from "../../src/old/Stream.js"

/** The end of the Stream is a failure with None. */
export const toPull = (self) =>
  Effect.map(Stream.toPull(self), Effect.mapError((error) => Cause.isDone(error) ? Option.none() : Option.some(error)))

/** The end of the Stream is a failure with None. Tests use only `take` of the queue. */
export const toQueueOfElements = (self, { capacity }) =>
  Effect.gen(function*() {
    const queue = yield* Queue.bounded(capacity)
    yield* Stream.runForEach(self, (value) => Queue.offer(queue, Exit.succeed(value))).pipe(
      Effect.mapError(Option.some),
      Effect.andThen(Effect.fail(Option.none())),
      Effect.catchCause((cause) => Queue.offer(queue, Exit.failCause(cause))),
      Adapter.forkScoped
    )
    return { take: Queue.take(queue) }
  })
