/**
 * Where the fencing tokens of a restored or recovered cluster continue.
 *
 * Revisions and terms are fencing tokens, and the old cluster has gone on after the backup. So each continues at the number
 * that a cluster would have reached if it had used `perSecond` since 2025. A later restore is therefore above an
 * earlier one, whichever file it takes. The token of a lock has 44 bits for its revision, which last for a century.
 */
export const perSecond = { term: 1, lockRevision: 5_000, keyRevision: 1_000_000 }

const origin = Date.UTC(2025, 0, 1)

/** A clock may be this far behind, because each counter also skips the numbers of this time. */
export const marginMillis = 60_000

/** The numbers that a counter can have used in this time. */
export const usedIn = (millis: number, rate: number): number =>
  Math.ceil(rate * (Math.max(0, millis) + marginMillis) / 1_000)

/** A number above all that a counter can have reached at this time of day. */
export const reachedAt = (millis: number, rate: number): number => usedIn(millis - origin, rate)

/** The key of a note of the store of durable actors. It ends with the time of the last restore or copy, in microseconds. */
export const copiedPrefix = "#copied/"

export const slowClock = (reference: string): string =>
  `the clock of this machine is behind ${reference}, so fencing tokens would repeat. Set the clock, and try again`
