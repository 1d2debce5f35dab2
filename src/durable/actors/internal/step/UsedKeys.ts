/**
 * Until when the keys can be trusted that the handlers of failed messages have used for calls with effects. A later retry of
 * the dead letter would repeat the effects. The time is in the key of the dead letter.
 *
 * It is a time of day. Keys expire by the time for which their partitions have been served, which never runs faster.
 */
import type { Environment } from "../partition/Environment.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import type { Input } from "./Input.js"
import { maxKeptLifetime } from "./Origin.js"

const maxMessages = 10_000

/** A key is trusted for this share of its lifetime, because clocks differ, and a retry takes time to reach its calls. */
const trusted = 0.9

const stampPattern = /\/(?:keys(-?\d+)-)?/

/** Returns the time until which a key that is made now can be trusted, whatever `keyLifetime` is later. */
export const trustOfNewKey = ({ settings, time }: Environment, minLifetime = 0): number =>
  Math.floor(time.now() + trusted * Math.min(maxKeptLifetime, Math.max(settings.keyLifetime, minLifetime)))

export const stamped = (letterKey: string, time: number | undefined): string =>
  time === undefined ? letterKey : letterKey.replace(stampPattern, `/keys${time}-`)

/** If a dead letter comes from the retry of an earlier one, its key also says when. It may begin with the time of that one. */
export const failedAgainAt = (letterKey: string): number | undefined => {
  const digits = /\/(?:keys-?\d+-)?again(\d+)-/.exec(letterKey)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** Keys expire one by one at their own actors, so nobody can tell beforehand which calls a retry would skip. */
export const expiryDetail = (tag: string, isJob: boolean): string =>
  (isJob ? `the job ${tag} has called actors with keys of your own` : `the handler of ${tag} may have called actors`) +
  ", and the keys of those calls may have expired (keyLifetime). A retry with force repeats each such call whose " +
  "key has expired, and skips the others. Do not undo their effects beforehand: discard it, or retry it with force " +
  "and then undo what has happened twice"

export const timeIn = (letterKey: string): number | undefined => {
  const digits = stampPattern.exec(letterKey)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** True if the handler of the dead letter with this key has made calls whose keys may have expired. */
export const hasExpiredKeys = ({ time }: Environment, letterKey: string): boolean =>
  time.now() > (timeIn(letterKey) ?? Infinity)

/** Returns the origin that the dead letter of a message gets. */
export const originOfLetter = (input: Input): string => {
  const { name, stable } = input.identity()
  return stable ?? name
}

class UsedKeys {
  /** By origin. A later attempt may crash before it reaches its calls, so the last one alone does not tell. */
  private readonly times = new Map<string, number>()
  /** The origins of the retried dead letters that are on their way. */
  readonly retried = new Set<string>()

  constructor(private readonly env: Environment) {}

  get(origin: string): number | undefined {
    return this.times.get(origin)
  }

  /** The earliest time counts. A later attempt can have an earlier one, if `keyLifetime` was lowered. */
  add(origin: string, time: number | undefined): void {
    const { times } = this
    if (time !== undefined && time < (times.get(origin) ?? Infinity)) times.set(origin, Math.floor(time))
    if (times.size > maxMessages) times.delete(times.keys().next().value!)
  }

  /** An attempt that has called has failed after `millis`. */
  onFailure(origin: string, millis: number, minLifetime: number): void {
    this.add(origin, trustOfNewKey(this.env, minLifetime) - millis)
  }

  /** Marks the key of a dead letter if its message or job was retried. */
  marked(letterKey: string, origin: string): string {
    if (!this.retried.has(origin) || failedAgainAt(letterKey) !== undefined) return letterKey
    return letterKey.replace(stampPattern, `$&again${Math.ceil(this.env.time.now())}-`)
  }

  /** Puts the time into the key of a dead letter. That of a repeated reminder keeps its key while its earlier time is good. */
  stamp(letterKey: string, origin: string): string {
    const time = this.times.get(origin)
    const earlier = timeIn(letterKey) ?? Infinity
    const isKept = time === undefined || (earlier <= time && !hasExpiredKeys(this.env, letterKey))
    return this.marked(isKept ? letterKey : stamped(letterKey, time), origin)
  }
}

export const usedKeys = new PerEpoch(({ env }) => new UsedKeys(env))
