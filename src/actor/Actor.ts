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
import type { MessageClass, Reply } from "./declare/Actor.js"
import type { AnyHandlers, Needs } from "./declare/internal/generators.js"
import type { HookNeeds, Initial, InitialError, InitialState, Stopping } from "./declare/internal/hooks.js"
import { later as makeLater } from "./internal/Envelope.js"
import { runnableInitial, runnableStopping } from "./internal/generators.js"
import { whileAsked } from "./internal/interruption.js"
import { makeStreamClass } from "./internal/streams.js"
import type { AnyClass, Behavior, Definition, Streamed } from "./internal/types.js"
import type { Self } from "./Self.js"

/** @since 0.1.0 */
export type { AnyRequest, Asked, Failure, Success, Tagged } from "./internal/types.js"

/** @since 0.3.0 */
export type { Streamed } from "./internal/types.js"

/** @since 0.1.0 */
export { Message, reply, Request } from "./declare/Actor.js"
/** @since 0.1.0 */
export type { Handlers, MessageClass, Reply, Step } from "./declare/Actor.js"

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
  readonly success: Schema.Codec<A, I, unknown, unknown>
  readonly failure?: Schema.Codec<F, FI, unknown, unknown>
  readonly payload?: Fields
}): MessageClass<Tag, Fields, Streamed<A, F>> =>
  // the answer exists in the type only; no instance carries it
  makeStreamClass(tag, options.payload ?? {}, options.success, options.failure ?? Schema.Never) as MessageClass<
    Tag,
    Fields,
    Streamed<A, F>
  >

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
 * `initial` and `stopping` can be generator functions that yield Effects, as handlers can.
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
  Stop extends Stopping = never,
  const Private extends ReadonlyArray<AnyClass> = []
>(name: string, options: {
  readonly messages: Classes
  readonly private?: Private
  readonly initial: (self: Self<InstanceType<Classes[number] | Private[number]>>) => Initial<I>
  readonly stopping?: (state: InitialState<I>, reason: Reason) => Stop
  readonly afterBatch?: (state: InitialState<I>) => InitialState<I>
}): {
  readonly on: <const H extends AnyHandlers<InitialState<I>, InstanceType<Classes[number] | Private[number]>>>(
    handlers: H | ((self: Self<InstanceType<Classes[number] | Private[number]>>) => H)
  ) => Behavior<
    InstanceType<Classes[number]>,
    InitialError<I>,
    Exclude<HookNeeds<I> | Needs<H> | HookNeeds<Stop>, Scope.Scope>
  >
} => ({
  on: (handlers) => ({
    name,
    messages: options.messages,
    // the cell passes each handler the state that the last one returned; the type system cannot express this
    definition: {
      name,
      messages: [...options.messages, ...options.private ?? []],
      initial: runnableInitial(name, options.initial),
      handlers,
      stopping: runnableStopping(options.stopping),
      afterBatch: options.afterBatch
    } as unknown as Definition
  })
})
