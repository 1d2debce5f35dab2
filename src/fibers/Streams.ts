/**
 * A stream of the values of a callback. `Stream.asyncPush` of Effect 3 holds a value back until the next one, if it
 * arrives while the reader is suspended between its look at the buffer and its wait.
 *
 * @internal
 */
import * as Chunk from "effect/Chunk"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as OldStream from "../old/Stream.js"
import * as Microtask from "./Microtask.js"

/** A slow reader gets the latest `capacity` values. `listen` returns the function that removes the listener. */
export const sliding = <A>(
  capacity: number,
  listen: (push: (value: A) => void, end: () => void) => () => void
): Stream.Stream<A> =>
  Stream.unwrap(Effect.suspend(() => {
    const values: Array<A> = []
    const ready = new Microtask.Latch()
    let isOver = false
    const push = (value: A): void => {
      if (isOver) return
      if (values.push(value) > capacity) values.shift()
      ready.openUnsafe()
    }
    const end = (): void => {
      isOver = true
      ready.openUnsafe()
    }
    const pull = ready.whenOpen(Effect.suspend(() => {
      if (!isOver) ready.closeUnsafe()
      return values.length > 0 ? Effect.succeed(Chunk.fromArrayUnsafe(values.splice(0))) : Effect.fail(Option.none())
    }))
    const listening = Effect.acquireRelease(Effect.sync(() => listen(push, end)), (remove) => Effect.sync(remove))
    return Effect.as(listening, OldStream.repeatEffectChunkOption(pull))
  }))
