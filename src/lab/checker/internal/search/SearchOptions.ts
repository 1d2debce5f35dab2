/** How a search is set up, what judges its states, and why it ends. */
import type { Entry } from "./Frontier.js"

export interface Limits {
  readonly maxStates: number
  readonly maxDepth: number
  /** Maximum memory in bytes for the visited states, the paths, the edges and the waiting states. */
  readonly maxBytes: number
  /** Called after every 1,024 expanded states. If it returns true, the search stops. */
  readonly isInterrupted: () => boolean
}

export interface Settings {
  readonly order: "breadth" | "depth"
  readonly isExact: boolean
  readonly hasGraph: boolean
  /**
   * Depth first: keeps a state only as its fingerprint, and paths only to the states in which the judge found something.
   * Needs a search without a graph and without a limit of depth.
   */
  readonly isLean?: boolean
  readonly countsSteps?: boolean
}

/** What the judge asks of states. It judges all states with equal parts alike, so it needs to see one of them. */
export interface Questions {
  /** The indices of the parts that each group of questions reads. Undefined if it must see every state. */
  readonly reads: ReadonlyArray<ReadonlyArray<number> | undefined>
  /** Whether a group still has a question without a final answer. */
  readonly isOpen: (group: number) => boolean
}

export interface Judge {
  /** Whether every property is decided. */
  readonly isDecided: boolean
  /** The number of decided properties. */
  readonly found?: number
  readonly state: (vector: Int32Array, length: number, number: number) => void
  /** Without it, the judge must see every state. */
  readonly questions?: Questions
  /** Called for every edge to another state, if it is defined. `edge` is its number in the graph. */
  readonly step:
    | ((from: Entry, event: number, label: number, vector: Int32Array, length: number, edge: number) => void)
    | undefined
  /** Called instead of `step` for an edge to the same state. */
  readonly stutter?: () => void
  /** Called for a state that only faults can leave. */
  readonly ended: ((state: Entry) => void) | undefined
}

/** Why a search ended. */
export type End = "exhausted" | "decided" | "states" | "depth" | "memory" | "interrupted" | "failed"
