/**
 * Tests of one durable actor. It runs on the real runtime and a store in memory, and the test moves the time.
 *
 * Guarantee: a crash of a handler, a defect of a job and a dead letter each fail the test, with the cause and the steps so
 * far. Non-goal: faults and other orders of messages, which `Nodes` simulates.
 *
 * @since 0.4.0
 */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type * as Types from "effect/Types"
import type { AnyRequest, Failure, Success, Tagged } from "../../actor/Actor.js"
import type { JobWork, Needs as NeedsOfAll } from "../../actor/declare/internal/generators.js"
import type { NeedsOf } from "../../actor/declare/internal/types.js"
import { Purpose } from "../../cluster/internal/purpose.js"
import type {
  Behavior,
  CallOptions,
  CollectionSchema,
  JobContext,
  OutcomeUnknown,
  Refused,
  Type
} from "../../durable/actors/DurableActor.js"
import type * as DurableActors from "../../durable/actors/DurableActors.js"
import type { Provided } from "../../durable/actors/internal/attachments.js"
import { advanceTestClock } from "./internal/durable/advance.js"
import * as internal from "./internal/durable/run.js"

type Field<A, Name extends string> = NonNullable<A[Name & keyof A]>
type PartOf<T, Name extends string, Otherwise> = Field<T, "_Parts"> extends infer Parts
  ? [Parts] extends [never] ? Otherwise : Name extends keyof Parts ? Parts[Name] : Otherwise
  : never

type StateOf<T> = T extends Type<never, infer S> ? S : never
type EventOf<T> = T extends Type<never, unknown, infer Event> ? Event : never
type MessageOf<T> = Extract<PartOf<T, "message", T extends Type<infer M> ? M : never>, Tagged>
type JobOf<T> = Extract<PartOf<T, "job", Tagged>, Tagged>
type CollectionsOf<T> = Field<T, "_Collections">
type RowOf<C> = C extends CollectionSchema<infer K, infer V> ? readonly [key: K, value: V] : never

type Replacements<T> = {
  readonly [Job in JobOf<T> as Job["_tag"]]?: (
    job: Job,
    context: JobContext
  ) => JobWork<MessageOf<T>>
}

type Values<A> = A[keyof A]

/** The services of the handlers, of the jobs that stay, and of those that replace the others. */
type Needs<T, Jobs> =
  | PartOf<T, "handlerNeeds", NeedsOf<T>>
  | Values<Omit<PartOf<T, "jobNeeds", unknown>, keyof Jobs>>
  | NeedsOfAll<Jobs>

/**
 * How the actor begins, and what surrounds it. The options of `DurableActors.layer` apply too.
 *
 * @since 0.4.0
 * @category models
 */
export interface Options<T, Jobs = unknown, Others = ReadonlyArray<Type<never>>, W = never>
  extends DurableActors.Options
{
  /** The stored state. Defaults to the initial one. */
  readonly state?: NoInfer<StateOf<T>>
  /** The stored rows. */
  readonly collections?: NoInfer<
    { readonly [Name in keyof CollectionsOf<T>]?: Iterable<RowOf<CollectionsOf<T>[Name]>> }
  >
  /** Replaces handlers of jobs. The test then does not need their services. */
  readonly jobs?: Jobs & NoInfer<Replacements<T>>
  /** The other types that the actor uses. One with handlers runs. One without only receives messages. */
  readonly others?: Others
  /**
   * The layers of the workflows that it executes. They need `ActorWorkflows.engine()` in `others`.
   *
   * @since 0.6.0
   */
  readonly workflows?: Layer.Layer<never, unknown, W> | undefined
  /** The real time for which the test waits for an answer, a promise or the end of the work. Defaults to 3 seconds. */
  readonly patience?: Duration.Input | undefined
}

/**
 * An actor of the type `T` in a test. Each call ends with `settle`, and each reading begins with it.
 *
 * @since 0.4.0
 * @category models
 */
export interface Handle<T> {
  /** Sends a request, which may be private, and returns its answer. */
  readonly ask: <Q extends MessageOf<T> & AnyRequest>(
    request: Q,
    options?: CallOptions
  ) => Effect.Effect<Success<Q>, Failure<Q> | Refused | OutcomeUnknown>
  /** Sends a message, which may be private. It may have a `caller`. */
  readonly tell: <M extends MessageOf<T>>(
    message: M,
    options?: CallOptions
  ) => Effect.Effect<void, Failure<M> | Refused | OutcomeUnknown>
  /** Moves the time of the actors and of the TestClock. Reminders, retries and timeouts happen at their times. */
  readonly advance: (duration: Duration.Input) => Effect.Effect<void>
  /** Waits until nothing is left to do at this time. It waits for promises, and not for the clock or a Deferred. */
  readonly settle: Effect.Effect<void>
  readonly state: Effect.Effect<StateOf<T>>
  /** Returns the rows of a collection, in the order of their keys. */
  readonly rows: <Name extends keyof CollectionsOf<T> & string>(
    collection: Name
  ) => Effect.Effect<ReadonlyArray<RowOf<CollectionsOf<T>[Name]>>>
  /** All that its steps have passed to `self.send`, in order. */
  readonly sent: Effect.Effect<ReadonlyArray<{ readonly type: string; readonly id: string; readonly message: Tagged }>>
  /** All events that its steps have published, in order. */
  readonly published: Effect.Effect<ReadonlyArray<EventOf<T>>>
  /** All jobs that its steps have started, in order. A retry adds none. */
  readonly jobs: Effect.Effect<ReadonlyArray<JobOf<T>>>
  /** The reminders that wait, from the earliest. `due` is in the milliseconds of the Clock. */
  readonly scheduled: Effect.Effect<
    ReadonlyArray<{ readonly name: string; readonly due: number; readonly message: MessageOf<T> }>
  >
  /** Returns another actor of this test. */
  readonly other: <Other extends Type<never>>(type: Other, id: string) => Handle<Other>
}

/**
 * Starts an actor, runs `test` with it, settles, and stops it. `test` also gets a Scope, `DurableActors`, and the
 * `WorkflowEngine` if `others` has `ActorWorkflows.engine()`. A crash or a dead letter interrupts `test`, and is the defect of the result.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, DurableActor } from "synod"
 * import { DurableActorTest, it } from "synod/testing"
 * import { expect } from "vitest"
 *
 * class Touch extends Actor.Message("Touch") {}
 * const Counter = DurableActor.make("Counter", { messages: [Touch], state: Schema.Int, initial: () => 0 }).on({
 *   Touch: (count) => count + 1
 * })
 *
 * it.effect("a touch counts", () =>
 *   DurableActorTest.run(Counter, "visits", { state: 41 }, (counter) =>
 *     Effect.gen(function*() {
 *       yield* counter.tell(new Touch())
 *       expect(yield* counter.state).toBe(42)
 *     })))
 * ```
 *
 * @since 0.4.0
 * @category running
 */
export const run: <
  T extends Behavior<never, unknown, unknown, unknown>,
  A,
  E,
  R,
  Jobs,
  const Others extends ReadonlyArray<Type<never>> = [],
  W = never
>(
  behavior: T,
  id: string,
  options: Options<T, Jobs, Others, W>,
  test: (actor: Handle<T>) => Effect.Effect<A, E, R>
) => Effect.Effect<
  A,
  E,
  // TypeScript's own `NoInfer` would stay around the union, and no service could be taken out of it
  Types.NoInfer<
    Exclude<
      R | W | Needs<T, Jobs> | NeedsOf<Others[number]>,
      Scope.Scope | DurableActors.DurableActors | Provided<Others[number]>
    >
  >
> = internal.run as never // the values of a handle have been decoded with the Schemas of its type

/**
 * Returns the layers of an application for a test. Its `ActorNode.layer` keeps its actors and their limits, and runs on a new store in
 * memory. It reads no settings, and opens no folder and no port.
 *
 * @since 0.6.0
 * @category layers
 */
export const layer = <A, E, R>(app: Layer.Layer<A, E, R>): Layer.Layer<A, E, R> =>
  Layer.provide(Layer.fresh(app), Layer.succeed(Purpose, "test" as const))

/**
 * `TestClock.adjust` for the node of `layer`, or any other on a store in memory. `adjust` does not wait for commits, so the
 * time could pass before a reminder or the sleep of a workflow is stored. This waits until nothing is left to do: at first, at
 * each timer on the way, and at the end. Within `run`, use the `advance` of the handle.
 *
 * @since 0.5.0
 * @category running
 */
export const advance: (duration: Duration.Input) => Effect.Effect<void, never, DurableActors.DurableActors> =
  advanceTestClock
