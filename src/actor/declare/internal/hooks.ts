/** The types of `initial` and `stopping` of an actor in memory. `I` and `Stop` are what these functions return. */
import type * as Effect from "effect/Effect"
import type { Program } from "./generators.js"
import type { NotAState, StateOf } from "./state.js"

type AnyEffect = Effect.Effect<unknown, unknown, unknown>
type ErrorOf<O> = O extends Effect.Effect<infer _A, infer E, infer _R> ? E : never
type ContextOf<O> = O extends Effect.Effect<infer _A, infer _E, infer R> ? R : never

/** Replaces a generator of Effects with the Effect that runs it. */
type Lifted<O> = unknown extends O ? O
  : O extends Generator<infer Y extends AnyEffect, infer A, never> ? Effect.Effect<A, ErrorOf<Y>, ContextOf<Y>>
  : O

/** What `initial` may return: a state, an Effect of it, or a generator that ends with it. */
export type Initial<I> = I & NotAState<Lifted<I>>

/** What `stopping` may return. */
export type Stopping = Effect.Effect<void, never, unknown> | Program<void, never>

export type InitialState<I> = StateOf<Lifted<I>>
export type InitialError<I> = ErrorOf<Lifted<I>>

/** The services that `initial` or `stopping` needs. */
export type HookNeeds<O> = ContextOf<Lifted<O>>
