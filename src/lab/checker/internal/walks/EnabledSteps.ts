/**
 * The steps out of a state, sorted by content: by fingerprint, then by name. So a walk that is recorded by the names of
 * its steps is the same in every process, whatever was explored before. Steps that change nothing are left out.
 */
import type { Entry } from "../search/Frontier.js"
import type { Sink, Space } from "../space/Space.js"
import { maxParts } from "../space/Space.js"

/** One step, and the state after it. */
export interface Offer {
  readonly event: number
  readonly label: number
  readonly state: Entry
}

/** A step by name: the event without the outcome of its choices, and its index among the steps with the same name. */
export interface Pick {
  readonly event: string
  readonly position: number
}

export class Offers implements Sink {
  vector = new Int32Array(maxParts)
  /** Number of edges so far, including those that change nothing or leave the boundary. */
  generated = 0
  /** Whether only faults can leave the last state. */
  isLast = false
  private outside = 0
  private found: Array<Offer> = []
  private low = 0
  private high = 0
  private event = 0
  private label = 0

  constructor(private readonly space: Space) {}

  initial(): ReadonlyArray<Offer> {
    this.found = []
    this.space.begin(this)
    return this.sorted()
  }

  after(state: Entry): ReadonlyArray<Offer> {
    this.found = []
    this.outside = 0
    this.space.expand(state, this)
    const isStep = ({ state: { high, low } }: Offer): boolean => low !== state.low || high !== state.high
    this.found = this.found.filter(isStep)
    this.isLast = this.found.length + this.outside === (this.space.faultEdges?.() ?? 0)
    return this.sorted()
  }

  pickOf(offers: ReadonlyArray<Offer>, at: number): Pick {
    const event = this.nameOf(offers[at]!)
    let position = 0
    for (let i = 0; i < at; i++) if (this.nameOf(offers[i]!) === event) position++
    return { event, position }
  }

  /** Returns the step with this name, or undefined. */
  find(offers: ReadonlyArray<Offer>, { event, position }: Pick): Offer | undefined {
    return offers.filter((offer) => this.nameOf(offer) === event)[position]
  }

  nameOf({ event, label }: Offer): string {
    return event < 0 ? "start" : this.space.labelName!(label)
  }

  private sorted(): ReadonlyArray<Offer> {
    return this.found.sort((a, b) =>
      a.state.high - b.state.high || a.state.low - b.state.low || (this.nameOf(a) < this.nameOf(b) ? -1 : 1)
    )
  }

  // ---- called by the space

  edge(low: number, high: number, event: number, label = 0): boolean {
    this.generated++
    this.low = low
    this.high = high
    this.event = event
    this.label = label
    return true
  }

  beyond(): void {
    this.outside++
  }

  commit(length: number): void {
    const { event, high, label, low } = this
    this.found.push({ event, label, state: { number: 0, low, high, length, vector: this.vector.slice(0, length) } })
  }
}
