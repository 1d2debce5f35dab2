/** Random values for a run, from a stream of its `Choice`. */
import type { Choice } from "../../src/core/Choice.js"
import { happens } from "../../src/core/Choice.js"

export class Draws {
  constructor(readonly choice: Choice) {}

  /** Returns an independent stream. The same label gives the same stream. */
  fork(label: string): Draws {
    return new Draws(this.choice.fork(label))
  }

  /** Returns an integer from `least` to `most`. */
  between(least: number, most: number): number {
    return least + this.choice.below(most - least + 1, "number")
  }

  /** Returns an integer from `least` to `most`. Each order of magnitude is equally likely. */
  size(least: number, most: number): number {
    return Math.round(least * (most / least) ** (this.between(0, 1_000) / 1_000))
  }

  chance(probability: number): boolean {
    return happens(this.choice, probability, "chance")
  }

  /** Returns one of the values, of which there must be at least one. */
  pick<const A>(values: ReadonlyArray<A>): A {
    return values[this.between(0, values.length - 1)]!
  }

  shuffled<A>(values: ReadonlyArray<A>): Array<A> {
    const rest = [...values]
    return values.map(() => rest.splice(this.between(0, rest.length - 1), 1)[0]!)
  }
}
