/** What a user gives to a check, and what it returns. `ActorCheck` exports these types. */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type { CollectionSchema } from "../../../actor/declare/internal/collections.js"
import type { Behavior, Type } from "../../../actor/declare/internal/types.js"
import type { DurableActors } from "../../../durable/actors/internal/node.js"

/**
 * The state of an outside system. It is empty when a run begins, and its values are JSON. Each operation is atomic, and
 * others may run between two operations.
 *
 * @since 0.4.0
 * @category models
 */
export interface Table<Value> {
  readonly name: string
  readonly get: (key: string) => Effect.Effect<Value | undefined>
  /** Stores a value unless the key has one, and returns whether it did. A system with idempotency keys does that. */
  readonly add: (key: string, value: Value) => Effect.Effect<boolean>
  /** Replaces a value, and returns the earlier one. `undefined` stands for no value. */
  readonly update: (key: string, f: (value: Value | undefined) => Value | undefined) => Effect.Effect<Value | undefined>
}

/**
 * What a claim can read: all that the actors have committed, and the tables.
 *
 * @since 0.4.0
 * @category models
 */
export interface View {
  /** An actor that has stored nothing has its initial state. */
  readonly stateOf: <S>(type: Type<never, S>, id: string) => S
  /** Returns the ids of the actors that have stored a state. */
  readonly idsOf: (type: Type<never>) => ReadonlyArray<string>
  readonly rowsOf: <C, Name extends keyof C & string>(
    type: Behavior<never, unknown, unknown, unknown, unknown, C>,
    id: string,
    collection: Name
  ) => C[Name] extends CollectionSchema<infer Key, infer Value> ? ReadonlyMap<Key, Value> : never
  readonly eventsOf: <Event>(type: Type<never, unknown, Event>, id: string) => ReadonlyArray<Event>
  readonly entriesOf: <Value>(table: Table<Value>) => ReadonlyArray<readonly [key: string, value: Value]>
  /**
   * Returns the executions of a workflow that have started, in the order of their ids.
   *
   * @since 0.5.0
   */
  readonly executionsOf: <Payload, Success, Failure>(workflow: {
    readonly payloadSchema: { readonly Type: Payload }
    readonly successSchema: { readonly Type: Success }
    readonly errorSchema: { readonly Type: Failure }
  }) => ReadonlyArray<{
    readonly executionId: string
    readonly payload: Payload
    readonly status:
      | "running"
      | "waiting"
      | "suspended"
      | "blocked"
      | "succeeded"
      | "failed"
      | "interrupted"
      | "terminated"
    /** Undefined unless it has succeeded. */
    readonly result: Success | undefined
    /** Undefined unless it has failed with a declared error. */
    readonly error: Failure | undefined
  }>
}

export type Claims = Readonly<Record<string, (view: View) => boolean>>

/** A call that production refuses ends the search, and nothing allows it. The real runtime would hold its work for a release. */
export const noRefusedCalls = "no refused calls"

export const problems = ["dead letters", "deadlocks", "crashes"] as const
export type Problem = typeof problems[number]

/** What makes the verdict `unknown`, unless the user accepts it. */
export const doubts = ["variables", "inactivity", "fixed bounds"] as const
export type Doubt = typeof doubts[number]

/** The layer of a workflow may need the engine, and the node for the calls of its activities. */
type Services<R, P> = Layer.Layer<R, unknown, NoInfer<[P] extends [never] ? never : P | DurableActors>>

/**
 * `R` are the services of the layer, and `P` those that the actors bring along.
 *
 * @since 0.4.0
 * @category models
 */
export interface Options<R = never, P = never> {
  readonly actors: ReadonlyArray<
    Behavior<never, unknown, unknown, NoInfer<R | P> | DurableActors> & { readonly _Provides?: () => P }
  >
  /** The stubs of the services that the handlers and jobs need, and the layers of workflows. */
  readonly services?: Services<R, P> | undefined
  /** The programs that call the actors, by their names. They run at the same time. One ends if its call fails. */
  readonly clients: Readonly<Record<string, Effect.Effect<unknown, unknown, NoInfer<R | P> | DurableActors>>>
  /** Claims that are true after each step, by their names. */
  readonly always?: Claims | undefined
  /** Claims that are true when nothing is left to do. Each run must then end. */
  readonly atEnd?: Claims | undefined
  /** Claims that become true again whenever they are false. */
  readonly eventually?: Claims | undefined
  /** Claims that are true at some point of some run. They show that the check reaches what matters. */
  readonly sometimes?: Claims | undefined
  /**
   * What does not count as a failure. With `variables`, the code may change logs and caches that decide nothing. With `inactivity`,
   * a claim may read what no run reaches, and a client may always fail. With `fixed bounds`, the search may cut off work that piles up.
   */
  readonly allow?: ReadonlyArray<Problem | Doubt> | undefined
  /** Durations and dates to try besides those that the check finds, or `stored` to keep the clock still. A calendar needs dates. */
  readonly clock?: "stored" | ReadonlyArray<Duration.Input | Date> | undefined
  /** Required if the code draws fractions: `ids` if they only become identifiers, or the values to try. */
  readonly random?: "ids" | ReadonlyArray<number> | undefined
  /** Two to four interchangeable names of equal length, which the check verifies. With more than two clients, it tries their names. */
  readonly symmetry?: ReadonlyArray<string> | undefined
  /** Maximum number of faults in one run. Defaults to 1. */
  readonly maxFaults?: number | undefined
  /** Maximum number of times in one run that the clock jumps ahead. Defaults to 2, not counting jumps to a boundary. */
  readonly maxClockJumps?: number | undefined
  /** Maximum number of reminders that change one actor in one run. Defaults to no limit. */
  readonly maxReminders?: number | undefined
  /** Maximum number of dead letters that an operator retries in one run, if `allow` has them. Defaults to 1. */
  readonly maxResends?: number | undefined
  /** Whether that operator also retries the dead letters that need `force`. Defaults to false. */
  readonly forceResends?: boolean | undefined
  /** A search that reaches this number of states gives way to random walks. Defaults to 5,000,000. */
  readonly maxStates?: number | undefined
  /** A search that takes longer gives way to random walks, which get a tenth more. Defaults to 2 minutes. */
  readonly timeout?: Duration.Input | undefined
}

/** TypeScript may compare the actors with the default of `R` before it reads an inline layer. These options need no default. */
export type WithServices<R, P = never> = Options<R, P> & { readonly services: Services<R, P> }

export type Verdict = "holds" | "violated" | "unknown"

/**
 * @since 0.4.0
 * @category models
 */
export interface Report {
  readonly verdict: Verdict
  /** The user's claims, and then those of each check. A check ends at its first violation, so the others are then unknown. */
  readonly claims: ReadonlyArray<{ readonly name: string; readonly verdict: Verdict; readonly reason?: string }>
  /** The lines of a shortest run that violates a claim, and then the values that the claim reads. */
  readonly story: ReadonlyArray<string>
  /** What the check could not explore, each with its place and a way forward. */
  readonly unexplored: ReadonlyArray<string>
  readonly bounds: ReadonlyArray<string>
  readonly assumptions: ReadonlyArray<string>
  /** The handlers and jobs that ran in no run, such as `Order.Cancel`. Empty unless the search was complete. */
  readonly neverRan: ReadonlyArray<string>
  /** The actors and tables that a claim reads, and that no run changes. */
  readonly neverWritten: ReadonlyArray<string>
  readonly states: number
  /** Present if `holds` rests on a sample: the check has tried only some of these values. */
  readonly sampled?: ReadonlyArray<"times" | "random numbers">
  /** Present if the search has reached a limit: how many random walks have followed and ended, their states, and their most moves. */
  readonly walks?: { readonly count: number; readonly ended: number; readonly states: number; readonly longest: number }
  /** All of this, for people. */
  readonly text: string
}
