/** Finds the states on a path again by following its events, because the search stores only eight bytes per state. */
import { Refusal } from "../Refusal.js"
import type { Sink, Space } from "../space/Space.js"
import { maxParts } from "../space/Space.js"
import { Entry } from "./Frontier.js"
import type { Search } from "./Search.js"

/** A step of a path: the state, and the name of the event that led to it. The event is undefined at the start. */
export interface Visit {
  readonly event: string | undefined
  readonly state: Entry
}

/** Captures the wanted state among those that a space reports. */
class Capture implements Sink {
  vector = new Int32Array(maxParts)
  found: Entry | undefined = undefined
  private low = 0
  private high = 0
  private event = -1
  private ordinal = -1

  /** Edges are counted as in the graph: steps back to `from` do not count. */
  constructor(
    private readonly isWanted: (event: number, ordinal: number, entry: () => Entry) => boolean,
    private readonly from?: Entry
  ) {}

  edge(low: number, high: number, event: number): boolean {
    if (low !== this.from?.low || high !== this.from.high) this.ordinal++
    this.low = low
    this.high = high
    this.event = event
    return this.found === undefined
  }

  beyond(): void {
    this.ordinal++
  }

  idle(): void {
    this.ordinal++
  }

  commit(length: number): void {
    const entry = (): Entry => {
      const entry = new Entry()
      entry.low = this.low
      entry.high = this.high
      entry.length = length
      entry.vector = this.vector.slice(0, length)
      return entry
    }
    if (this.found === undefined && this.isWanted(this.event, this.ordinal, entry)) this.found = entry()
  }
}

/** Returns the initial state with this index among the distinct ones. */
const initialState = (space: Space, position: number, isExact: boolean): Entry => {
  const seen = new Set<string>()
  const capture = new Capture((_, __, entry) => {
    const { high, low, vector } = entry()
    const key = isExact ? vector.join() : `${low}/${high}`
    if (seen.has(key)) return false
    seen.add(key)
    return seen.size - 1 === position
  })
  space.begin(capture)
  return capture.found ?? refuse()
}

const refuse = (): never => {
  throw new Refusal(
    "impure",
    "a path of the search",
    "a path of the search cannot be repeated: a function of the model returns different results for the same arguments"
  )
}

const follow = (space: Space, from: Entry, isWanted: (event: number, ordinal: number) => boolean): Visit => {
  let wanted = -1
  const capture = new Capture((event, ordinal) => {
    if (!isWanted(event, ordinal)) return false
    wanted = event
    return true
  }, from)
  space.expand(from, capture)
  const state = capture.found ?? refuse()
  return { event: space.eventName(from, wanted), state }
}

/** Returns the path to a state. If `event` is given, the path continues with this event. */
export const pathTo = (
  space: Space,
  search: Search,
  isExact: boolean,
  number: number,
  event?: number | undefined
): ReadonlyArray<Visit> => {
  const [first, ...rest] = search.trail.to(number)
  const visits: Array<Visit> = [
    { event: undefined, state: initialState(space, search.initial.indexOf(first!), isExact) }
  ]
  const events = rest.map((next) => search.trail.event(next))
  if (event !== undefined) events.push(event)
  for (const next of events) visits.push(follow(space, visits.at(-1)!.state, (candidate) => candidate === next))
  return visits
}

/** Returns the path from an initial state along edges of the graph. */
export const along = (
  space: Space,
  search: Search,
  isExact: boolean,
  start: number,
  edges: ReadonlyArray<number>
): ReadonlyArray<Visit> => {
  const graph = search.graph!
  const visits: Array<Visit> = [
    { event: undefined, state: initialState(space, search.initial.indexOf(start), isExact) }
  ]
  let at = start
  for (const edge of edges) {
    const ordinal = edge - graph.start(at)
    visits.push(follow(space, visits.at(-1)!.state, (_, candidate) => candidate === ordinal))
    at = graph.target(edge)
  }
  return visits
}
