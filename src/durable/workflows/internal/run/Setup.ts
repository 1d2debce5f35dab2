/** What a run is given at its beginning. */
import type { Origin } from "../../../actors/internal/step/Origin.js"
import type { OldIds } from "../effect3/OldIds.js"
import type { Instance } from "../effectWorkflows.js"
import type { Engine } from "../Engine.js"
import type { Link } from "./Link.js"
import type { Place } from "./Place.js"

export interface Setup {
  readonly engine: Engine
  readonly link: Link
  readonly place: Place
  /** The origin of the job, from which the calls of activities derive theirs. */
  readonly origin: Origin
  readonly actorId: string
  readonly instance: Instance
  /** Set if Effect 3 has begun the execution. */
  readonly oldIds: OldIds | undefined
  readonly incarnation: string
  /** How the last run has ended: it was lost while it worked, or had reached these waits. */
  readonly earlier: {
    readonly wasLost: boolean
    readonly hasWaited: boolean
    readonly waits?: ReadonlyArray<string> | undefined
  }
  /** Milliseconds on a monotonic clock. */
  readonly now: () => number
  /** True in the check of a deploy. The run then only replays: it begins no work, and runs no compensation. */
  readonly isDry?: boolean
  /** True if the last run has found that the body still works where it waits. */
  readonly mustStay?: boolean
}
