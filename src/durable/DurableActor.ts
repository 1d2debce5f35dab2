/**
 * Durable actors. Such an actor has an id, starts on demand, and survives the loss of its node. `DurableActors.layer`
 * runs them on an `ActorStore`.
 *
 * Guarantee: the state, the answer, the sends, the reminders, the events and the jobs of a step become durable together
 * or not at all, and nothing leaves the actor before that. A message takes effect at most once, and exactly once if it
 * is answered or was sent by an actor. Model: that of the store. Nodes may crash and pause, and clocks may be wrong.
 * Non-goal: transactions over several actors.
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
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import type * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import type { AnyRequest, Failure, Handlers, Success, Tagged } from "../actor/Actor.js"
import type { Supervision } from "../actor/Supervision.js"
import type { OutcomeUnknown } from "../services/ReplicatedStateMachine.js"
import * as calls from "./internal/calls/calls.js"
import * as inspection from "./internal/calls/inspection.js"
import type {
  CollectionSchema,
  CollectionSchemas,
  FirstRows,
  Index,
  IndexValue,
  Key,
  RowConversions
} from "./internal/collections/types.js"
import type { EventsLost, Refused, StepFailed } from "./internal/errors.js"
import * as subscriptions from "./internal/events/subscriptions.js"
import { DurableActors } from "./internal/node.js"
import { typeOf } from "./internal/schemas/ActorType.js"
import type { ActorStoreError } from "./internal/stores/types.js"
import type { Behavior, Code, Declared, JobContext, JobOptions, NotAState, SelfWith, Type } from "./internal/types.js"

/** @since 0.3.0 */
export type { CallOptions, Numbered } from "./internal/calls/calls.js"
/** @since 0.3.0 */
export { EventsLost, Refused, StepFailed } from "./internal/errors.js"
/** @since 0.3.0 */
export type { Behavior, JobContext, Self, Type, When } from "./internal/types.js"
/** @since 0.4.0 */
export type { JobOptions } from "./internal/types.js"
/** @since 0.4.0 */
export type { Collection, CollectionSchema, Range } from "./internal/collections/types.js"
/** @since 0.3.0 */
export { OutcomeUnknown } from "../services/ReplicatedStateMachine.js"

type AnyClass = Declared["messages"][number]
type Of<Classes extends ReadonlyArray<AnyClass>> = InstanceType<Classes[number]>
type ContextOf<I> = I extends Effect.Effect<infer _S, infer _E, infer R> ? R : never
type Needs<H> = { readonly [K in keyof H]: H[K] extends (...args: never) => infer O ? ContextOf<O> : never }[keyof H]

/** Converts the state, the messages and the collections of an earlier version. */
type Migration<S0, M0, C0, S, M, C> = {
  readonly from: Type<never, S0> & { readonly _All?: M0; readonly _Collections?: C0 }
  readonly state: (state: NoInfer<S0>, id: string) => NoInfer<S>
  /** Returns the first rows of new collections from the earlier state. */
  readonly collections?: NoInfer<FirstRows<S0, C>>
  /** Converts the values of collections that both versions have. By default their Schemas translate them. */
  readonly rows?: NoInfer<RowConversions<C0, C>>
  /** Converts messages, reminders and jobs. By default their Schemas translate them. */
  readonly message?: (message: M0) => NoInfer<M>
}

type JobHandlers<Job extends Tagged, M> = {
  readonly [Tag in Job["_tag"]]: (
    job: Extract<Job, { readonly _tag: Tag }>,
    context: JobContext
  ) => Effect.Effect<M | void, unknown, unknown>
}

/**
 * A type of durable actors without handlers. It is enough for callers. `All` adds the private messages to `M`.
 *
 * @since 0.3.0
 * @category models
 */
export interface Declaration<in M, S, Event, All extends Tagged, Job extends Tagged, C = unknown, Indexes = unknown>
  extends Type<M, S, Event, Indexes>
{
  /** These fields exist in the type only. */
  readonly _All?: All | Job
  readonly _Collections?: C
  /**
   * Adds the handlers of the messages, and those of the jobs. A job may return a message, which its actor then handles
   * exactly once.
   */
  readonly on: <const H extends Handlers<S, All>, const J extends JobHandlers<Job, All>>(
    handlers: H | ((self: SelfWith<All, Event, Job, C>) => H),
    ...jobs: [Job] extends [never] ? [] : [jobs: J]
  ) => Behavior<M, S, Event, Exclude<Needs<H> | Needs<J>, Scope.Scope | DurableActors>, Indexes, C>
}

/**
 * Declares a collection: a sorted map whose rows are stored one by one. A key is a string, a number, a boolean, a date or a
 * tuple of them.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { DurableActor } from "synod"
 *
 * const seats = DurableActor.map(Schema.Int, Schema.Struct({ buyer: Schema.String }))
 * ```
 *
 * @since 0.4.0
 * @category constructors
 */
export const map = <K extends Key, KI, V, VI>(
  key: Schema.Schema<K, KI>,
  value: Schema.Schema<V, VI>
): CollectionSchema<K, V> => ({ key, value })

/**
 * Declares a type of durable actors. Call `.on(handlers)` on the result to complete it. The handlers are those of
 * `Actor.make`, except that a request is always answered by its own step. The Scope of a step closes when the step
 * fails, or when the actor sleeps or moves. Throws a `RangeError` for a declaration that cannot work.
 *
 * @since 0.3.0
 * @category constructors
 */
export const make = <
  const Classes extends ReadonlyArray<AnyClass>,
  S,
  SI,
  Event = never,
  EI = never,
  const Private extends ReadonlyArray<AnyClass> = [],
  const Jobs extends ReadonlyArray<AnyClass> = [],
  S0 = never,
  M0 extends Tagged = never,
  C = unknown,
  const I = unknown,
  C0 = unknown
>(name: string, options: {
  readonly messages: Classes
  /** Further messages, which only reminders, jobs and `onWake` can send. */
  readonly private?: Private
  /** The classes of the jobs that `self.run` starts. */
  readonly jobs?: Jobs
  /** The limits of the jobs, by their tags. */
  readonly jobOptions?: NoInfer<
    {
      readonly [Tag in Of<Jobs>["_tag"]]?: JobOptions<
        Extract<Of<Jobs>, { readonly _tag: Tag }>,
        Of<Classes> | Of<Private>
      >
    }
  >
  /** A handler that takes longer is interrupted, and counts as crashed. Defaults to the `stepTimeout` of the layer. */
  readonly stepTimeout?: Duration.DurationInput
  readonly state: Schema.Schema<S, SI> & NotAState<NoInfer<S>>
  /** Returns the state of an actor that has stored none. */
  readonly initial: (id: string) => NoInfer<S>
  /** Sorted maps of any size, which handlers find in `self.collections`. */
  readonly collections?: C & CollectionSchemas
  /**
   * Functions of the state, for `DurableActors.find`. `undefined`, `null` and `None` leave an actor out. An index is built
   * again when the source of its function changes, or with `{ version, value }` when that version does.
   */
  readonly indexes?: I & Readonly<Record<string, Index<NoInfer<S>>>>
  /** Whether PostgreSQL also keeps the states and the collections as `jsonb`. Other stores do not. Defaults to false. */
  readonly sql?: boolean
  readonly events?: Schema.Schema<Event, EI>
  /** The number of events that each actor keeps for its subscribers. Defaults to 1,000. */
  readonly keptEvents?: number
  /** The ids of actors that start by themselves, and never sleep. */
  readonly singletons?: ReadonlyArray<string>
  /** Returns a message that an actor handles first each time that it wakes. If it fails, it is tried again. */
  readonly onWake?: () => NoInfer<Of<Classes> | Of<Private>>
  /**
   * What follows a crash, unless an asker gets it as its answer. `restart` tries the message again, `intensity` times
   * and with the `backoff`. Otherwise it becomes a dead letter. Defaults to 4 more attempts within 750 ms.
   */
  readonly supervision?: Supervision
  /**
   * The fields whose stored values may be deleted, such as `"credit"` or `"lines.note"`, and the collections, messages and jobs
   * that are gone. The path of a field of those begins with their name. Steps keep any other field that they do not know.
   */
  readonly removed?: ReadonlyArray<string>
  /** The present name of each field that had another, by its former path: `{ "lines.qty": "quantity" }`. */
  readonly renamed?: Readonly<Record<string, string>>
  /** Raise it with each migration. Defaults to 1. */
  readonly version?: number
  /** Converts the values of an earlier declaration, when an actor reads them. */
  readonly migration?: Migration<S0, M0, C0, NoInfer<S>, NoInfer<Of<Classes> | Of<Private> | Of<Jobs>>, NoInfer<C>>
}): Declaration<
  Of<Classes>,
  S,
  Event,
  Of<Classes> | Of<Private>,
  Of<Jobs>,
  C,
  unknown extends I ? unknown : { readonly [Name in keyof I]: IndexValue<I[Name]> }
> => {
  // the runtime passes each function the values of its Schemas; the type system cannot express this
  const declared = { ...options, name } as unknown as Declared
  typeOf(declared)
  const on = (handlers: Code["handlers"], jobs: Code["jobs"] = {}) => ({
    name,
    declared,
    code: { handlers, jobs },
    hasHandlers: true
  })
  return { name, declared, on: on as never }
}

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
 * @since 0.3.0
 * @category constructors
 */
export const ref = <M, S, Event>(
  type: Type<M, S, Event>,
  id: string
): Effect.Effect<Ref<M, Event>, never, DurableActors> =>
  Effect.map(DurableActors, (node) => new RefImpl(type.name, id, calls.targetOf(node, type, id)))

const isDataFirst = (args: IArguments): boolean => args[0] instanceof RefImpl

/**
 * Sends a request, and returns its answer when the step is durable. The node repeats the request through failovers until
 * the deadline, and the actor executes it once.
 *
 * It fails with the declared failure, with `Refused` or `StepFailed` if the request had no effect, or with
 * `OutcomeUnknown` if it may have one. Give it a `key` to repeat it safely then. Inside a handler or a job it gets a key
 * by itself. Interruption ends the waiting, and leaves the outcome unknown.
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
} = dual(
  isDataFirst,
  (ref: Ref<never>, request: Tagged, options?: calls.CallOptions) =>
    // the outcome has been decoded with the Schemas of this request
    calls.call(RefImpl.targetOf(ref), request, "ask", options) as Effect.Effect<never>
)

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
} = dual(
  isDataFirst,
  (ref: Ref<never>, message: Tagged, options?: calls.CallOptions) =>
    calls.call(RefImpl.targetOf(ref), message, "tell", options) as Effect.Effect<never> // it has no other errors
)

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
} = dual(
  isDataFirst,
  (ref: Ref<never>, message: Tagged, options?: calls.CallOptions) =>
    calls.call(RefImpl.targetOf(ref), message, "execute", options) as Effect.Effect<never> // as for `ask`
)

/**
 * Returns the events of an actor with a number above `after`, or by default those that it publishes from now on. The
 * stream has no gap, and waits through failovers and outages. It fails with `EventsLost` if it is behind `keptEvents`.
 *
 * Another release may publish a member of the union of events that this one lacks. The stream logs and skips such an event,
 * whose number is then missing. With `skipUnknown: false` it fails with `Refused` instead.
 *
 * @since 0.3.0
 * @category calls
 */
export const events = <Event>(
  ref: Ref<never, Event>,
  options: { readonly after?: number | undefined; readonly skipUnknown?: boolean | undefined } = {}
): Stream.Stream<calls.Numbered<Event>, EventsLost | Refused> =>
  subscriptions.events(RefImpl.targetOf(ref), options.after, options.skipUnknown ?? true) as Stream.Stream<never> // they were decoded with their Schema

/**
 * Reads the stored state of an actor as JSON text, in the encoded form of its Schema. It does not wake the actor.
 * Returns `None` if the actor has stored no state.
 *
 * @since 0.3.0
 * @category inspection
 */
export const stateJson = (ref: Ref<never>): Effect.Effect<Option.Option<string>, ActorStoreError> =>
  inspection.stateJson(RefImpl.targetOf(ref))
