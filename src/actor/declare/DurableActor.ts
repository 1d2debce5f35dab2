/**
 * Declares durable actors, and what clients may use of them, without the runtime. `DurableActor` of `synod` adds the calls.
 *
 * @since 0.4.0
 */
import type * as Duration from "effect/Duration"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type {
  CollectionSchema,
  CollectionSchemas,
  FirstRows,
  Index,
  IndexValue,
  Key,
  RowConversions
} from "./internal/collections.js"
import { type Exposed, exposedOf, type Exposure } from "./internal/exposed.js"
import type { AnyHandlers, JobWork, Needs } from "./internal/generators.js"
import type { AnyClass, AnyRequest, Success, Tagged } from "./internal/messages.js"
import type { NotAState, Returned } from "./internal/state.js"
import type { Supervision } from "./internal/supervision.js"
import type { Behavior, Code, Declared, JobContext, JobOptions, SelfWith, Type } from "./internal/types.js"

/** @since 0.4.0 */
export { EventsLost, GatewayRefused, OutcomeUnknown, Refused, StepFailed } from "./internal/errors.js"
/** @since 0.4.0 */
export type { Exposed } from "./internal/exposed.js"
/** @since 0.4.0 */
export type { Behavior, Type } from "./internal/types.js"

type Of<Classes extends ReadonlyArray<AnyClass>> = InstanceType<Classes[number]>

/** The service of the runtime, which each handler has. */
type DurableActors = { readonly key: "synod/DurableActors" }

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
  ) => JobWork<M>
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
   * exactly once, or a Stream of messages, which it handles in order.
   */
  readonly on: <const H extends AnyHandlers<S, All>, const J extends JobHandlers<Job, All>>(
    handlers: H | ((self: SelfWith<All, Event, Job, C>) => H),
    ...jobs: [Job] extends [never] ? [] : [jobs: J]
  ) => Behavior<M, S, Event, Exclude<Needs<H> | Needs<J>, Scope.Scope | DurableActors>, Indexes, C, {
    readonly message: All
    readonly job: Job
    readonly handlerNeeds: Exclude<Needs<H>, Scope.Scope | DurableActors>
    readonly jobNeeds: { readonly [Tag in keyof J]: Exclude<Needs<Pick<J, Tag>>, Scope.Scope | DurableActors> }
  }>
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
  key: Schema.Codec<K, KI>,
  value: Schema.Codec<V, VI>
): CollectionSchema<K, V> => ({ key, value })

/**
 * Declares a type of durable actors. Call `.on(handlers)` on the result to complete it. The handlers are those of
 * `Actor.make`, except that a request is always answered by its own step. The Scope of a step closes when the step
 * fails, or when the actor sleeps or moves.
 *
 * Synod checks that the options are known and valid, that it can encode each Schema, and that a migration comes from a
 * lower version of this type. `make` of `synod` throws at a mistake. `make` of `synod/declare` leaves these checks
 * to the layer that gets the type. A node compares the Schemas with the stored data when it starts.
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
  readonly stepTimeout?: Duration.Input
  readonly state: Schema.Codec<S, SI> & NotAState<NoInfer<S>>
  /** Returns the state of an actor that has stored none. */
  readonly initial: (id: string) => Returned<S>
  /** Sorted maps of any size, which handlers find in `self.collections`. */
  readonly collections?: C & CollectionSchemas
  /**
   * Functions of the state, for `DurableActors.find`. `undefined`, `null` and `None` leave an actor out. An index is built
   * again when the source of its function changes, or with `{ version, value }` when that version does.
   */
  readonly indexes?: I & Readonly<Record<string, Index<NoInfer<S>>>>
  /** Whether PostgreSQL also keeps the states and the collections as `jsonb`. Other stores do not. Defaults to false. */
  readonly sql?: boolean
  readonly events?: Schema.Codec<Event, EI>
  /** The number of events that each actor keeps for its subscribers. Defaults to 1,000. */
  readonly keptEvents?: number
  /** The ids of actors that start by themselves, and never sleep. */
  readonly singletons?: ReadonlyArray<string>
  /** Returns a message that an actor handles first each time that it wakes. If it fails, it is tried again. */
  readonly onWake?: () => NoInfer<Of<Classes> | Of<Private>>
  /**
   * What follows a crash, unless an asker gets it as its answer. `restart` tries the message again, `intensity` times
   * and with the `backoff`. Otherwise it becomes a dead letter, unless `order` keeps it waiting. By default, a tell gets 4 more
   * attempts within 750 ms. A reminder is tried again for more than ten minutes, while the actor serves others.
   *
   * Declaring a supervision turns these long retries off: a reminder then gets only the attempts of that
   * supervision, during which the actor handles nothing else. The `period` does not limit the attempts, because they are
   * counted for each message.
   */
  readonly supervision?: Supervision
  /**
   * With `strict`, the default, no message of an actor passes an earlier one of that actor. A send or the result of a job that keeps
   * crashing is tried again until it succeeds or an operator discards it, and holds back only the later messages of its sender.
   * With `relaxed` it becomes a dead letter, and those continue.
   *
   * @since 0.5.0
   */
  readonly order?: "strict" | "relaxed"
  /**
   * Returns true for an actor that is a part of many transactions, such as the wallet for fees. Such an actor runs its part last,
   * and is then not locked.
   *
   * @since 0.5.0
   */
  readonly hot?: (id: string) => boolean
  /**
   * The fields whose stored values may be deleted, such as `"credit"` or `"lines.note"`, and the collections, messages and jobs
   * that are gone. The path of a field of those begins with their name. Steps keep any other field that they do not know.
   * If a later release has used a removed name again, list it twice to remove that field too.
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
  return declarationOf({ ...options, name } as unknown as Declared)
}

const declarationOf = (declared: Declared) => {
  const { name } = declared
  const on = (handlers: Code["handlers"], jobs: Code["jobs"] = {}) => ({
    name,
    declared,
    code: { handlers, jobs },
    hasHandlers: true
  })
  return { name, declared, on: on as never }
}

type ClassOf<M> = abstract new(...args: never) => M & Tagged

/**
 * Selects what the clients of a gateway may use of a type. Throws a `RangeError` for a private message, a job, and a Schema
 * that has no JSON form.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, DurableActor } from "synod/declare"
 *
 * class Add extends Actor.Message("Add", { by: Schema.Int }) {}
 * class Count extends Actor.Request("Count", { success: Schema.Int }) {}
 *
 * const Counter = DurableActor.make("Counter", { messages: [Add, Count], state: Schema.Int, initial: () => 0 })
 * export const Counters = DurableActor.expose(Counter, { messages: [Add], views: [Count] })
 * ```
 *
 * @since 0.4.0
 * @category constructors
 */
export const expose = <
  M,
  Event,
  const Messages extends ReadonlyArray<ClassOf<M>> = [],
  const Views extends ReadonlyArray<ClassOf<M & AnyRequest>> = [],
  const HasEvents extends boolean = false,
  Presence = never,
  PresenceI = unknown
>(type: Type<M, unknown, Event>, options: {
  /** The messages and requests that clients may send. */
  readonly messages?: Messages
  /** Requests that only read. Clients may ask and watch them. */
  readonly views?: Views
  /** Whether clients may read the events, also all earlier ones that the actor keeps. Defaults to false. */
  readonly events?: HasEvents
  /**
   * Lets clients see who else is at an actor, each with a value of this Schema. Nothing is stored.
   *
   * @since 0.7.0
   */
  readonly presence?: Schema.Codec<Presence, PresenceI>
  /**
   * Returns the next view after an event, so that a watcher gets events instead of whole views. That holds only for a
   * watcher whom `authorize` allows the action `events`, because it gets every later event of the actor.
   */
  readonly apply?: NoInfer<
    {
      readonly [View in Of<Views> as View["_tag"]]?: (view: Success<View>, event: Event, request: View) => Success<View>
    }
  >
}):
  & Exposed<Of<Messages>, Of<Views>, HasEvents extends true ? Event : never>
  & ([Presence] extends [never] ? unknown : { readonly _Presence: Presence }) =>
  // a client passes `apply` the values of its Schemas, and `_Presence` exists in the type only
  exposedOf(type, options as Exposure) as never
