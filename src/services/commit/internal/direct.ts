/**
 * Effects that only pass a request on and wait for a callback. A caller that has no fiber can run one without starting
 * a fiber, which costs more than a step of a store.
 *
 * @internal
 */
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Microtask from "../../../fibers/Microtask.js"

/** Calls back once, perhaps before it returns. It does not throw, and cannot be cancelled. */
type Call<A, E> = (onExit: (exit: Exit.Exit<A, E>) => void) => void

const key = Symbol("synod/direct")

type Marked<A, E> = Effect.Effect<A, E> & { [key]?: Call<A, E> }

/** Returns the effect of a call. */
export const direct = <A, E>(call: Call<A, E>): Effect.Effect<A, E> => {
  const effect: Marked<A, E> = Microtask.callback<A, E>((resume) => call(resume))
  effect[key] = call
  return effect
}

/** Returns the call of a result of `direct`, and `undefined` for any other effect, also for one that wraps it. */
export const callOf = <A, E>(effect: Marked<A, E>): Call<A, E> | undefined => effect[key]
