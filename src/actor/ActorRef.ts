/**
 * References to actors, and the functions that send messages to them. A ref remains valid when its actor restarts.
 * After the actor has terminated, messages to it become dead letters.
 *
 * @since 0.1.0
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import type * as Schema from "effect/Schema"
import type * as Sink from "effect/Sink"
import * as Stream from "effect/Stream"
import { clampedMillis } from "../fibers/clamping.js"
import { fromText } from "../network/codec/tree/Schemas.js"
import type { ActorTerminated, AskTimeout, MailboxFull } from "./ActorError.js"
import { ActorSystem } from "./ActorSystem.js"
import type { Cell } from "./internal/Cell.js"
import { exported, parse } from "./internal/remote/addressCodec.js"
import { RefFromSelf } from "./internal/remote/refSchema.js"
import { telling } from "./internal/shortPath.js"
import { sinkOf } from "./internal/sink.js"
import { read } from "./internal/streams.js"
import {
  type ActorRef,
  type AnyRequest,
  type Behavior,
  type Failure,
  type Streamed,
  type Success,
  type Tagged,
  TypeId,
  type Verdict
} from "./internal/types.js"
import { askFromFiber } from "./internal/waits.js"

/** @since 0.1.0 */
export { type ActorRef, TypeId, type Verdict } from "./internal/types.js"

// a ref to an actor of this process is the cell itself, which saves one object per actor; any other ref is a RemoteRef
// with the same methods
const cellOf = (ref: ActorRef<never>): Cell => ref as unknown as Cell

/**
 * Sends a message synchronously and returns what happened to it. It never throws and never waits: a full mailbox with
 * the policy `suspend` drops the message.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, ActorRef } from "synod"
 *
 * class Order extends Actor.Message("Order", { item: Schema.String }) {}
 *
 * // forwards each order from a plain handler, which cannot run an Effect
 * const desk = (kitchen: ActorRef.ActorRef<Order>) =>
 *   Actor.make("Desk", { messages: [Order], initial: () => ({ refused: 0 }) }).on({
 *     Order: ({ refused }, order) => ({
 *       refused: ActorRef.unsafeTell(kitchen, order) === "enqueued" ? refused : refused + 1
 *     })
 *   })
 * ```
 *
 * @since 0.1.0
 * @category messaging
 */
export const unsafeTell: {
  <M extends Tagged>(message: M): (ref: ActorRef<M>) => Verdict
  <M extends Tagged>(ref: ActorRef<M>, message: M): Verdict
} = function(first: unknown, message?: Tagged): never {
  // `dual` is not used here, because all functions that it creates share their type feedback
  const verdict = message === undefined
    ? (ref: ActorRef<Tagged>) => cellOf(ref).tell(first as Tagged)
    : cellOf(first as ActorRef<Tagged>).tell(message)
  return verdict as never // the overloads declare which of the two results it is
}

/**
 * Sends a message. It is delivered at most once, and messages from one sender to one receiver keep their order. `tell`
 * waits only if the mailbox is full and has the policy `suspend`.
 *
 * A handler or `initial` does not wait for its own mailbox. Its messages may exceed the capacity by 65,536, and a further
 * one is a defect. A wait that would close a cycle of waiting actors is the defect `AskCycle`.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef } from "synod"
 *
 * class Line extends Actor.Message("Line", { text: Schema.String }) {}
 *
 * // waits whenever the mailbox is full
 * const send = (lines: ReadonlyArray<string>, writer: ActorRef.ActorRef<Line>) =>
 *   Effect.forEach(lines, (text) => ActorRef.tell(writer, new Line({ text })), { discard: true })
 * ```
 *
 * @since 0.1.0
 * @category messaging
 */
export const tell: {
  <M extends Tagged>(message: M): (ref: ActorRef<M>) => Effect.Effect<void>
  <M extends Tagged>(ref: ActorRef<M>, message: M): Effect.Effect<void>
} = function(first: unknown, message?: Tagged): never {
  // without `dual`, as in `unsafeTell`
  return (arguments.length < 2 ? tellOf(first as Tagged) : telling(first as Cell, message!)) as never
}

const tellOf = (message: Tagged) => (ref: ActorRef<Tagged>) => telling(cellOf(ref), message)

/**
 * The default timeout of an ask, in milliseconds: 5,000.
 *
 * @since 0.1.0
 * @category messaging
 */
export const defaultTimeoutMillis = 5_000

const timeoutOf = (options: AskOptions | undefined): number =>
  options?.timeout === undefined ? defaultTimeoutMillis : clampedMillis(options.timeout)

type Askable<Q extends Tagged> = Q extends AnyRequest ? Q
  : Q extends Streamed<unknown, unknown> ? `${Q["_tag"]} is answered with a stream: use ActorRef.stream`
  : `${Q["_tag"]} has no answer: use ActorRef.tell, or define it with Actor.Request`

const isDataFirst = (args: IArguments): boolean => typeof args[0] === "object" && args[0] !== null && TypeId in args[0]

/**
 * Sends a request and returns its answer. The default timeout is 5 seconds. It fails with the request's declared
 * failure, `ActorTerminated`, `AskTimeout` or `MailboxFull`.
 *
 * Interruption withdraws a request that is still in the mailbox. If its handler already runs, the handler completes and
 * the answer is dropped, unless the handler uses `Actor.interruptible`.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef } from "synod"
 *
 * class Deposit extends Actor.Message("Deposit", { amount: Schema.Int }) {}
 * class Withdraw extends Actor.Request("Withdraw", {
 *   payload: { amount: Schema.Int },
 *   success: Schema.Int,
 *   failure: Schema.Literal("NotEnough")
 * }) {}
 *
 * const program = (account: ActorRef.ActorRef<Deposit | Withdraw>) =>
 *   Effect.gen(function*() {
 *     yield* ActorRef.tell(account, new Deposit({ amount: 30 })) // handled first
 *     return yield* ActorRef.ask(account, new Withdraw({ amount: 10 }), { timeout: "1 second" })
 *   })
 * ```
 *
 * @since 0.1.0
 * @category messaging
 */
export const ask: {
  <Q extends Tagged & AnyRequest>(
    request: Q,
    options?: AskOptions
  ): (ref: ActorRef<Q>) => Effect.Effect<Success<Q>, Failure<Q> | ActorTerminated | AskTimeout | MailboxFull>
  <Q extends Tagged & AnyRequest>(
    ref: ActorRef<Q>,
    request: Q,
    options?: AskOptions
  ): Effect.Effect<Success<Q>, Failure<Q> | ActorTerminated | AskTimeout | MailboxFull>
  // The compiler explains a wrong call by the last overloads. The first two also accept a type parameter as `Q`.
  <Q extends Tagged>(
    request: Askable<Q>,
    options?: AskOptions
  ): (ref: ActorRef<Q>) => Effect.Effect<Success<Q>, Failure<Q> | ActorTerminated | AskTimeout | MailboxFull>
  <Q extends Tagged>(
    ref: ActorRef<NoInfer<Q>>,
    request: Askable<Q>,
    options?: AskOptions
  ): Effect.Effect<Success<Q>, Failure<Q> | ActorTerminated | AskTimeout | MailboxFull>
} = dual(
  isDataFirst,
  (ref: ActorRef<never>, request: Tagged, options?: AskOptions) =>
    // the cell returns the result of this request's handler, whose types were checked at its definition
    askFromFiber(
      cellOf(ref),
      request,
      timeoutOf(options)
    ) as Effect.Effect<never>
)

/**
 * @since 0.1.0
 * @category models
 */
export interface AskOptions {
  readonly timeout?: Duration.Input | undefined
}

/**
 * Sends a request that `Actor.StreamRequest` created, and returns the stream with which the actor answers. Each run of
 * the stream sends the request again. `timeout` limits only the time until the handler has answered, and defaults to 5
 * seconds.
 *
 * The elements arrive in order, each once. If the actor stops or restarts before the end, or its node cannot be reached,
 * the stream fails with `ActorTerminated`.
 *
 * @example
 * ```ts
 * import { Schema, Stream } from "effect"
 * import { Actor, ActorRef } from "synod"
 *
 * class Lines extends Actor.StreamRequest("Lines", { success: Schema.String }) {}
 *
 * const head = (file: ActorRef.ActorRef<Lines>) =>
 *   ActorRef.stream(file, new Lines()).pipe(Stream.take(10), Stream.runCollect)
 * ```
 *
 * @since 0.3.0
 * @category messaging
 */
export const stream: {
  <Q extends Streamed<unknown, unknown>>(
    request: Q,
    options?: AskOptions
  ): (
    ref: ActorRef<Q>
  ) => Stream.Stream<Stream.Success<Success<Q>>, Failure<Q> | ActorTerminated | AskTimeout | MailboxFull>
  <Q extends Streamed<unknown, unknown>>(
    ref: ActorRef<Q>,
    request: Q,
    options?: AskOptions
  ): Stream.Stream<Stream.Success<Success<Q>>, Failure<Q> | ActorTerminated | AskTimeout | MailboxFull>
} = dual(
  isDataFirst,
  (ref: ActorRef<never>, request: Tagged, options?: AskOptions) =>
    Stream.unwrap(Effect.map(
      askFromFiber(cellOf(ref), request, timeoutOf(options)),
      // the answer is the ref of a source, whose elements have the types of this request
      (source) => read(cellOf(ref), request, source as Cell) as Stream.Stream<never>
    ))
)

/**
 * Returns a Sink that tells each element to an actor. Like `tell`, it waits while the mailbox is full and has the policy
 * `suspend`. It fails with `ActorTerminated` if the actor terminates or its node cannot be reached.
 *
 * The Sink is done when it has sent the last message. The actor may not have handled it yet.
 *
 * @example
 * ```ts
 * import { Schema, Stream } from "effect"
 * import { Actor, ActorRef } from "synod"
 *
 * class Line extends Actor.Message("Line", { text: Schema.String }) {}
 *
 * const copy = (lines: Stream.Stream<string>, writer: ActorRef.ActorRef<Line>) =>
 *   lines.pipe(Stream.map((text) => new Line({ text })), Stream.run(ActorRef.sink(writer)))
 * ```
 *
 * @since 0.3.0
 * @category messaging
 */
export const sink = <M extends Tagged>(ref: ActorRef<M>): Sink.Sink<void, M, never, ActorTerminated> =>
  sinkOf(cellOf(ref))

const RefFromString = fromText(RefFromSelf, "the address of an actor", (text) => {
  const address = parse(text)
  return address && Effect.map(ActorSystem, (system) => system.refAt(address))
}, exported)

/**
 * Returns the Schema of refs to actors with this behaviour. Use it to put a ref into a message, or to store one. Pass a
 * function if the behaviour is defined later. If the messages of two actors refer to each other, name the messages
 * instead: `ActorRef.schema<Ping | Stop>()`.
 *
 * The encoded form is the text `node/path#incarnation`. A decoded ref belongs to the system that decodes it. It is the
 * same object each time. On the actor's own node it is the original ref; on other nodes its messages cross the network. Messages become dead letters
 * if the actor has terminated or if one of the two nodes has no network.
 *
 * @example
 * ```ts
 * import { Actor, ActorRef } from "synod"
 * import { Schema } from "effect"
 *
 * class News extends Actor.Message("News", { text: Schema.String }) {}
 * const Reader = Actor.make("Reader", { messages: [News], initial: () => 0 }).on({ News: (read) => read + 1 })
 *
 * export class Subscribe extends Actor.Message("Subscribe", { reader: ActorRef.schema(Reader) }) {}
 * ```
 *
 * @since 0.1.0
 * @category schemas
 */
export const schema = <M, E = never, R = never>(
  _behavior?: Behavior<M, E, R> | (() => Behavior<M, E, R>)
): Schema.Codec<ActorRef<M>, string, ActorSystem, ActorSystem> =>
  // the behaviour only provides the type; the receiving node checks each message on arrival
  RefFromString as unknown as Schema.Codec<ActorRef<M>, string, ActorSystem, ActorSystem>
