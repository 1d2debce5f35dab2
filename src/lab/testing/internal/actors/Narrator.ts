/** What adds notes to the story of a simulation. */
import type { Arrow, Call, Mark } from "../../../story/marks.js"
import type { Snapshot } from "../../../story/values.js"
import type { Place } from "./words.js"

export interface Narrator {
  hasSteps: boolean
  hasCrashes: boolean
  caller(): Place
  note(place: Place, text: string, look: Look, rank?: Rank): Line
  snapshotOf(state: unknown): Snapshot
}

/** A note whose details may still grow. */
export interface Line {
  readonly mark: Mark
  readonly details: Array<string>
}

export type Rank = "usual" | "unusual"

export interface Look {
  readonly kind: Mark["kind"]
  readonly arrow?: Arrow | undefined
  readonly call?: Call | undefined
  readonly error?: string
}
