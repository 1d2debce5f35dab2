/** How a random walk chooses its next step. All randomness comes from the walk's `Choice`. */
import type { Choice } from "../../../../core/Choice.js"

/** The possible steps, by index. */
export interface Menu {
  readonly size: number
  /** Whether no walk has visited the state after this step. */
  readonly isNew: (at: number) => boolean
  /** Who takes the step. */
  readonly actor: (at: number) => string
  readonly kind: (at: number) => string
}

export interface Strategy {
  readonly begin: (choice: Choice) => void
  readonly next: (menu: Menu, step: number) => number
}

/** On every other step on average, chooses a step to an unvisited state if there is one. Otherwise chooses any step. */
export class Uniform implements Strategy {
  private choice!: Choice

  begin(choice: Choice): void {
    this.choice = choice
  }

  next({ isNew, size }: Menu): number {
    return this.among(isNew, Array.from({ length: size }, (_, at) => at))
  }

  among(isNew: Menu["isNew"], positions: ReadonlyArray<number>): number {
    const fresh = this.choice.below(2, "new") === 0 ? positions.filter(isNew) : []
    const from = fresh.length > 0 ? fresh : positions
    return from[this.choice.below(from.length, "step")]!
  }
}

/**
 * Swarm testing (Groce and others, ISSTA 2012). Each walk excludes a random half of the kinds of steps, unless no other
 * step is possible.
 */
export class Swarm implements Strategy {
  private readonly uniform = new Uniform()
  private isOut = new Map<string, boolean>()
  private choice!: Choice

  begin(choice: Choice): void {
    this.choice = choice.fork("kinds")
    this.uniform.begin(choice)
    this.isOut = new Map()
  }

  next({ isNew, kind, size }: Menu): number {
    const positions = Array.from({ length: size }, (_, at) => at)
    const within = positions.filter((at) => !this.isMasked(kind(at)))
    return this.uniform.among(isNew, within.length > 0 ? within : positions)
  }

  /**
   * Each kind has its own random stream, so the excluded kinds do not depend on the order in which the walk meets them.
   */
  private isMasked(kind: string): boolean {
    const known = this.isOut.get(kind)
    if (known !== undefined) return known
    const isOut = this.choice.fork(kind).below(2, "out") === 1
    this.isOut.set(kind, isOut)
    return isOut
  }
}

/**
 * Probabilistic concurrency testing (Burckhardt and others, ASPLOS 2010). Actors have random priorities, and the actor
 * with the highest priority takes the next step. At `depth - 1` random steps, this actor gets the lowest priority
 * instead.
 *
 * A walk finds a bug that needs `depth` ordering constraints among n actors and k steps with a probability of at least
 * 1 / (n k^(depth - 1)), if each actor has one possible step at a time. If an actor has several, one is chosen at
 * random.
 */
export class Priorities implements Strategy {
  /** All actors in any walk so far. */
  readonly actors = new Set<string>()
  private choice!: Choice
  /** Actors that have kept their priority, highest first. */
  private ranking: Array<string> = []
  /** Actors that have lost their priority, and the new one. */
  private readonly fallen = new Map<string, number>()
  private falls: ReadonlyArray<number> = []

  /** `within` returns the expected number of steps in a walk. */
  constructor(private readonly depth: number, private readonly within: () => number) {}

  begin(choice: Choice): void {
    const steps = Math.max(1, this.within())
    this.choice = choice
    this.ranking = []
    this.fallen.clear()
    this.falls = Array.from({ length: this.depth - 1 }, () => choice.below(steps, "fall"))
  }

  next({ actor, size }: Menu, step: number): number {
    const actors = Array.from({ length: size }, (_, at) => actor(at))
    for (const name of actors) if (!this.fallen.has(name) && !this.ranking.includes(name)) this.meet(name)
    for (const [priority, fall] of this.falls.entries()) if (fall === step) this.fall(this.highest(actors), priority)
    const chosen = this.highest(actors)
    const positions = actors.flatMap((name, at) => name === chosen ? [at] : [])
    return positions[this.choice.below(positions.length, "step")]!
  }

  /** Inserts an actor at a random position, as if all had been shuffled at the start. */
  private meet(name: string): void {
    this.actors.add(name)
    this.ranking.splice(this.choice.below(this.ranking.length + 1, "priority"), 0, name)
  }

  private highest(actors: ReadonlyArray<string>): string {
    const ranking = this.ranking.find((name) => actors.includes(name))
    if (ranking !== undefined) return ranking
    return actors.reduce((a, b) => this.fallen.get(b)! > this.fallen.get(a)! ? b : a)
  }

  private fall(name: string, priority: number): void {
    this.ranking = this.ranking.filter((other) => other !== name)
    this.fallen.set(name, priority)
  }
}

/** The minimum probability that one walk finds such a bug. */
export const bound = (actors: number, steps: number, depth: number): number =>
  1 / (Math.max(1, actors) * Math.max(1, steps) ** (depth - 1))
