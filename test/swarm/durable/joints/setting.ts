/** What a seed of the joints draws before its nodes start. It has few nodes, few actors and small caches. */
import type { Draws } from "../../Draws.js"
import { day, type Setting } from "../Setting.js"
import type { Traits } from "../SharedStore.js"

export interface Design extends Traits {
  /** A quarter of `lostAfter`, in milliseconds. */
  readonly tempo: number
  readonly actors: ReadonlyArray<string>
  /** Whether the hosts replicate the store with Raft. Otherwise they share one in memory. */
  readonly isReplicated: boolean
  /** Whether the shared store loses requests and replies. */
  readonly storeFails: boolean
  /** Whether the script runs twice, one call at a time, for the metamorphic judge. */
  readonly isRepeated: boolean
  /** Whether the run begins with the handover of a host that has a busy actor. */
  readonly hasBusyHandover: boolean
  /** Whether the run begins with an actor that is stuck for long enough to be reported. */
  readonly hasTrouble: boolean
  /** Whether the run lasts until the events of a deleted actor have been removed, which takes a minute. */
  readonly isPatient: boolean
  readonly firstRelease: number
  readonly hasWake: boolean
  /** How often a stored message may crash before it becomes a dead letter. The default supervision allows 5. */
  readonly attempts: 1 | 2 | 5
  /** A number from 0 to 5, by which features choose among their declarations. */
  readonly variant: number
  /** Whether the type has strict order. */
  readonly isStrict: boolean
}

/** The node that only calls. No crash hits it, so it learns the outcome of each call. */
export const caller = "x"

/** These times are multiples of the tempo. `handoverTimeout` leaves the busy actor all the time that it needs. */
export const busyHandover = { timeout: 30, busy: 16, bound: 4 }

/** A drawn plan adds at most 16 sends and jobs, so each one fits into an empty outbox. */
export const outboxCapacity = 20

/** A draw of its own would double the number of declarations. */
export const isStrict = (variant: number): boolean => variant >= 4

export const designOf = (ofSeed: Draws): Design => {
  const draws = ofSeed.fork("design")
  const isRepeated = draws.chance(0.08)
  const isReplicated = !isRepeated && draws.chance(0.02)
  const hasBusyHandover = !isRepeated && !isReplicated && draws.fork("busy handover").chance(0.07)
  const hasTrouble = !isRepeated && !isReplicated && !hasBusyHandover && draws.fork("trouble").chance(0.06)
  const isPatient = !isRepeated && !isReplicated && !hasTrouble && draws.chance(0.2)
  const variant = draws.between(0, 5)
  const hasWake = draws.chance(isRepeated ? 0.7 : 0.4)
  return {
    // backoffs and the thresholds of reports are fixed times. They take fewer heartbeats at a slow tempo, so such a seed is cheaper
    tempo: isPatient ? 5_000 : hasTrouble ? 1_000 : draws.pick([250, 500, 1_000, 1_000, 2_000]),
    actors: ["p", "q", "r", "s"].slice(0, draws.pick([2, 2, 3, 3, 4])),
    isReplicated,
    storeFails: !isRepeated && !isReplicated && draws.chance(0.15) && !hasBusyHandover && !hasTrouble,
    isRepeated,
    hasBusyHandover,
    hasTrouble,
    isPatient,
    firstRelease: draws.pick([1, 1, 1, 2, 2]),
    hasWake,
    attempts: draws.pick([1, 2, 5]),
    variant,
    isStrict: isStrict(variant),
    foreignWrites: draws.chance(0.75) ? "always" : draws.pick(["at times", "never"]),
    reads: draws.pick(["lagging", "latest"])
  }
}

/** Unless `sleeps`, no actor sleeps during the run. With `isSpread`, a coordinator and two parts can be at three hosts. */
export const drawSetting = (
  draws: Draws,
  { hasBusyHandover, isReplicated, tempo }: Design,
  sleeps: boolean,
  isSpread: boolean
): Setting => {
  const sometimes = (probability: number, least: number, most: number) => {
    const [isDrawn, value] = [draws.chance(probability), draws.size(least, most)]
    return isDrawn ? value : undefined
  }
  const ofSleep = {
    sleepAfter: sometimes(0.6, tempo / 10, 2 * tempo),
    maxAwakeActors: sometimes(0.25, 1, 2),
    // the cache of rows takes half, and a row counts over 300 bytes
    maxAwakeBytes: sometimes(0.6, 500, 12_000)
  }
  return {
    hosts: ["a", "b", "c"].slice(0, isReplicated ? 3 : hasBusyHandover ? 2 : draws.pick([1, 2, 2, isSpread ? 3 : 2])),
    callers: [caller],
    remote: isReplicated ? [caller] : [],
    partitions: draws.pick(isSpread ? [1, 2, 3, 3, 5] : [1, 2, 2, 3]),
    tempo,
    isLong: false,
    isPatient: false,
    beginning: Date.UTC(2026, 5, 1, 12),
    abuse: undefined,
    incident: undefined,
    keptEvents: 1_000,
    attempts: 5,
    maxCommitBytes: 1_000_000,
    options: {
      timeout: 400 * tempo,
      keyLifetime: day,
      lostAfter: 4 * tempo,
      sessionLifetime: day,
      stepTimeout: day,
      jobTimeout: undefined,
      warnAfter: undefined,
      handoverTimeout: hasBusyHandover ? busyHandover.timeout * tempo : draws.size(tempo / 10, 2 * tempo),
      ...sleeps ? ofSleep : { sleepAfter: day, maxAwakeActors: undefined, maxAwakeBytes: undefined },
      mailboxCapacity: sometimes(0.15, 2, 6),
      outboxCapacity: draws.chance(0.6) ? outboxCapacity : undefined,
      maxOutboxBytes: undefined,
      maxCalls: undefined,
      maxStepBytes: undefined,
      maxRemindersPerSecond: undefined,
      maxRunningJobs: sometimes(0.2, 2, 4),
      maxJobAttempts: 3,
      tracing: draws.chance(0.1),
      transactionTimeout: draws.size(tempo / 2, 4 * tempo)
    }
  }
}
