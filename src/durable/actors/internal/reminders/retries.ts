/**
 * The further attempts of a reminder whose handler has crashed. Its row moves to the time of the next attempt, so the mailbox
 * is free meanwhile and any owner can continue. The count is in the key of the row.
 *
 * The attempts are counted, and not timed. A pause, a restore or a jump of the clock therefore uses none of them up.
 */
import type { Actor, MailboxItem } from "../activation/types.js"
import type { ActorRow, Repeat } from "../rows/records.js"
import { identityOfReminder, middleOfReminder } from "../rows/rowKeys.js"
import { backoffAfter } from "../runtime/backoff.js"
import { nextTime } from "./schedules.js"

export interface Retry {
  readonly failures: number
  /** The time of day of the first failure. */
  readonly firstFailedAt: number
  /** The time at which it was first due. A repeated reminder computes its next time from this one. */
  readonly regularDue: number
}

/** The delays before these retries add up to almost 11 minutes. */
export const maxRetries = 20
/** A repeated reminder gets these retries even if its next time comes first, so that a single crash makes no dead letter. */
export const minRetries = 4

/** An explicit `supervision` keeps its meaning. */
export const getsRetries = ({ type }: Actor, { isInterrupted, message }: MailboxItem): boolean =>
  type.declared.supervision === undefined && message !== undefined && !isInterrupted

/** Returns the part of a key that precedes its `@`. */
export const markOf = ({ failures, firstFailedAt, regularDue }: Retry): string =>
  `,${failures},${Math.ceil(firstFailedAt)},${Math.ceil(regularDue)}`

/** Returns undefined unless the reminder with this key has failed. */
export const retryOf = (key: string): Retry | undefined => {
  const match = /,(\d+),(-?\d+),(-?\d+)@/.exec(middleOfReminder(key))
  if (match === null) return undefined
  return { failures: Number(match[1]), firstFailedAt: Number(match[2]), regularDue: Number(match[3]) }
}

/** Returns the time of the next attempt, or undefined if the reminder gives up. `retry` counts the failure that has just happened. */
export const nextAttempt = (retry: Retry, repeat: Repeat | undefined, now: number): number | undefined => {
  const { failures, firstFailedAt, regularDue } = retry
  const time = now + backoffAfter(failures)
  const isOverdue = repeat !== undefined && failures > minRetries && time >= nextTime(repeat, regularDue, firstFailedAt)
  return failures > maxRetries || isOverdue ? undefined : time
}

/**
 * The result of a job waits for its next attempt as a reminder of the runtime. A deletion cancels only the names that begin with
 * `:`, so it keeps these, as it keeps the jobs. Listings leave out the first character of a name.
 */
const resultPrefix = "!result/"

/** Each has its name in the row of the actor, which every step writes. */
const maxResults = 100

export const isNameOfResult = (name: string): boolean => name.startsWith(resultPrefix)

/** The name of a waiting result ends with the mark of its job, if that has a name. */
export const isResultOfJob = (name: string, jobMark: string): boolean =>
  isNameOfResult(name) && name.endsWith(`/${jobMark}`)

/** Returns undefined if the actor has no room for another result. */
export const freeNameOfResult = ({ reminders }: ActorRow, jobMark: string | undefined): string | undefined => {
  const taken = new Set(reminders.map(([name]) => name.split("/", 2).join("/")))
  for (let i = 0; i < maxResults; i++) {
    if (!taken.has(resultPrefix + i)) return resultPrefix + i + (jobMark === undefined ? "" : `/${jobMark}`)
  }
  return undefined
}

/** Returns the name and the present key of a waiting result. Its key changes at each retry, and another result may get its name. */
export const findResult = ({ reminders }: ActorRow, identity: string): ActorRow["reminders"][number] | undefined =>
  reminders.find(([name, key]) => isNameOfResult(name) && identityOfReminder(key) === identity)
