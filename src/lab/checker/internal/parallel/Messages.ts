/**
 * The messages between the coordinator of a search and its workers. They are plain data, because they are sent between
 * threads.
 */
import type { Refusal } from "../Refusal.js"
import type { End } from "../search/SearchOptions.js"
import type { Occurrences } from "../space/Space.js"
import type { Shape } from "../tables/Capacities.js"
import type { Allocation, Cells } from "./SharedTable.js"
import type { Waypoint } from "./Waypoints.js"

export type Order =
  /** Search this many levels alone, as all workers do. */
  | {
    readonly _tag: "Begin"
    readonly levels: number
    readonly index: number
    readonly workers: number
    readonly orderSeenBy: string | undefined
  }
  /**
   * Continue with this table of states. Worker 0 adds the states that all workers know to the first table. When a table
   * is replaced, each worker moves its part.
   */
  | {
    readonly _tag: "Table"
    readonly cells: Cells
    readonly shape: Shape
    readonly control: Int32Array
    readonly allocation: Allocation
  }
  /** All workers are paused. Sets how many states may be added from now on. */
  | { readonly _tag: "Allow"; readonly allocation: Allocation }
  /** Expand the states of a level. */
  | { readonly _tag: "Level"; readonly depth: number; readonly maxBytes: number }
  /** Return what only this worker has seen, at the end of the search. */
  | { readonly _tag: "Finish" }
  /** Return the path to the state that decided the property, or, for -1, to the state in which a function threw. */
  | { readonly _tag: "Path"; readonly property: number }

export type Answer =
  | { readonly _tag: "Done" }
  | {
    readonly _tag: "Finished"
    readonly occurrences: Occurrences
    /** The function that depends on the order, if the audit of this worker has found one. */
    readonly dependent: string | undefined
    readonly callsRandom: boolean
    /** The form of each component by its digest, or undefined if a component has several. */
    readonly forms: ReadonlyMap<number, number> | undefined
  }
  | Tally
  | Found
  | {
    readonly _tag: "Refused"
    readonly reason: Refusal["reason"]
    readonly place: string
    readonly message: string
  }
  | { readonly _tag: "Broken"; readonly message: string }

/** The progress of a worker's search. */
export interface Tally {
  readonly _tag: "Tally"
  /**
   * `full`: the table has no room left, or the limit of states is reached. `turn`: there is more work, but other tasks
   * on the thread should run first.
   */
  readonly end: End | "full" | "turn"
  readonly distinct: number
  /** Including states outside the boundary. */
  readonly stored: number
  readonly generated: number
  readonly depth: number
  readonly finished: number
  readonly waiting: number
  readonly bytes: number
  readonly covered: number | undefined
  readonly isCut: boolean
  /** By property: the length of the path to the state that decided it, or undefined. */
  readonly findings: ReadonlyArray<number | undefined>
  /** The length of the path to the state in which a function threw, or undefined. */
  readonly failure: number | undefined
}

/** A path, and the error at its end if there was one. */
export interface Found {
  readonly _tag: "Found"
  readonly path: ReadonlyArray<Waypoint>
  readonly place: string
  readonly reason: string | undefined
}
