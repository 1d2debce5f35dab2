/**
 * Keeps the key of a call for as long as the work that has made the call can run again. A job may fail for days, and a message
 * may wait in a paused actor. If the key expired meanwhile, the next attempt would repeat the effect.
 *
 * The work may belong to any host, so a key that is due looks for it in the store. Most keys never get that far, because
 * `SpentKeys` deletes them soon after their work has committed.
 */
import * as Effect from "effect/Effect"
import type { Epoch } from "../partition/Epoch.js"
import { senderIn, workIn } from "../rows/origins.js"
import * as records from "../rows/records.js"
import { ordered, prefixOfReminder } from "../rows/rowKeys.js"
import { jobKeyLifetimeMillis, maxKeptLifetime } from "../step/Origin.js"
import { readable } from "../stores/listings.js"

/** A job that runs forever makes calls forever. So while it is active, it retains only this many keys in a partition. */
const maxKeysOfActiveJob = 256
/** A reminder that is this late is held back, and does not merely wait for its turn. */
const overdueMillis = 60_000

const nothing = new Uint8Array(0)

/** Returns the value for the row of `expiry` of a key. `origin` is that of its call. */
export const expiryValueOf = ({ env }: Epoch, key: records.Key, origin: string | undefined): Uint8Array => {
  if (senderIn(origin) === undefined && !key.isDerived && key.minLifetime === undefined) return nothing
  const keyLifetime = Math.min(env.settings.keyLifetime, maxKeptLifetime)
  const { minLifetime = 0 } = key
  return records.expiryTermsRow.encode({ keyLifetime, minLifetime, work: workIn(origin), wasAbsent: false })
}

export class Retention {
  /** How many keys each active job has retained since the age `since`. Each key is due once in a lifetime. */
  private readonly counts = new Map<string, number>()
  private since = -Infinity

  constructor(private readonly epoch: Epoch) {}

  /** Decides about a key that is due. `onVerdict` gets the terms of its next lifetime, or undefined if it may go. */
  review(terms: records.ExpiryTerms, onVerdict: (next: records.ExpiryTerms | undefined) => void): void {
    const { work } = terms
    if (work === undefined) return onVerdict(undefined)
    const { job, partition, reminders, send } = work
    if (job !== undefined) {
      return this.read("counters", partition, job, (note) => onVerdict(this.isKeptBy(job, note) ? terms : undefined))
    }
    // a message that has left its row may be a dead letter, whose retry relies on the key for one more lifetime
    const decide = (isPresent: boolean): void =>
      onVerdict(isPresent || !terms.wasAbsent ? { ...terms, wasAbsent: !isPresent } : undefined)
    const amongReminders = (): void =>
      reminders === undefined ? decide(false) : this.findOverdue(partition, reminders, terms.minLifetime, decide)
    if (send === undefined) amongReminders()
    else this.read("outbox", partition, send, (row) => row === undefined ? amongReminders() : decide(true))
  }

  private read(table: "counters" | "outbox", partition: number, key: string, onValue: (row?: Uint8Array) => void) {
    this.epoch.env.reads.get({ key: { table, partition, key }, reader: this.epoch, onValue })
  }

  /** A reminder moves at each retry, so its row is unknown. Any overdue one of its type that is not older counts as it. */
  private findOverdue(partition: number, after: string, lifetime: number, onAnswer: (isFound: boolean) => void): void {
    const { reads, store, time } = this.epoch.env
    const before = prefixOfReminder(after) + ordered(time.now() - Math.min(overdueMillis, lifetime / 2))
    if (before <= after) return onAnswer(false)
    const scan = Effect.suspend(() => store.scan([{ table: "reminders", partition, after, before, limit: 1 }]))
    reads.insist(this.epoch, scan, ([page]) => onAnswer(page!.rows.length > 0))
  }

  private isKeptBy(job: string, bytes: Uint8Array | undefined): boolean {
    if (bytes === undefined) return false
    // a note that this release cannot read still shows that the job exists
    const [note] = readable(() => records.jobNoteRow.decode(bytes))
    if (note === undefined || note.letter !== undefined) return true
    if ((note.failures?.delay ?? 0) >= jobKeyLifetimeMillis / 4) return true
    const { age, env: { settings } } = this.epoch
    if (age - this.since >= Math.max(jobKeyLifetimeMillis, settings.keyLifetime)) {
      this.since = age
      this.counts.clear()
    }
    const count = (this.counts.get(job) ?? 0) + 1
    this.counts.set(job, count)
    return count <= maxKeysOfActiveJob
  }
}
