/** The types of handlers that are generator functions. */
import type * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import type { Reply, Step } from "../Actor.js"
import type { AnyRequest, Failure, Streamed, Success, Tagged } from "./messages.js"

/** The result of a generator function that yields Effects. */
export type Program<A, E> = Generator<Effect.Effect<unknown, E, unknown>, A, never>

/** What the handler of a job returns. Its actor handles the result of an Effect, or each element of a Stream. */
export type JobWork<M, R = unknown> =
  | Effect.Effect<M | void, unknown, R>
  | Program<M | void, unknown>
  | Stream.Stream<M, unknown, R>

type ProgramOf<S, M> = M extends AnyRequest | Streamed<unknown, unknown> ? Program<Reply<Success<M>, S>, Failure<M>>
  : Program<S, never>

/** Like the public `Handlers`, whose users may call the functions and expect no generator. */
export type AnyHandlers<S, M extends Tagged> = {
  readonly [Tag in M["_tag"]]: (
    state: S,
    message: Extract<M, { readonly _tag: Tag }>
  ) => Step<S, Extract<M, { readonly _tag: Tag }>> | ProgramOf<S, Extract<M, { readonly _tag: Tag }>>
}

type ContextOfYields<Y> = Y extends Effect.Effect<unknown, unknown, infer R> ? R : never

type ContextOf<O> = O extends Effect.Effect<infer _A, infer _E, infer R> ? R
  : O extends Stream.Stream<infer _A, infer _E, infer R> ? R
  : O extends Generator<infer Y, unknown, never> ? ContextOfYields<Y>
  : never

/** The services that the functions of an object need. */
export type Needs<H> = {
  readonly [K in keyof H]: H[K] extends (...args: never) => infer O ? ContextOf<O> : never
}[keyof H]
