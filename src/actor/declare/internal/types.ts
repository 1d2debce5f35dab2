/** The interfaces of durable actors. `DurableActor` exports them. */
import type * as Cron from "effect/Cron"
import type * as DateTime from "effect/DateTime"
import type * as Duration from "effect/Duration"
import type * as Schedule from "effect/Schedule"
import type * as Schema from "effect/Schema"
import type { Collections, CollectionSchemas, Index } from "./collections.js"
import type { JobWork } from "./generators.js"
import type { AnyClass, Tagged } from "./messages.js"
import type { Supervision } from "./supervision.js"
import type { FailureOf, Part, TransactionOutcomes } from "./transactions.js"

/**
 * When a reminder fires: once `after` a delay or `at` a time, `every` interval, or by a `cron` expression. An interval
 * begins with `after` if it is given. One that repeats reports the times that it misses, unless `missed` is `"skip"`.
 *
 * @since 0.3.0
 * @category models
 */
export type When =
  | { readonly after: Duration.Input }
  | { readonly at: Date | DateTime.DateTime }
  | {
    readonly every: Duration.Input
    readonly after?: Duration.Input | undefined
    readonly missed?: "report" | "skip" | undefined
  }
  | { readonly cron: Cron.Cron; readonly missed?: "report" | "skip" | undefined }

/**
 * A type of durable actors, as its callers know it: it accepts the messages `M`, has a state `S`, and publishes `Event`.
 *
 * @since 0.3.0
 * @category models
 */
export interface Type<in M, out S = unknown, out Event = unknown, out Indexes = unknown> {
  readonly name: string
  /** @internal */
  readonly declared: Declared
  /** These fields exist in the type only. */
  readonly _M?: (message: M) => void
  readonly _S?: S
  readonly _Event?: Event
  readonly _Indexes?: Indexes
}

/**
 * A type of durable actors with its handlers, which require the services `R`.
 *
 * @since 0.3.0
 * @category models
 */
export interface Behavior<
  in M,
  out S = unknown,
  out Event = unknown,
  out R = never,
  out Indexes = unknown,
  out C = unknown,
  out Parts = unknown
> extends Type<M, S, Event, Indexes> {
  /** @internal */
  readonly code: Code
  readonly hasHandlers: true
  readonly _R?: R
  readonly _Collections?: C
  /** For tests: all messages, the jobs, and the services that the handlers and each job need. */
  readonly _Parts?: Parts
}

/**
 * What a handler can do besides changing its state. Each call belongs to the running step: it takes effect when the step
 * is committed, and not at all if the step fails. A call outside of a step throws.
 *
 * @since 0.3.0
 * @category models
 */
export interface Self<in M, in Event, in Job> {
  readonly id: string
  /** Sends a message to a durable actor. It is handled exactly once, after the earlier ones of this actor to that one. */
  readonly send: <To>(type: Type<To>, id: string, message: NoInfer<To>) => void
  /** Sets a reminder, which sends `message` to this actor. It replaces one of the same name. */
  readonly remind: (name: string, when: When, message: M) => void
  /** Removes a reminder. It does not fire afterwards, also if it is overdue. */
  readonly cancel: (name: string) => void
  /** Publishes an event, and returns its number. */
  readonly publish: (event: Event) => number
  /** Starts a job after the commit. It runs at least once. A job with a `name` replaces one of the same name. */
  readonly run: {
    (job: Job, options: { readonly name?: string | undefined }): void
    (job: Job): void
  }
  /** Interrupts and removes the job of this name. If the job has already ended, its result still arrives. A result that waits for a retry becomes a dead letter. */
  readonly cancelJob: (name: string) => void
  /** Deletes the reminders so far, the state and the collections, whatever the handler returns. The next message finds the initial one. */
  readonly delete: () => void
}

/** The `self` that handlers get. */
export type SelfWith<M, Event, Job, C> = Self<M, Event, Job> & {
  readonly collections: Collections<C>
  /** The user who has sent this message through a gateway, or the `caller` of its call. Sends and reminders have none. It throws in a view. */
  readonly caller: string | undefined
  /**
   * Starts a transaction after the commit of this step. It takes effect at most once, and this actor then gets its outcome as a
   * message. An attempt that is refused or crashes is repeated, as for a job.
   *
   * @since 0.5.0
   */
  readonly transaction: <const Parts extends ReadonlyArray<Part>>(
    parts: Parts,
    outcomes: NoInfer<TransactionOutcomes<M, FailureOf<Parts[number]>>>
  ) => void
}

/**
 * The actor that started a job, and a key that is the same for each attempt and differs for each job.
 *
 * @since 0.3.0
 * @category models
 */
export interface JobContext {
  readonly id: string
  readonly key: string
  /** One more than the number of failed attempts. One that a crash has cut off does not count. */
  readonly attempt: number
}

/**
 * The limits of one class of jobs.
 *
 * @since 0.4.0
 * @category models
 */
export interface JobOptions<in Job, out M> {
  /** Maximum number of these jobs that run at one node at once. Defaults to a share of `maxRunningJobs`. */
  readonly concurrency?: number | undefined
  /**
   * An attempt that takes longer is interrupted, and has failed. Defaults to the `jobTimeout` of the layer, which is 10
   * minutes.
   */
  readonly timeout?: Duration.Input | undefined
  /**
   * The delays between the attempts. Its input is the error. Defaults to `maxJobAttempts` with growing delays.
   * After a move to another host, a Schedule that examines error objects gets the latest error for each earlier failure.
   */
  readonly retry?: Schedule.Schedule<unknown, unknown> | undefined
  /** Returns the message that the actor gets when the job is given up. The job then becomes no dead letter. */
  readonly onGiveUp?: ((job: Job, cause: string) => M) | undefined
}

/** The options of `make`, without their type parameters. */
export interface Declared {
  readonly name: string
  readonly messages: ReadonlyArray<AnyClass>
  readonly private?: ReadonlyArray<AnyClass> | undefined
  readonly jobs?: ReadonlyArray<AnyClass> | undefined
  readonly jobOptions?: Readonly<Record<string, JobOptions<Tagged, Tagged> | undefined>> | undefined
  readonly stepTimeout?: Duration.Input | undefined
  readonly state: Schema.Top
  readonly initial: (id: string) => unknown
  readonly collections?: CollectionSchemas | undefined
  readonly indexes?: Readonly<Record<string, Index<unknown>>> | undefined
  readonly sql?: boolean | undefined
  readonly events?: Schema.Top | undefined
  readonly keptEvents?: number | undefined
  readonly singletons?: ReadonlyArray<string> | undefined
  readonly onWake?: (() => Tagged) | undefined
  readonly supervision?: Supervision | undefined
  readonly order?: "strict" | "relaxed" | undefined
  readonly hot?: ((id: string) => boolean) | undefined
  readonly removed?: ReadonlyArray<string> | undefined
  readonly renamed?: Readonly<Record<string, string>> | undefined
  readonly version?: number | undefined
  readonly migration?: {
    readonly from: Type<never>
    readonly state: (state: unknown, id: string) => unknown
    readonly message?: ((message: Tagged) => Tagged) | undefined
    readonly collections?: Readonly<
      Partial<Record<string, (state: unknown, id: string) => Iterable<readonly [unknown, unknown]>>>
    >
    readonly rows?: Readonly<Partial<Record<string, (value: unknown, key: unknown, id: string) => unknown>>>
  } | undefined
}

export type Handlers = Readonly<Record<string, ((state: unknown, message: Tagged) => unknown) | undefined>>

export interface Code {
  readonly handlers: Handlers | ((self: Self<Tagged, unknown, Tagged>) => Handlers)
  readonly jobs: Readonly<Record<string, ((job: Tagged, context: JobContext) => JobWork<Tagged, never>) | undefined>>
  /** Like the `onGiveUp` of each class of jobs, but the job is not decoded, and becomes a dead letter all the same. */
  readonly notices?:
    | Readonly<
      Record<string, (job: { format: string; tag: string; bytes: Uint8Array }, cause: string) => Tagged>
    >
    | undefined
}

/** The services that a behaviour needs. Without `exactOptionalPropertyTypes`, the compiler infers `undefined` for none. */
export type NeedsOf<B> = B extends Behavior<never, unknown, unknown, infer R> ? Exclude<R, undefined> : never
