/** The types of messages and requests. `Actor` exports them. */
import type * as Stream from "effect/Stream"

declare const Answer: unique symbol

/**
 * A request: a message that the actor answers with an `A` or with the declared failure `F`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Asked<out A, out F> {
  readonly _tag: string
  /** A phantom: it exists in the type only. */
  readonly [Answer]: readonly [A, F]
}

declare const Elements: unique symbol

/**
 * A request that the actor answers with a stream of `A`, which can fail with `F`.
 *
 * @since 0.3.0
 * @category models
 */
export interface Streamed<out A, out F> {
  readonly _tag: string
  /** A phantom: it exists in the type only. */
  readonly [Elements]: readonly [A, F]
}

/**
 * Any message: an object with a `_tag`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Tagged {
  readonly _tag: string
}

/**
 * The type of a request's answer. It is `never` for a message without an answer.
 *
 * @since 0.1.0
 * @category models
 */
export type Success<M> = M extends Asked<infer A, infer _F> ? A
  : M extends Streamed<infer A, infer F> ? Stream.Stream<A, F>
  : never

/**
 * The type of a request's declared failure. It is `never` for a message without an answer.
 *
 * @since 0.1.0
 * @category models
 */
export type Failure<M> = M extends Asked<infer _A, infer F> ? F
  : M extends Streamed<infer _A, infer F> ? F
  : never

/**
 * Any request that `Actor.Request` has made.
 *
 * @since 0.1.0
 * @category models
 */
export type AnyRequest = Asked<unknown, unknown>

/** Any message class, also one made by `Schema.TaggedClass`. */
export type AnyClass = abstract new(...args: never) => Tagged
