/**
 * Waits after which a caller continues in its own async context. Effect 3 continues a fiber in the context of the code
 * that resumes it, and one batch of ours resumes the callers of many requests.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Scheduler from "effect/Scheduler"
import * as Stream from "effect/Stream"
import { bind } from "./AsyncContext.js"

/** Returns a function that resumes the running fiber in its present async context. */
export const ownResume: <A>(resume: (result: A) => void) => (result: A) => void = bind

/** `Effect.async` for a wait of the application's fibers. */
export const callback = <A, E = never>(
  register: (resume: (result: Effect.Effect<A, E>) => void) => Effect.Effect<void> | void
): Effect.Effect<A, E> => Effect.async<A, E>((resume) => register(bind(resume)))

/**
 * Gives an effect that brings a fiber back to the present async context, in a task. Any other scheduler than the default
 * one decides itself where its fibers run.
 */
const wayBack: Effect.Effect<Effect.Effect<void>> = Effect.withFiberRuntime((fiber) => {
  if (fiber.currentScheduler !== Scheduler.defaultScheduler) return Effect.succeed(Effect.void)
  const later = bind((task: () => void) => void Promise.resolve().then(task))
  return Effect.succeed(Effect.async<void>((resume) => later(() => resume(Effect.void))))
})

/** Returns to the caller's async context after an effect that waits in another way, as for a Deferred or a latch. */
export const returning = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.flatMap(wayBack, (back) => Effect.ensuring(effect, back))

/** Returns to the reader's async context with each chunk of a stream, and at its end. */
export const returningStream = <A, E, R>(stream: Stream.Stream<A, E, R>): Stream.Stream<A, E, R> =>
  Stream.unwrap(Effect.map(
    wayBack,
    (back) => Stream.ensuring(Stream.mapChunksEffect(stream, (chunk) => Effect.as(back, chunk)), back)
  ))
