/**
 * Handlers that are interrupted when their asker stops waiting. Only these handlers pay for it, with one more fiber and
 * a hook in their ask.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Microtask from "../../fibers/Microtask.js"
import { askOf, onLeave } from "./actorFiber.js"
import { askerGone } from "./DeclaredFailures.js"
import { type AnyFiber, ended, interrupt } from "./fiber.js"

/**
 * Runs `effect` and returns its result. If the asker stops waiting, interrupts `effect`, waits for its finalizers, and
 * dies with `askerGone`.
 */
export const whileAsked = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber<A, E, R>((fiber) => {
    const ask = askOf(fiber as AnyFiber)
    if (ask === undefined || ask.answered) return effect // the message was told, or the request already has its answer
    if (!ask.isWanted()) return Effect.die(askerGone)
    return Effect.uninterruptibleMask((restore) =>
      Effect.flatMap(Microtask.forkChild(restore(effect)), (child) => {
        let left = false
        onLeave(ask, () => {
          left = true
          interrupt(child)
        })
        const end = Effect.onInterrupt(
          restore(Microtask.awaitFiber(child)),
          () => Effect.andThen(Effect.sync(() => interrupt(child)), ended(child))
        )
        return Effect.flatMap(end, (exit) =>
          left && Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)
            ? Effect.die(askerGone)
            : exit)
      })
    )
  })
