/**
 * Durable actors. Such an actor has an id, starts on demand, and survives the loss of its node. `DurableActors.layer`
 * runs them on an `ActorStore`.
 *
 * Guarantee: the state, the answer, the sends, the reminders, the events and the jobs of a step become durable together
 * or not at all, and none of them leaves the actor before that. An `ask` or a `tell` in a handler is no part of the
 * step: it leaves before the commit, and keeps its effect if the step fails. A message takes effect at most once, and
 * exactly once if it is answered or was sent by an actor. Model: that of the store. Nodes may crash and pause, and
 * clocks may be wrong. A `transaction` commits the steps of several actors together.
 *
 * @example
 * ```ts
 * import { Effect, Layer, Schema } from "effect"
 * import { Actor, ActorStore, DurableActor, DurableActors } from "synod"
 *
 * class Add extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Schema.Int }) {}
 *
 * const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
 *   Add: (count, { by }) => Actor.reply(count + by, count + by)
 * })
 *
 * const program = Effect.flatMap(DurableActor.ref(Counter, "visits"), DurableActor.ask(new Add({ by: 1 })))
 * Effect.runPromise(Effect.provide(program, Layer.provide(DurableActors.layer([Counter]), ActorStore.layerMemory)))
 * ```
 *
 * @since 0.3.0
 */
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import type * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import type { AnyRequest, Failure, Success, Tagged } from "../../actor/Actor.js"
import { make as declare } from "../../actor/declare/DurableActor.js"
import type { AnswersOf, FailureOf, Part } from "../../actor/declare/internal/transactions.js"
import type { OutcomeUnknown } from "../../services/consensus/ReplicatedStateMachine.js"
import * as calls from "./internal/calls/calls.js"
import * as inspection from "./internal/calls/inspection.js"
import { type CronOptions, cronTask } from "./internal/cronTask.js"
import type { EventsLost, Refused, StepFailed } from "./internal/errors.js"
import * as subscriptions from "./internal/events/subscriptions.js"
import { DurableActors } from "./internal/node.js"
import { typeOf } from "./internal/schemas/ActorType.js"
import type { ActorStoreError } from "./internal/stores/types.js"
import { PartImpl } from "./internal/transactions/parts.js"
import { transact } from "./internal/transactions/transact.js"
import type { Behavior, Type } from "./internal/types.js"

/** @since 0.3.0 */
export type { CallOptions, Numbered } from "./internal/calls/calls.js"
/** @since 0.10.0 */
export type { Frequency } from "./internal/runtime/callOptions.js"
/** @since 0.7.0 */
export type { CronOptions } from "./internal/cronTask.js"
/** @since 0.3.0 */
export { EventsLost, Refused, StepFailed } from "./internal/errors.js"
/** @since 0.3.0 */
export type { Behavior, JobContext, Self, Type, When } from "./internal/types.js"
/** @since 0.4.0 */
export type { JobOptions } from "./internal/types.js"
/** @since 0.4.0 */
export type { Collection, CollectionSchema, Range } from "../../actor/declare/internal/collections.js"
/** @since 0.5.0 */
export type { Part, TransactionOutcomes } from "../../actor/declare/internal/transactions.js"
/** @since 0.3.0 */
export { OutcomeUnknown } from "../../services/consensus/ReplicatedStateMachine.js"

/** @since 0.3.0 */
export type { Declaration } from "../../actor/declare/DurableActor.js"
/** @since 0.4.0 */
export { expose, type Exposed, GatewayRefused, map } from "../../actor/declare/DurableActor.js"

/**
 * Declares a type of durable actors. Call `.on(handlers)` on the result to complete it. The handlers are those of
 * `Actor.make`, except that a request is always answered by its own step. The Scope of a step closes when the step
 * fails, or when the actor sleeps or moves.
 *
 * Throws a `RangeError` for an unknown or invalid option, or for a migration that does not come from a lower version of
 * this type, and a `CodecError` for a Schema that it cannot encode. A node compares the Schemas with the stored data
 * when it starts.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, DurableActor } from "synod"
 *
 * class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
 *
 * export const Account = DurableActor.make("Account", { messages: [Deposit], state: Schema.Int, initial: () => 0 }).on({
 *   Deposit: (balance, { amount }) => Actor.reply(balance + amount, balance + amount) // the answer, and the next state
 * })
 * ```
 *
 * @since 0.3.0
 * @category constructors
 */
export const make: typeof declare = (name, options) => {
  const declaration = declare(name, options)
  typeOf(declaration.declared)
  return declaration
}

/**
 * Declares a task that runs once in the cluster at each time of a cron expression. Add the result to the list of
 * `ActorNode.layer`, and it starts by itself. A task that is a function gets its scheduled time.
 *
 * Each run is a job, so a crash of its host repeats it: use the scheduled time as an idempotency key. A run that fails is
 * retried until the next time. Of the times that pass during an outage or during a run, only the latest gets a run,
 * and `missed` decides about the others.
 *
 * Throws a `RangeError` for an invalid expression or time zone.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { ActorNode, DurableActor } from "synod"
 *
 * const Report = DurableActor.cron("nightly-report", "0 3 * * *", (time) => Effect.log(`report of ${time.toISOString()}`))
 *
 * export const main = ActorNode.layer([Report])
 * ```
 *
 * @since 0.7.0
 * @category constructors
 */
export const cron = <R = never>(
  name: string,
  expression: string,
  task: Effect.Effect<unknown, unknown, R> | ((time: Date) => Effect.Effect<unknown, unknown, R>),
  options: CronOptions = {}
): Behavior<never, unknown, never, Exclude<R, Scope.Scope | DurableActors>> =>
  // the layer that gets the type provides `R` to its jobs
  cronTask(name, expression, task as Parameters<typeof cronTask>[2], options)

/**
 * A reference to a durable actor. It stays valid wherever the actor runs, and as long as this node does.
 *
 * @since 0.3.0
 * @category models
 */
export interface Ref<in M, out Event = unknown> {
  readonly type: string
  readonly id: string
  /** These fields exist in the type only. */
  readonly _M?: (message: M) => void
  readonly _Event?: Event
}

class RefImpl {
  readonly #target: calls.Target

  constructor(readonly type: string, readonly id: string, target: calls.Target) {
    this.#target = target
  }

  static targetOf(ref: Ref<never>): calls.Target {
    if (#target in ref) return ref.#target
    throw new TypeError("expected the result of DurableActor.ref")
  }
}

/**
 * Returns the reference to an actor. It does not wake the actor. An id is any text of up to 4,096 characters. The type
 * must be in the list of the layer.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, DurableActor } from "synod"
 *
 * class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
 * const Account = DurableActor.make("Account", { messages: [Deposit], state: Schema.Int, initial: () => 0 })
 *
 * const program = Effect.gen(function*() {
 *   const account = yield* DurableActor.ref(Account, "ann") // an actor need not be created first
 *   return yield* DurableActor.ask(account, new Deposit({ amount: 5 }))
 * })
 * ```
 *
 * @since 0.3.0
 * @category constructors
 */
export const ref = <M, S, Event>(
  type: Type<M, S, Event>,
  id: string
): Effect.Effect<Ref<M, Event>, never, DurableActors> =>
  Effect.map(DurableActors, (node) => new RefImpl(type.name, id, calls.targetOf(node, type, id)))

const isDataFirst = (args: IArguments): boolean => args[0] instanceof RefImpl

const callAs = (mode: "ask" | "execute" | "tell") => (ref: Ref<never>, message: Tagged, options?: calls.CallOptions) =>
  // the outcome has been decoded with the Schemas of this message, and a tell has only the errors that it declares
  calls.call(RefImpl.targetOf(ref), message, mode, options) as Effect.Effect<never>

/**
 * Sends a request, and returns its answer when the step is durable. The node repeats the request through failovers until
 * the deadline, and the actor executes it once.
 *
 * It fails with the declared failure, with `Refused` or `StepFailed` if the request had no effect, or with
 * `OutcomeUnknown` if it may have one. Give it a `key` to repeat it safely then. In code that may run again, a request that changes the actor needs
 * `once`, `key` or `eachAttempt`. Interruption ends the waiting, and leaves the outcome unknown.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, DurableActor } from "synod"
 *
 * class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
 *
 * // the key makes each retry a repetition of the same deposit
 * const deposit = (account: DurableActor.Ref<Deposit>, paymentId: string) =>
 *   DurableActor.ask(account, new Deposit({ amount: 5 }), { key: paymentId }).pipe(
 *     Effect.retry({ while: (error) => error._tag === "OutcomeUnknown", times: 3 })
 *   )
 * ```
 *
 * @since 0.3.0
 * @category calls
 */
export const ask: {
  <Q extends Tagged & AnyRequest>(
    request: Q,
    options?: calls.CallOptions
  ): (ref: Ref<Q>) => Effect.Effect<Success<Q>, Failure<Q> | Refused | StepFailed | OutcomeUnknown>
  <Q extends Tagged & AnyRequest>(
    ref: Ref<NoInfer<Q>>,
    request: Q,
    options?: calls.CallOptions
  ): Effect.Effect<Success<Q>, Failure<Q> | Refused | StepFailed | OutcomeUnknown>
} = dual(isDataFirst, callAs("ask"))

/**
 * Sends a message, and waits until it is durable: the actor has handled it, or it has become a dead letter. Retries and
 * keys are those of `ask`.
 *
 * @since 0.3.0
 * @category calls
 */
export const tell: {
  <M extends Tagged>(
    message: M,
    options?: calls.CallOptions
  ): (ref: Ref<M>) => Effect.Effect<void, Refused | OutcomeUnknown>
  <M extends Tagged>(
    ref: Ref<M>,
    message: M,
    options?: calls.CallOptions
  ): Effect.Effect<void, Refused | OutcomeUnknown>
} = dual(isDataFirst, callAs("tell"))

/**
 * Sends a message, and succeeds only if its step is durable. Unlike `tell`, it reports a crash as `StepFailed`. The message
 * then becomes no dead letter, and its key stays unused. In all else it is like `ask`.
 *
 * @since 0.4.0
 * @category calls
 */
export const execute: {
  <M extends Tagged>(
    message: M,
    options?: calls.CallOptions
  ): (ref: Ref<M>) => Effect.Effect<void, Failure<M> | Refused | StepFailed | OutcomeUnknown>
  <M extends Tagged>(
    ref: Ref<NoInfer<M>>,
    message: M,
    options?: calls.CallOptions
  ): Effect.Effect<void, Failure<M> | Refused | StepFailed | OutcomeUnknown>
} = dual(isDataFirst, callAs("execute"))

/**
 * Returns a part of a transaction: a message or a request for one actor. It sends nothing.
 *
 * @since 0.5.0
 * @category transactions
 */
export const part = <Q extends Tagged>(
  type: Type<NoInfer<Q>>,
  id: string,
  message: Q
): Part<Q extends AnyRequest ? Success<Q> : void, Failure<Q>> => new PartImpl(type.declared, id, message)

/**
 * Lets up to 16 different actors handle one message each, so that all their steps commit or none does. Returns the answers in the
 * order of the parts. No call of an actor sees some parts without the others.
 *
 * It fails like `ask`: with the declared failure of one part, with `Refused` or `StepFailed` if nothing has taken effect, or with
 * `OutcomeUnknown`. A transaction ends also without its caller, so give it a `key` to learn its outcome by repeating it. All
 * transactions share one space of keys. In a job it needs `once`, `key` or `eachAttempt`, unless it only reads. A handler uses `self.transaction` instead.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, DurableActor } from "synod"
 *
 * class Add extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Schema.Int }) {}
 * const Wallet = DurableActor.make("Wallet", { messages: [Add], state: Schema.Int, initial: () => 0 })
 *
 * export const move = (from: string, to: string, amount: number, key: string) =>
 *   DurableActor.transaction([
 *     DurableActor.part(Wallet, from, new Add({ by: -amount })),
 *     DurableActor.part(Wallet, to, new Add({ by: amount }))
 *   ], { key })
 * ```
 *
 * @since 0.5.0
 * @category transactions
 */
export const transaction = <const Parts extends ReadonlyArray<Part>>(
  parts: Parts,
  options?: calls.CallOptions
): Effect.Effect<AnswersOf<Parts>, FailureOf<Parts[number]> | Refused | StepFailed | OutcomeUnknown, DurableActors> =>
  // each outcome has been decoded with the Schemas of its part
  Effect.flatMap(DurableActors, (node) => transact(node, parts, options) as Effect.Effect<never>)

/**
 * Returns the events of an actor with a number above `after`, or by default those that it publishes from now on. The
 * stream has no gap, and waits through failovers and outages. It fails with `EventsLost` if it is behind `keptEvents`.
 *
 * Another release may publish a member of the union of events that this one lacks. The stream then fails with `Refused`.
 * With `skipUnknown: true` it skips such an event, whose number is then missing.
 *
 * @since 0.3.0
 * @category calls
 */
export const events = <Event>(
  ref: Ref<never, Event>,
  options: { readonly after?: number | undefined; readonly skipUnknown?: boolean | undefined } = {}
): Stream.Stream<calls.Numbered<Event>, EventsLost | Refused> =>
  subscriptions.events(RefImpl.targetOf(ref), options.after, options.skipUnknown ?? false) as Stream.Stream<never> // they were decoded with their Schema

/**
 * Reads the stored state of an actor as JSON text, in the encoded form of its Schema. It does not wake the actor.
 * Returns `None` if the actor has stored no state.
 *
 * @since 0.3.0
 * @category inspection
 */
export const stateJson = (ref: Ref<never>): Effect.Effect<Option.Option<string>, ActorStoreError> =>
  inspection.stateJson(RefImpl.targetOf(ref))
