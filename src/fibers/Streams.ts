/**
 * A stream of the values of a callback. Unlike with `Stream.callback`, the listener is there before the first pull
 * returns, and the reader never runs on the stack of the code that pushes a value.
 *
 * @internal
 */
import { isArrayNonEmpty } from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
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
      const batch = values.splice(0)
      return isArrayNonEmpty(batch) ? Effect.succeed(batch) : Cause.done()
    }))
    const listening = Effect.acquireRelease(Effect.sync(() => listen(push, end)), (remove) => Effect.sync(remove))
    return Effect.as(listening, Stream.fromPull(Effect.succeed(pull)))
  }))
