/**
 * The classes of messages, and the behaviours of the actors that handle them.
 *
 * `Actor.make(...).on(...)` takes two calls, so that TypeScript infers the state, answers, failures and requirements
 * exactly.
 *
 * @since 0.1.0
 */
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { Reason } from "./DeathWatch.js"
import { Answered, later as makeLater } from "./internal/Envelope.js"
import { whileAsked } from "./internal/interruption.js"
import { makeClass } from "./internal/messageClass.js"
import type { NotAState, StateOf } from "./internal/state.js"
import { makeStreamClass } from "./internal/streams.js"
import type {
  AnyClass,
  AnyRequest,
  Asked,
  Behavior,
  Definition,
  Failure,
  Streamed,
  Success,
  Tagged
} from "./internal/types.js"
import type { Self } from "./Self.js"

/** @since 0.1.0 */
export type { AnyRequest, Asked, Failure, Success, Tagged } from "./internal/types.js"

/** @since 0.3.0 */
export type { Streamed } from "./internal/types.js"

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
 * By default a request has no fields and no declared failure.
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
  FI = never
>(tag: Tag, options: {
  readonly success: Schema.Schema<A, I, unknown>
  readonly failure?: Schema.Schema<F, FI, unknown>
  readonly payload?: Fields
}): MessageClass<Tag, Fields, Asked<A, F>> =>
  // the answer exists in the type only; no instance carries it
  makeClass(tag, options.payload ?? {}, {
    success: options.success,
    failure: options.failure ?? Schema.Never
  }) as MessageClass<Tag, Fields, Asked<A, F>>

/**
 * Creates the class of a request whose answer is a stream. `success` is the Schema of one element. The handler replies
 * with a `Stream`, and `ActorRef.stream` reads it.
 *
 * The stream runs beside the actor, which handles further messages meanwhile. It runs at most 64 elements or one chunk
 * ahead of its reader, and ends when the reader leaves, or when the actor stops or restarts.
 *
 * @example
 * ```ts
 * import { Actor } from "synod"
 * import { Schema, Stream } from "effect"
 *
 * class Count extends Actor.StreamRequest("Count", { payload: { to: Schema.Int }, success: Schema.Int }) {}
 *
 * export const Counter = Actor.make("Counter", { messages: [Count], initial: () => 0 }).on({
 *   Count: (readers, { to }) => Actor.reply(Stream.range(1, to), readers + 1)
 * })
 * ```
 *
 * @since 0.3.0
 * @category constructors
 */
export const StreamRequest = <
  const Tag extends string,
  A,
  I,
  Fields extends Schema.Struct.Fields = {},
  F = never,
  FI = never
>(tag: Tag, options: {
  readonly success: Schema.Schema<A, I, unknown>
  readonly failure?: Schema.Schema<F, FI, unknown>
  readonly payload?: Fields
}): MessageClass<Tag, Fields, Streamed<A, F>> =>
  // the answer exists in the type only; no instance carries it
  makeStreamClass(tag, options.payload ?? {}, options.success, options.failure ?? Schema.Never) as MessageClass<
    Tag,
    Fields,
    Streamed<A, F>
  >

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
 * Sets the next state without an answer. The actor answers later with `self.reply(request, exit)`. If it stops or
 * restarts before that, the request fails with `ActorTerminated`.
 *
 * @example
 * ```ts
 * import { Exit, Schema } from "effect"
 * import { Actor } from "synod"
 *
 * class Wait extends Actor.Request("Wait", { success: Schema.Void }) {}
 * class Open extends Actor.Message("Open") {}
 *
 * // answers everybody who waits when the gate opens
 * const Gate = Actor.make("Gate", { messages: [Wait, Open], initial: (): ReadonlyArray<Wait> => [] }).on((self) => ({
 *   Wait: (waiting, request) => Actor.later([...waiting, request]),
 *   Open: (waiting) => {
 *     for (const request of waiting) self.reply(request, Exit.void)
 *     return []
 *   }
 * }))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const later = <S>(next: S): Reply<never, S> => makeLater(next)

/**
 * Makes `effect` interruptible when the asker of the current request is interrupted or times out. The finalizers of
 * `effect` then run, the actor keeps the state from before the request, and it handles its next message. Without
 * `interruptible` a running handler always completes.
 *
 * It can wrap a whole handler or a part of one, and has no effect for messages without an answer. `effect` runs in its
 * own fiber. Therefore a cycle of asks through it ends by timeout, not with `AskCycle`.
 *
 * @example
 * ```ts
 * import { Actor } from "synod"
 * import { Effect, Schema } from "effect"
 *
 * class Search extends Actor.Request("Search", { payload: { word: Schema.String }, success: Schema.Int }) {}
 * declare const search: (word: string) => Effect.Effect<number>
 *
 * export const Searcher = Actor.make("Searcher", { messages: [Search], initial: () => 0 }).on({
 *   Search: (searches, { word }) =>
 *     Actor.interruptible(Effect.map(search(word), (found) => Actor.reply(found, searches + 1)))
 * })
 * ```
 *
 * @since 0.1.0
 * @category combinators
 */
export const interruptible: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R> = whileAsked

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

type ErrorOf<I> = I extends Effect.Effect<infer _S, infer E, infer _R> ? E : never
type ContextOf<I> = I extends Effect.Effect<infer _S, infer _E, infer R> ? R : never
type Required<H> = { readonly [K in keyof H]: H[K] extends (...args: never) => infer O ? ContextOf<O> : never }[keyof H]

/** @since 0.1.0 */
export type { Behavior, Definition } from "./internal/types.js"

/**
 * Creates a behaviour with the given name. Call `.on(handlers)` on the result to complete it.
 *
 * - `private` lists further messages, such as those of timers, watches and `pipe`. Only `self` and `self.ref` accept
 *   them; they are not part of the type of other refs.
 * - `initial` returns the first state, or an Effect of it. It runs at the start and at each restart. Its failure at the
 *   start fails `spawn`.
 * - `stopping` runs once with the last state, before the last Scope closes.
 * - `afterBatch` receives the state after each batch of messages, and before the actor waits for the first time after a
 *   start or restart. It returns the next state, as a plain value. A driver uses it to write the results of many
 *   messages together.
 *
 * A state cannot be an Effect. TypeScript infers `never[]` for a literal `[]`, so annotate its type.
 *
 * @example
 * ```ts
 * import { Actor } from "synod"
 * import { Schema } from "effect"
 *
 * class Deposit extends Actor.Message("Deposit", { amount: Schema.Int }) {}
 * class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}
 *
 * export const Account = Actor.make("Account", { messages: [Deposit, Balance], initial: () => 0 }).on({
 *   Deposit: (balance, { amount }) => balance + amount,
 *   Balance: (balance) => Actor.reply(balance, balance)
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <
  const Classes extends ReadonlyArray<AnyClass>,
  I,
  RS = never,
  const Private extends ReadonlyArray<AnyClass> = []
>(name: string, options: {
  readonly messages: Classes
  readonly private?: Private
  readonly initial: (self: Self<InstanceType<Classes[number] | Private[number]>>) => I & NotAState<I>
  readonly stopping?: (state: StateOf<I>, reason: Reason) => Effect.Effect<void, never, RS>
  readonly afterBatch?: (state: StateOf<I>) => StateOf<I>
}): {
  readonly on: <const H extends Handlers<StateOf<I>, InstanceType<Classes[number] | Private[number]>>>(
    handlers: H | ((self: Self<InstanceType<Classes[number] | Private[number]>>) => H)
  ) => Behavior<
    InstanceType<Classes[number]>,
    ErrorOf<I>,
    Exclude<ContextOf<I> | Required<H> | RS, Scope.Scope>
  >
} => ({
  on: (handlers) => ({
    name,
    messages: options.messages,
    // the cell passes each handler the state that the last one returned; the type system cannot express this
    definition: {
      name,
      messages: [...options.messages, ...options.private ?? []],
      initial: options.initial,
      handlers,
      stopping: options.stopping,
      afterBatch: options.afterBatch
    } as unknown as Definition
  })
})
