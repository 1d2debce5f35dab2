/**
 * The requirements of termination detection, as a property pack: the end of a computation is reported only after it has
 * ended, and is reported eventually.
 *
 * Source: Dijkstra, Feijen and van Gasteren, EWD 840, 1983; Dijkstra and Scholten, IPL 11(1), 1980.
 *
 * @since 0.1.0
 */
import type { Claims, Pack } from "../../model/Pack.js"

/**
 * What the pack observes of a detector.
 *
 * @since 0.1.0
 * @category models
 */
export interface Observation<S> {
  /** Whether no node works, and no message is in flight that could wake one. */
  readonly isTerminated: (state: S) => boolean
  readonly isDetected: (state: S) => boolean
}

/**
 * The name of the pack, and its statements by name.
 *
 * @since 0.1.0
 * @category packs
 */
export const pack = {
  name: "termination detection",
  statements: {
    "no false detection": { kind: "safety", says: "if termination is detected, the computation has terminated" },
    "quiescence is stable": { kind: "safety", says: "a terminated computation stays terminated" },
    "termination is detected": { kind: "liveness", says: "if the computation terminates, this is detected" },
    "detection possible": { kind: "witness", says: "there is a run in which termination is detected" }
  },
  theorems: []
} satisfies Pack

/**
 * Returns the claims of the pack for an observation.
 *
 * @since 0.1.0
 * @category claims
 */
export const claims = <S>({ isDetected, isTerminated }: Observation<S>): Claims<S> => [
  { name: "no false detection", kind: "always", holds: (state) => !isDetected(state) || isTerminated(state) },
  {
    name: "quiescence is stable",
    kind: "alwaysStep",
    holds: ({ after, before }) => !isTerminated(before) || isTerminated(after)
  },
  { name: "termination is detected", kind: "leadsTo", from: isTerminated, to: isDetected },
  { name: "detection possible", kind: "sometimes", holds: isDetected }
]
