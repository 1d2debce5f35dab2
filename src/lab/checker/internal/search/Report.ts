/** The report of a check: its verdicts, traces, counts and coverage. */
import type { Property } from "../../../model/Property.js"
import type { Coverage } from "./coverage.js"
import type { End as SearchEnd } from "./SearchOptions.js"

/**
 * Why a check ended.
 *
 * - `exhausted`: every reachable state was visited.
 * - `decided`: every property was decided, and the check was not exhaustive.
 * - `states`, `depth`, `memory`: a limit was reached.
 * - `interrupted`: the caller stopped it.
 * - `failed`: a function of the model threw.
 * - `walks`: all requested random walks are done.
 *
 * @since 0.1.0
 * @category models
 */
export type End = SearchEnd | "violated" | "walks"

/**
 * One step of a trace: the event and the state after it. The initial state has no event.
 *
 * @since 0.1.0
 * @category models
 */
export interface Step<S> {
  readonly event: string | undefined
  readonly state: S
  /**
   * The event itself, in a random run.
   *
   * @internal
   */
  readonly taken?: unknown
}

/**
 * The verdict on a property. `unknown` means that the check ended before the property was decided, or that no run
 * has tested it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Verdict<S> {
  readonly name: string
  readonly kind: Property<S>["kind"]
  readonly verdict: "holds" | "violated" | "unknown"
  /** A run that violates the property, or a witness of `sometimes`. With breadth-first search it is a shortest one. */
  readonly trace: ReadonlyArray<Step<S>> | undefined
  /**
   * For an infinite run: the index in the trace at which its cycle begins. If this is the last index, the run stays in
   * its last state. Otherwise the last state equals the state at this index.
   */
  readonly loop: number | undefined
  /** The error message, if the property counts as violated because it threw. Or why no run has tested it. */
  readonly reason: string | undefined
  /**
   * Set if the verdict is unknown because the model never does what the claim speaks of, or because only runs can test it.
   *
   * @since 0.10.0
   */
  readonly untested?: "vacuous" | "needs runs" | undefined
  /**
   * What `holds` depends on, and the search has not shown. Each text continues "assuming that". Absent if there is
   * nothing.
   *
   * @since 0.3.0
   */
  readonly assumptions?: ReadonlyArray<string> | undefined
  /**
   * Why the trace may be impossible in reality, and how to find out: it relies on a duration that was rounded to whole
   * ticks, or ignores the durations of a ready workload's timers. Otherwise absent.
   *
   * @since 0.8.0
   */
  readonly caveat?: string | undefined
}

/**
 * A function of the model threw: an action, a handler, a history hook or a boundary. The model is then wrong, whatever
 * the verdicts on its properties are.
 *
 * @since 0.1.0
 * @category models
 */
export interface Failure<S> {
  readonly place: string
  readonly reason: string
  readonly cause: unknown
  /** The path to the state in which it threw. Empty if it threw before the first state. */
  readonly trace: ReadonlyArray<Step<S>>
}

/**
 * The result of a check.
 *
 * @since 0.1.0
 * @category models
 */
export interface Report<S> {
  readonly model: string
  readonly distinctStates: number
  /**
   * With symmetry: the number of states that the visited ones represent, which is the sum of their orbits' sizes.
   * Otherwise absent.
   */
  readonly coveredStates?: number | undefined
  /** The number of initial states and edges, including edges to known states. */
  readonly generatedStates: number
  /**
   * The number of levels, where the initial states are the first. For depth-first search: the number of states on the
   * longest path.
   */
  readonly depth: number
  /** The number of levels whose states were all checked and expanded. Always 0 for depth-first search. */
  readonly finishedDepth: number
  /** The number of states that were found but not yet checked or expanded. */
  readonly frontier: number
  /** True if every reachable state inside the model's boundary was visited. */
  readonly complete: boolean
  /**
   * True if the model's boundary cut off runs. Properties of whole runs (`eventually`, `leadsTo`, formulas) then apply
   * only to runs inside it.
   */
  readonly reachedBoundary?: boolean | undefined
  readonly end: End
  readonly properties: ReadonlyArray<Verdict<S>>
  readonly failure: Failure<S> | undefined
  /**
   * After a complete search: the actions and faults of the model that happened in no run, and the conditions of claims
   * that were never true. Absent if the list would be empty.
   *
   * @since 0.3.0
   */
  readonly neverHappened?: ReadonlyArray<string> | undefined
  /**
   * The function whose result depends on the order of a Set, a Map or a record. The search then tells states apart by
   * this order. Otherwise absent.
   *
   * @since 0.3.0
   */
  readonly orderSeenBy?: string | undefined
  /** What the search covered of the model. Present only if it was requested. */
  readonly coverage?: Coverage | undefined
  /**
   * Memory per state in bytes: the visited states, the paths to them, the waiting states, and the edges and answers
   * needed for liveness.
   */
  readonly bytesPerState: number
  /** The probability that two states were mistaken for one. 0 in exact mode. */
  readonly collisionProbability: number
}
