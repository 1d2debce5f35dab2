/**
 * Minimizes a schedule to the choices that a failure needs. It takes back choices in blocks of halving size, as long as
 * the failure remains (A. Zeller and R. Hildebrandt, "Simplifying and isolating failure-inducing input", 2002).
 */
import * as Effect from "effect/Effect"
import type { Tape } from "../../../core/Tape.js"
import * as Tapes from "../../../core/Tape.js"

const maxRuns = 400

/**
 * The number of turns for which schedules with a single shortened turn are tried first. Each choice changes the ones
 * after it. It is therefore hard to take back many choices one by one.
 */
const turns = 16
const operations = 65

/** The runs of a program. Each returns the tape of the actual run if it failed in the same way. */
export interface Trials {
  /** Runs the normal schedule with one shortened turn. */
  readonly cut: (turn: number, operations: number) => Effect.Effect<Tape | undefined>
  /** Runs a tape that may no longer fit. */
  readonly fails: (tape: Tape) => Effect.Effect<Tape | undefined>
  /** Returns the fraction of the budget that is spent. */
  readonly spent: () => number
}

class Reduction {
  decisions: ReadonlyArray<Tapes.Decision>

  constructor(public tape: Tape, readonly trials: Trials) {
    this.decisions = Tapes.decisions(tape)
  }

  /** Takes the tape of a failing run if it has fewer decisions. Returns whether it did. */
  readonly offer = (tape: Tape | undefined): boolean => {
    const decisions = tape && Tapes.decisions(tape)
    if (tape === undefined || decisions === undefined || decisions.length >= this.decisions.length) return false
    this.tape = tape
    this.decisions = decisions
    return true
  }

  /** Tries to keep only these decisions. */
  keep(decisions: ReadonlyArray<Tapes.Decision>): Effect.Effect<boolean> {
    return Effect.map(this.trials.fails(Tapes.withDecisions(this.tape, decisions)), this.offer)
  }
}

/** Tries single shortened turns, for at most half of the budget. */
const byCuts = (reduction: Reduction): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { cut, spent } = reduction.trials
    for (let i = 0; i < turns * operations && reduction.decisions.length > 2 && spent() < 0.5; i++) {
      reduction.offer(yield* cut(Math.floor(i / (operations - 1)), 2 + i % (operations - 1)))
    }
  })

/**
 * Takes back whole streams, from the outermost ones inwards: all preemption, all delays, one fault of a nemesis. A run
 * with nodes has too many choices to begin with blocks.
 */
const byStreams = (reduction: Reduction): Effect.Effect<void> =>
  Effect.gen(function*() {
    const prefixes = ["/"]
    for (const prefix of prefixes) {
      if (reduction.trials.spent() >= 1) return
      const isInside = ({ path }: Tapes.Decision) => `${path}/`.startsWith(prefix)
      const paths = new Set(reduction.decisions.filter(isInside).map(({ path }) => `${path}/`))
      const inner = new Set([...paths].map((path) => path.slice(0, path.indexOf("/", prefix.length) + 1)))
      // a prefix with only one inner prefix has the same decisions
      const isTried = paths.size > 0 && (inner.size > 1 || inner.has(""))
      if (isTried && (yield* reduction.keep(reduction.decisions.filter((decision) => !isInside(decision))))) continue
      inner.delete("")
      for (const next of [...inner].toReversed()) prefixes.push(next)
    }
  })

const byBlocks = (reduction: Reduction): Effect.Effect<void> =>
  Effect.gen(function*() {
    let runs = 0
    for (let size = reduction.decisions.length; size >= 1;) {
      const before = reduction.decisions.length
      for (let end = before; end > 0; end -= size) {
        if (runs++ >= maxRuns || reduction.trials.spent() >= 1) return
        const { decisions } = reduction
        yield* reduction.keep([...decisions.slice(0, Math.max(0, end - size)), ...decisions.slice(end)])
      }
      // repeats with single choices as long as one can be removed
      size = size > 1 ? Math.ceil(size / 2) : reduction.decisions.length < before ? 1 : 0
    }
  })

/** Returns the smallest failing tape that it finds within the budget. */
export const shrink = (failing: Tape, trials: Trials): Effect.Effect<Tape> =>
  Effect.gen(function*() {
    const reduction = new Reduction(failing, trials)
    const hasNodes = Object.keys(failing.streams).some((path) => path.startsWith("/nodes/"))
    yield* hasNodes ? byStreams(reduction) : byCuts(reduction)
    yield* byBlocks(reduction)
    return reduction.tape
  })
