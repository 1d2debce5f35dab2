/**
 * When a silence is too long. This is the only difference between the detectors by heartbeats.
 *
 * A rule learns from each heartbeat and returns a limit. All numbers are integers and all steps are exact, so that
 * every machine suspects at the same moment. No function of the platform, such as a logarithm or a root, is used.
 *
 * Source: Hayashibara, Defago, Yared and Katayama, "The phi accrual failure detector", SRDS 2004; growth after a
 * mistake as in Chandra and Toueg, section 9.
 *
 * @since 0.1.0
 */
import type { Millis } from "../../core/Protocol.js"

/**
 * What is known about the rhythm of a peer.
 *
 * @since 0.1.0
 * @category models
 */
export interface Estimate {
  /** The silence that the rhythm explains. */
  readonly rhythm: Millis
  /** The additional time after mistakes. */
  readonly grown: Millis
  /** The part of `grown` that a quiet time does not remove. Defaults to 0. */
  readonly kept?: Millis
  /** The number of punctual heartbeats in a row, while `grown` is more than `kept`. Defaults to 0. */
  readonly punctual?: number
  /** The last intervals between heartbeats, the oldest first. Empty if the rule does not need them. */
  readonly intervals: ReadonlyArray<Millis>
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Patience {
  readonly initial: Estimate
  /** Called for a heartbeat after this silence. `wasSuspected` says that the silence had been too long. */
  readonly heard: (estimate: Estimate, silence: Millis, wasSuspected: boolean) => Estimate
}

/**
 * Returns the silence in milliseconds after which the peer is suspected.
 *
 * @since 0.1.0
 * @category accessors
 */
export const limit = ({ grown, rhythm }: Estimate): Millis => rhythm + grown

/**
 * Returns a patience with a constant limit in milliseconds.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fixed = (timeout: Millis): Patience => ({
  initial: { rhythm: timeout, grown: 0, intervals: [] },
  heard: (estimate) => estimate
})

/**
 * Returns a patience whose limit grows by half after each false suspicion, up to `most` milliseconds. After `quiet`
 * heartbeats in a row that needed no growth, the limit returns to the first one, plus 1 % of it for each return so far.
 *
 * That remainder keeps the accuracy: without it, a network that is late after each quiet time would cause mistakes
 * forever. Let `needed` be the longest silence between two heartbeats on the stable network. After at most
 * 100 needed / initial returns, the limit stays above `needed`. Between two returns, it errs at most
 * ceil(log1.5(needed / initial)) times. Nothing is guaranteed if `needed` is more than `most`.
 *
 * @since 0.1.0
 * @category combinators
 */
export const growing = (patience: Patience, most: Millis, quiet = 30): Patience => ({
  initial: { ...patience.initial, kept: 0, punctual: 0 },
  heard: (estimate, silence, wasSuspected) => {
    const { grown, kept = 0, punctual = 0 } = estimate
    const next = { ...patience.heard(estimate, silence, wasSuspected), kept, punctual: 0 }
    if (wasSuspected) {
      return { ...next, grown: Math.min(grown + Math.ceil(limit(estimate) / 2), Math.max(0, most - next.rhythm)) }
    }
    if (grown <= kept || silence > next.rhythm + kept) return next
    if (punctual + 1 < quiet) return { ...next, punctual: punctual + 1 }

    const remainder = Math.min(grown, kept + Math.ceil(next.rhythm / 100))
    return { ...next, grown: remainder, kept: remainder }
  }
})

/**
 * The settings of the phi-accrual rule.
 *
 * @since 0.1.0
 * @category models
 */
export interface Accrual {
  /** The interval between beats. It stands for the first intervals. */
  readonly interval: Millis
  /**
   * The required certainty of a suspicion: phi = 8 means a probability of 10^-8 that a beat still arrives. An integer
   * from 1 to 16.
   */
  readonly phi: number
  /** The silence that is tolerated in addition to what the rhythm explains. */
  readonly pause: Millis
  /** The minimum standard deviation. */
  readonly floor: Millis
  /** The number of remembered intervals: 2 to 1,000. */
  readonly window: number
}

/**
 * Returns recommended settings of the phi-accrual rule for an interval between beats in milliseconds.
 *
 * @since 0.1.0
 * @category constants
 */
export const usual = (interval: Millis): Accrual => ({
  interval,
  phi: 8,
  pause: Math.ceil(0.4 * interval),
  floor: Math.ceil(interval / 20),
  window: 100
})

/**
 * Suspects a node if the probability that a beat still arrives is below 10^-phi. The probability follows from the mean
 * and the standard deviation of the last intervals. The rule does not learn from the interval that ended a suspicion.
 *
 * @since 0.1.0
 * @category constructors
 */
export const accrual = ({ floor, interval, pause, phi, window }: Accrual): Patience => {
  const deviations = deviationsOf[phi]
  if (deviations === undefined || deviations === 0) {
    throw new RangeError(`phi must be an integer from 1 to 16, got ${phi}`)
  }
  if (!(Number.isInteger(window) && window >= 2 && window <= 1_000)) {
    throw new RangeError(`a window holds 2 to 1000 intervals, got ${window}`)
  }
  const rhythm = (intervals: ReadonlyArray<Millis>): Millis => {
    const { deviation, mean } = spread(intervals)
    return pause + Math.ceil((1_000 * mean + deviations * Math.max(floor, deviation)) / 1_000)
  }
  const first = [interval - Math.floor(interval / 4), interval + Math.floor(interval / 4)]
  return {
    initial: { rhythm: rhythm(first), grown: 0, intervals: first },
    heard: (estimate, silence, wasSuspected) => {
      if (wasSuspected) return estimate
      const { grown, intervals } = estimate
      const next = [...(intervals.length < window ? intervals : intervals.slice(1)), silence]
      return { rhythm: rhythm(next), grown, intervals: next }
    }
  }
}

/**
 * Thousandths of deviations beyond the mean at which a normal variable's tail is 10^-phi, by the logistic approximation
 * e^-y(1.5976 + 0.070566 y^2): solved once, written down, and rounded up.
 */
// dprint-ignore
const deviationsOf: ReadonlyArray<number> = [0, 1283, 2323, 3059, 3639, 4120, 4534, 4899, 5226, 5525, 5800, 6054, 6293, 6517, 6728, 6929, 7120]

/** Returns the mean and the standard deviation in whole milliseconds, rounded up. */
const spread = (intervals: ReadonlyArray<Millis>): { readonly mean: Millis; readonly deviation: Millis } => {
  const n = intervals.length
  let sum = 0
  for (const interval of intervals) sum += interval
  const mean = Math.ceil(sum / n)
  let squares = 0
  for (const interval of intervals) squares += (interval - mean) * (interval - mean)
  return { mean, deviation: root(Math.ceil(squares / n)) }
}

/** Returns the smallest integer whose square is at least n, by Newton's method. */
const root = (n: number): number => {
  if (n <= 1) return n
  let guess = n
  for (let next = Math.floor((n + 1) / 2); next < guess; next = Math.floor((guess + Math.floor(n / guess)) / 2)) {
    guess = next
  }
  return guess * guess < n ? guess + 1 : guess
}
