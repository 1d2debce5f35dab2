/** A random run of either kind of model, as the judge and the shrinker see it. */
import type { Choice } from "../../../../core/Choice.js"

/** A run in progress. `E` is an event, from which a later walk can take the same step. */
export interface Walk<S, E> {
  /** All events since the initial state. */
  readonly events: ReadonlyArray<E>
  /** Takes about this many random steps, with all the faults that the model allows. */
  readonly wander: (steps: number) => void
  /** Takes this step of another walk, or a similar one. Does nothing if neither is possible. */
  readonly repeat: (event: E) => void
  /** Goes on without faults. `owes` tells whether a claim about whole runs is still unmet. A brief end tests only safety. */
  readonly settle: (owes: () => boolean, isBrief: boolean) => Rest
  readonly save: () => Point<S, E>
}

/** A place from which walks can go on: an initial state, or the middle of an earlier walk. Equal choices give equal walks. */
export interface Point<S, E> {
  readonly state: S
  readonly resume: (choice: Choice, onStep: (event: E, after: S) => void) => Walk<S, E>
}

/** How a run has ended. */
export type Rest =
  /** Nothing is owed, or the run has ended before that was clear. */
  | { readonly _tag: "Done" | "Undecided" }
  /** It repeats itself, or cannot go on, while a claim is unmet. */
  | { readonly _tag: "Stuck" }
  /** A claim of the model's `ending` is false after the last attempt. */
  | { readonly _tag: "Unmet"; readonly claim: string; readonly obstacle: string }

export const pick = <A>(choice: Choice, items: ReadonlyArray<A>): A | undefined =>
  items[choice.below(items.length, "walk")]

const resolution = 1 << 20

/** Returns a number from 0 up to 1. */
export const fraction = (choice: Choice): number => choice.below(resolution, "walk") / resolution

/** Returns an index with a probability that is proportional to its weight, or -1 if all weights are 0. */
export const weighted = (choice: Choice, weights: ReadonlyArray<number>): number => {
  let left = fraction(choice) * weights.reduce((sum, weight) => sum + weight, 0)
  return weights.findIndex((weight) => (left -= weight) < 0)
}
