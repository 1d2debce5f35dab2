/** The parts of a transaction over durable actors. `DurableActor` exports their types. */
import type { Tagged } from "./messages.js"

/**
 * A message for one actor in a transaction. Its answer is `A`, and its declared failure `E`.
 *
 * @since 0.5.0
 * @category models
 */
export interface Part<out A = unknown, out E = unknown> {
  readonly type: string
  readonly id: string
  readonly message: Tagged
  /** These fields exist in the type only. */
  readonly _A?: () => A
  readonly _E?: () => E
}

export type AnswersOf<Parts extends ReadonlyArray<Part>> = {
  -readonly [Index in keyof Parts]: Parts[Index] extends Part<infer A> ? A : never
}

export type FailureOf<P> = P extends Part<unknown, infer E> ? E : never

/**
 * The messages of which an actor gets exactly one when its transaction has ended. `E` is a declared failure of the parts.
 *
 * @since 0.5.0
 * @category models
 */
export interface TransactionOutcomes<M, E> {
  /** All parts have taken effect. */
  readonly onCommit: M
  /** No part has taken effect, and none will. */
  readonly onAbort: M
  /** Replaces `onAbort` if a part has failed with an error of this tag. */
  readonly onFailure?: { readonly [Tag in Extract<E, Tagged>["_tag"]]?: M | undefined } | undefined
}
