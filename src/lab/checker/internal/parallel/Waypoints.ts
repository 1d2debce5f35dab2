/**
 * Paths that every worker can follow. They consist of the fingerprints of states and the names of events, because the
 * numbers of components, states and edges are valid only in one worker.
 */
import { Refusal } from "../Refusal.js"
import type { Entry } from "../search/Frontier.js"
import type { Visit } from "../search/Replay.js"
import type { Sink, Space } from "../space/Space.js"
import { maxParts } from "../space/Space.js"

/** One state of a path, and the event that led to it. */
export interface Waypoint {
  readonly low: number
  readonly high: number
  readonly event: string | undefined
}

export const waypointsOf = (visits: ReadonlyArray<Visit>): ReadonlyArray<Waypoint> =>
  visits.map(({ event, state: { high, low } }) => ({ low, high, event }))

/** Collects the states with one fingerprint among those that a space reports. */
class Matching implements Sink {
  vector = new Int32Array(maxParts)
  readonly found: Array<{ readonly event: number; readonly state: Entry }> = []
  private event = -1

  constructor(private readonly low: number, private readonly high: number) {}

  edge(low: number, high: number, event: number): boolean {
    this.event = event
    return low === this.low && high === this.high
  }

  commit(length: number): void {
    const { high, low } = this
    const state = { number: -1, low, high, length, vector: this.vector.slice(0, length) }
    this.found.push({ event: this.event, state })
  }
}

/** Returns the steps of the path in this space. */
export const follow = (space: Space, path: ReadonlyArray<Waypoint>): ReadonlyArray<Visit> => {
  const visits: Array<Visit> = []
  for (const { event, high, low } of path) {
    const matching = new Matching(low, high)
    const from = visits.at(-1)?.state
    if (from === undefined) space.begin(matching)
    else space.expand(from, matching)
    const found = matching.found.find((edge) => from === undefined || space.eventName(from, edge.event) === event)
    if (found === undefined) {
      throw new Refusal("impure", "workers", "a path of a worker cannot be repeated here: the models differ")
    }
    visits.push({ event, state: found.state })
  }
  return visits
}
