/**
 * The single source of nondeterminism. Everything random goes through a `Choice`: delays, loss, crashes, timers and
 * `Outbox.choose`. So a run depends only on its tape, the list of outcomes that differ from 0.
 *
 * @since 0.1.0
 */
import { rewind } from "./internal/rewind.js"
import * as Prng from "./Prng.js"

/**
 * A source of choices.
 *
 * @since 0.1.0
 * @category models
 */
export interface Choice {
  /** Returns an integer in [0, n). 0 is always the benign outcome: deliver, keep order, smallest delay, no fault. */
  below(n: number, label: string): number
  /** Returns an independent stream of choices, so that a new kind of fault does not change the existing ones. */
  fork(label: string): Choice
}

/**
 * For each label, the probability that a random choice differs from 0. Labels without a weight are drawn uniformly.
 *
 * @since 0.1.0
 * @category models
 */
export type Weights = { readonly [label: string]: number }

/**
 * Returns the path of a forked stream: the path of its parent, a `/` and the label. A `/` in the label is escaped.
 *
 * @since 0.1.0
 * @category accessors
 */
export const pathOf = (parent: string, label: string): string =>
  `${parent}/${label.replaceAll("~", "~0").replaceAll("/", "~1")}`

class RandomChoice implements Choice {
  private readonly prng: Prng.Prng
  private readonly children = new Map<string, RandomChoice>()
  // the last label; most streams have only one
  private label: string | undefined
  private isWeighted = false
  private threshold = 0

  constructor(private readonly seed: number, private readonly path: string, private readonly weights: Weights) {
    this.prng = Prng.make(seed, path)
  }

  below(n: number, label: string): number {
    if (n <= 1) return 0
    if (label !== this.label) this.recall(label)
    if (!this.isWeighted) return this.prng.below(n)
    if (this.prng.next() >= this.threshold) return 0
    return n === 2 ? 1 : 1 + this.prng.below(n - 1)
  }

  private recall(label: string): void {
    this.label = label
    const weight = this.weights[label]
    this.isWeighted = weight !== undefined
    this.threshold = (weight ?? 0) * 0x100000000
  }

  [rewind](): RandomChoice {
    return new RandomChoice(this.seed, this.path, this.weights)
  }

  fork(label: string): RandomChoice {
    let child = this.children.get(label)
    if (child === undefined) {
      child = new RandomChoice(this.seed, pathOf(this.path, label), this.weights)
      this.children.set(label, child)
    }
    return child
  }
}

/**
 * Creates a random choice. Equal seeds, labels and weights give equal outcomes on every machine. Forking the same label
 * twice gives the same stream. Use `Tape.record` to record the outcomes.
 *
 * @example
 * ```ts
 * import { Choice } from "synod"
 *
 * const choice = Choice.random(7, { drop: 0.1 }) // every run with the seed 7 is the same
 * const delivered = [1, 2, 3].filter(() => !Choice.chance(choice, "drop")) // drops a tenth
 * const delays = choice.fork("delays") // what it draws does not change what `choice` draws
 * const millis = delays.below(20, "millis")
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const random = (seed: number, weights: Weights = {}): Choice => new RandomChoice(seed, "", weights)

/**
 * Returns the line to print for a seed that was drawn because the caller gave no choice. It tells how to repeat the
 * run.
 *
 * @since 0.2.0
 * @category constructors
 */
export const seedLine = (what: string, seed: number): string =>
  `${what} draws from seed ${seed}; to repeat this run, give it choice: Choice.random(${seed})`

const benignChoice: Choice = { below: () => 0, fork: () => benignChoice }

/**
 * The choice that always returns 0: a run without faults.
 *
 * @since 0.1.0
 * @category constructors
 */
export const benign: Choice = benignChoice

/**
 * Returns a random boolean, where false is benign. Equals `below(2, label) === 1`.
 *
 * @example
 * ```ts
 * import { Choice } from "synod"
 *
 * const choice = Choice.random(7, { drop: 0.1 })
 * const isDropped = Choice.chance(choice, "drop") // true in a tenth of the calls
 * ```
 *
 * @since 0.1.0
 * @category combinators
 */
export const chance = (choice: Choice, label: string): boolean => choice.below(2, label) === 1

/** A probability is drawn as one of this many outcomes. The last ones are the fault, so 0 stays benign. */
const resolution = 1_000_000

/**
 * Returns true with the given probability. False is benign. A probability of 0 or undefined gives false without a draw,
 * and 1 or more always gives true.
 *
 * @since 0.1.0
 * @category combinators
 */
export const happens = (choice: Choice, probability: number | undefined, label: string): boolean =>
  probability !== undefined && probability > 0 &&
  choice.below(resolution, label) >= Math.round((1 - Math.min(probability, 1)) * resolution)
