import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import { dispatcherOf } from "../fibers/resumption.js"

export * from "effect/Queue"
export { offerUnsafe as unsafeOffer } from "effect/Queue"

/** A queue wakes its takers through its dispatcher. */
export const make = <A, E = never>(options?: Parameters<typeof Queue.make>[0]): Effect.Effect<Queue.Queue<A, E>> =>
  Effect.withFiber((fiber) =>
    Effect.map(Queue.make<A, E>(options), (queue) => Object.assign(queue, { dispatcher: dispatcherOf(fiber) }))
  )

export const unbounded = <A>(): Effect.Effect<Queue.Queue<A>> => make<A>()

export const sliding = <A>(capacity: number): Effect.Effect<Queue.Queue<A>> =>
  make<A>({ capacity, strategy: "sliding" })

export const dropping = <A>(capacity: number): Effect.Effect<Queue.Queue<A>> =>
  make<A>({ capacity, strategy: "dropping" })

export const bounded = <A>(capacity: number): Effect.Effect<Queue.Queue<A>> => make<A>({ capacity })
