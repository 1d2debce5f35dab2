/**
 * How a replica slows down after a failed view. The cause may be overload, and a view change adds to that.
 *
 * - Each repeated message costs a signature and its check. At a fixed rate, repetitions alone can use up a slow machine, so they
 *   become rarer while nothing is executed.
 * - A patience that returned to its base at the first progress would end the next view too. So the replica keeps as many of its
 *   doublings as the waits in the new view have needed, and gives them up one by one. A slow primary can never add one.
 *
 * Time is counted in status timers, and only after a failed view.
 */
import type { Config } from "../Config.js"
import type { Backoff, State } from "../Types.js"

type Timing = Pick<Config<never, never, never>, "patience" | "rules" | "statusInterval">

interface Pace {
  failures: number
  backoff: Backoff
}

export const noBackoff: Backoff = { waited: 0, stalled: 0, kept: 0, calm: 0, held: 0 }

/** The largest number of status timers between two repetitions. */
const longestGap = 16

/** A doubling is given up when no wait has needed it for this many times the base patience. */
const calmPatiences = 10

/** In any case it is given up after this many times the base patience, because a faulty primary may be slow on purpose. */
const heldPatiences = 120

/** The doublings that the present wait has needed, with a margin. */
const neededBy = ({ patience, rules, statusInterval }: Timing, { backoff, failures }: Pace): number => {
  let needed = 0
  while (needed < failures && rules.patience(patience, needed) < 1.5 * backoff.waited * statusInterval) needed++
  return needed
}

/** Call it when the replica leaves a view, and when a quorum has left. The time until then says nothing about its speed. */
export const restartWait = (draft: Pace): void => {
  draft.backoff = { ...draft.backoff, waited: 0, stalled: 0, held: 0 }
}

/** Call it when the present view has executed the order that had waited longest, or any batch while none waited. */
export const noteProgress = (config: Timing, draft: Pace): void => {
  if (draft.failures === 0) return
  const { calm, held, kept } = draft.backoff
  const needed = neededBy(config, draft)
  draft.failures = Math.max(needed, kept)
  draft.backoff = draft.failures === 0
    ? noBackoff
    : { ...noBackoff, kept: draft.failures, calm: needed < kept ? calm : 0, held }
}

/**
 * Counts a status timer. Returns true if the replica sends its status and repeats messages at this one. `isWaiting` is true while an
 * order or a view change waits.
 */
export const countTimer = (
  config: Timing,
  draft: Pace & Pick<State<never, never, never>, "executed" | "told">,
  isWaiting: boolean
): boolean => {
  const [{ patience, statusInterval }, { backoff, failures }] = [config, draft]
  if (failures === 0) return true
  const stalled = draft.executed === draft.told ? backoff.stalled + 1 : 0
  const isProven = failures === backoff.kept // the present view has made progress
  const waited = isWaiting || !isProven ? backoff.waited + 1 : 0
  const calm = !isWaiting || (isProven && neededBy(config, draft) < failures) ? backoff.calm + 1 : 0
  const held = isProven ? backoff.held + 1 : 0
  const isOver = calm * statusInterval >= calmPatiences * patience ||
    held * statusInterval >= heldPatiences * patience
  if (isOver) draft.failures--
  const kept = Math.min(backoff.kept, draft.failures)
  draft.backoff = draft.failures === 0
    ? noBackoff
    : { waited, stalled, kept, calm: isOver ? 0 : calm, held: isOver ? 0 : held }
  return stalled % Math.min(longestGap, 2 ** failures) === 0 || (stalled & (stalled - 1)) === 0 // a power of two
}
