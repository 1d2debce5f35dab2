/** Effect 4 itself continues a fiber in the async context in which it began to wait. */
import type * as Stream from "effect/Stream"
import * as Effect from "./effect/Effect.js"

export const ownResume = <A>(resume: (result: A) => void): (result: A) => void => resume

export const callback: <A, E = never>(
  register: (resume: (result: Effect.Effect<A, E>) => void) => Effect.Effect<void> | void
) => Effect.Effect<A, E> = Effect.async

export const returning = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => effect

export const returningStream = <A, E, R>(stream: Stream.Stream<A, E, R>): Stream.Stream<A, E, R> => stream
