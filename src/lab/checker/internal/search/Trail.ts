/** The previous state and the event for each state. Takes 5 to 8 bytes per state. */
import { Narrow, Wide } from "../tables/Columns.js"

/** How the states of a path were reached. */
export interface Paths {
  readonly bytes: number
  readonly set: (number: number, parent: number, event: number) => void
  readonly event: (number: number) => number
  readonly to: (number: number) => ReadonlyArray<number>
}

/** Keeps only the paths that are added, for a search with little memory. */
export class FewPaths implements Paths {
  private readonly steps = new Map<number, readonly [parent: number, event: number]>()

  get bytes(): number {
    return 64 * this.steps.size
  }

  set(number: number, parent: number, event: number): void {
    this.steps.set(number, [parent, event])
  }

  event(number: number): number {
    return this.steps.get(number)![1]
  }

  to(number: number): ReadonlyArray<number> {
    const numbers: Array<number> = []
    for (let at = number; at >= 0; at = this.steps.get(at)![0]) numbers.push(at)
    return numbers.toReversed()
  }
}

export class Trail implements Paths {
  private readonly parents = new Wide()
  /** Each event plus 1, because initial states have no event (-1). */
  private readonly events = new Narrow()

  get bytes(): number {
    return this.parents.bytes + this.events.bytes
  }

  set(number: number, parent: number, event: number): void {
    this.parents.set(number, parent)
    this.events.set(number, event + 1)
  }

  /** Adds the states from `number` on. `events` has each event plus 1, and none is larger than `largest`. */
  append(number: number, parents: Int32Array, events: Int32Array, largest: number): void {
    this.parents.write(number, parents)
    this.events.write(number, events, largest)
  }

  /** Returns -1 for an initial state. */
  parent(number: number): number {
    return this.parents.get(number)
  }

  event(number: number): number {
    return this.events.get(number) - 1
  }

  /** Returns the numbers of the states on the path to a state, starting with the initial state. */
  to(number: number): ReadonlyArray<number> {
    const numbers: Array<number> = []
    for (let at = number; at >= 0; at = this.parent(at)) numbers.push(at)
    return numbers.toReversed()
  }
}
