/**
 * The classes of messages, without the runtime. `Actor` of `synod` has the same functions.
 *
 * @since 0.4.0
 */
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Answered } from "./internal/Answered.js"
import { makeClass } from "./internal/messageClass.js"
import type { AnyRequest, Asked, Failure, Streamed, Success, Tagged } from "./internal/messages.js"

/** @since 0.4.0 */
export type { AnyRequest, Asked, Failure, Success, Tagged } from "./internal/messages.js"

type Arguments<Fields extends Schema.Struct.Fields> = [keyof Fields] extends [never] ? []
  : [fields: Schema.Struct.Type<Fields>]

/**
 * The class of a message. Its constructor only assigns the fields, because validation costs 60 times as much. The codec
 * validates with `schema`.
 *
 * @since 0.1.0
 * @category models
 */
export interface MessageClass<Tag extends string, Fields extends Schema.Struct.Fields, Extra = unknown> {
  new(...args: Arguments<Fields>): { readonly _tag: Tag } & Readonly<Schema.Struct.Type<Fields>> & Extra
  readonly _tag: Tag
  readonly schema: Schema.Struct<Fields>
}

/**
 * Creates the class of a message without an answer. `fields` are its Schema fields; by default it has none. The
 * constructor checks no value and applies no default of a field.
 *
 * @example
 * ```ts
 * import { Actor } from "synod"
 * import { Schema } from "effect"
 *
 * export class Deposit extends Actor.Message("Deposit", { amount: Schema.Int }) {}
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const Message = <const Tag extends string, Fields extends Schema.Struct.Fields = {}>(
  tag: Tag,
  fields?: Fields
): MessageClass<Tag, Fields> =>
  // the class is built at runtime, so its static type must be declared
  makeClass(tag, fields ?? {}) as MessageClass<Tag, Fields>

/**
 * Creates the class of a request. `payload` contains its fields; `success` and `failure` are the Schemas of its answer.
 * By default a request has no fields and no declared failure. The class has these Schemas as `schema`, `success` and
 * `failure`, so an endpoint of `HttpApi` or an `Rpc` can use them too.
 *
 * @example
 * ```ts
 * import { Actor } from "synod"
 * import { Schema } from "effect"
 *
 * export class Withdraw extends Actor.Request("Withdraw", {
 *   payload: { amount: Schema.Int },
 *   success: Schema.Int,
 *   failure: Schema.String
 * }) {}
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const Request = <
  const Tag extends string,
  A,
  I,
  Fields extends Schema.Struct.Fields = {},
  F = never,
  FI = never,
  // these come last, because programs may give the others explicitly
  SuccessSchema = Schema.Codec<A, I, unknown, unknown>,
  FailureSchema = [F] extends [never] ? typeof Schema.Never : Schema.Codec<F, FI, unknown, unknown>
>(tag: Tag, options: {
  readonly success: SuccessSchema & Schema.Codec<A, I, unknown, unknown>
  readonly failure?: FailureSchema & Schema.Codec<F, FI, unknown, unknown>
  readonly payload?: Fields
}): MessageClass<Tag, Fields, Asked<A, F>> & { readonly success: SuccessSchema; readonly failure: FailureSchema } =>
  // the class is built at runtime, and no instance carries the answer of its type
  makeClass(tag, options.payload ?? {}, {
    success: options.success,
    failure: options.failure ?? Schema.Never
  }) as never

/**
 * The result of a request's handler: an answer and the next state. `later` returns one without an answer.
 *
 * @since 0.1.0
 * @category models
 */
export interface Reply<out A, out S> {
  readonly value: A
  readonly next: S
}

/**
 * Answers a request with `value` and sets the actor's next state.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor } from "synod"
 *
 * class Next extends Actor.Request("Next", { success: Schema.Int, failure: Schema.String }) {}
 *
 * // numbers invoices, and refuses the request when the numbers are used up
 * export const Numbers = Actor.make("Numbers", { messages: [Next], initial: () => 1 }).on({
 *   Next: (next) => next > 9_999 ? Effect.fail("no number is left") : Actor.reply(next, next + 1)
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const reply = <A, S>(value: A, next: S): Reply<A, S> => new Answered(value, next)

/**
 * The result of a handler for a message of type `M` in the state `S`. A plain value is the fastest. An Effect runs in
 * the actor's fiber while the mailbox waits; its Scope closes when the actor stops or restarts.
 *
 * @since 0.1.0
 * @category models
 */
export type Step<S, M> = M extends AnyRequest | Streamed<unknown, unknown>
  ? Reply<Success<M>, S> | Effect.Effect<Reply<Success<M>, S>, Failure<M>, unknown>
  : S | Effect.Effect<S, never, unknown>

/**
 * The handlers of an actor: one for each message tag.
 *
 * @since 0.1.0
 * @category models
 */
export type Handlers<S, M extends Tagged> = {
  readonly [Tag in M["_tag"]]: (
    state: S,
    message: Extract<M, { readonly _tag: Tag }>
  ) => Step<S, Extract<M, { readonly _tag: Tag }>>
}
