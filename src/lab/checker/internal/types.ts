/** The settings and the results of a check. `Checker` exports them. */
import type { Report } from "./search/Report.js"

/**
 * Limits at which a search stops. By default there are no limits.
 *
 * @since 0.1.0
 * @category models
 */
export interface Limits {
  readonly maxStates?: number | undefined
  readonly maxDepth?: number | undefined
  /**
   * Maximum memory in bytes for the visited states, the paths to them, the waiting states, and the edges and answers
   * needed for liveness. Checked after every 1,024 states.
   */
  readonly maxBytes?: number | undefined
  /**
   * Called after every 1,024 states. If it returns true, the search stops. The checker reads no clock, so time limits
   * are up to the caller.
   */
  readonly isInterrupted?: (() => boolean) | undefined
}

/**
 * How to search.
 *
 * @since 0.1.0
 * @category models
 */
export interface Settings {
  /** Search order. Defaults to `breadth`, which gives the shortest traces. */
  readonly order?: "breadth" | "depth" | undefined
  /**
   * Searches depth first, and keeps only a fingerprint of each state: 11 to 16 bytes. Traces are long. Claims about
   * whole runs, `exact` and a limit of depth are refused. Defaults to false.
   */
  readonly lean?: boolean | undefined
  /** Stores and compares whole states instead of 64-bit fingerprints. Defaults to false. */
  readonly exact?: boolean | undefined
  /** Continues after every property is decided, so that the counts cover the whole space. Defaults to true. */
  readonly exhaustive?: boolean | undefined
  /**
   * Visits only one of the states that the model's symmetry maps to each other. Defaults to false. Throws a `Refusal`
   * if the model declares no symmetry, or has properties of whole runs.
   */
  readonly symmetry?: boolean | undefined
  /** Reports which kinds of steps were taken, and which claims were never put to the test. Defaults to false. */
  readonly coverage?: boolean | undefined
  /**
   * Detects impure functions in the model. One in `purity` cached results is computed again and compared, and the
   * arguments of the model's functions are frozen. By default nothing is checked.
   */
  readonly purity?: number | undefined
  /** Overrides the `strict` of the model. */
  readonly strict?: boolean | undefined
  /**
   * The model is one of several with more and more faults, so it is no mistake if something never happens in it.
   *
   * @internal
   */
  readonly isRow?: boolean | undefined
}

/**
 * A search that can stop at a limit and continue with larger ones. Its counts are those of a single run.
 *
 * @since 0.1.0
 * @category models
 */
export interface Exploration<S> {
  readonly run: (limits?: Limits) => Report<S>
  /** Returns the present counts. `isInterrupted` can call it to show them. */
  readonly progress: () => Progress
}

/**
 * The counts of a search that may still be running.
 *
 * @since 0.2.0
 * @category models
 */
export interface Progress extends Pick<Report<unknown>, "depth" | "distinctStates" | "frontier" | "generatedStates"> {
  /** Memory in bytes for the search. */
  readonly bytes: number
}
