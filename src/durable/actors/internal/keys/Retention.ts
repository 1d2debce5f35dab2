/**
 * Keeps the key of a call for as long as the work that has made the call can run again. A job may fail for days, and a message
 * may wait in a paused actor. If the key expired meanwhile, the next attempt would repeat the effect.
 *
 * The work may belong to any host, so a key that is due looks for it in the store. Most keys never get that far, because
 * `SpentKeys` deletes them soon after their work has committed.
 */
import * as Effect from "effect/Effect"
import type { Epoch } from "../partition/Epoch.js"
import { jobNotePrefix } from "../rows/jobNotes.js"
import { senderIn, workIn } from "../rows/origins.js"
import * as records from "../rows/records.js"
import { isCountsKey, ordered, prefixOfReminder, shelfKey } from "../rows/rowKeys.js"
import { maxKeptLifetime } from "../step/Origin.js"
import { readable } from "../stores/listings.js"

/** A reminder that is this late is held back, and does not merely wait for its turn. */
const overdueMillis = 60_000

/** The answers that the handler of an unfinished call from outside has got stay for this many further lifetimes. They may hold personal data. */
const maxExtensions = 7

/** The terms of a key's next lifetime, "mark" if only its answer may go, or undefined if it is no longer needed. */
export type Verdict = records.ExpiryTerms | "mark" | undefined

const nothing = new Uint8Array(0)

/** A deleted actor may keep a row for the numbers of its events. A row that this release cannot read may have a state. */
const hasState = (row: Uint8Array | undefined): boolean =>
  row !== undefined && readable(() => records.actorRow.decode(row)).every(({ state }) => state !== undefined)

/** Returns the value for the row of `expiry` of a key. `origin` is that of its call. */
export const expiryValueOf = ({ env }: Epoch, key: records.Key, origin: string | undefined): Uint8Array => {
  if (senderIn(origin) === undefined && !key.isDerived && key.minLifetime === undefined) return nothing
  const keyLifetime = Math.min(env.settings.keyLifetime, maxKeptLifetime)
  const { minLifetime = 0 } = key
  return records.expiryTermsRow.encode({ keyLifetime, minLifetime, work: workIn(origin), wasAbsent: false })
}

export class Retention {
  constructor(private readonly epoch: Epoch) {}

  /** Decides about a key that is due. */
  review(row: string, terms: records.ExpiryTerms, onVerdict: (verdict: Verdict) => void): void {
    const { work } = terms
    if (work === undefined || isCountsKey(row)) return onVerdict(undefined)
    const { actor, extensions = 0, job, key, partition, reminders, send } = work
    if (key !== undefined) {
      const prolonged = { ...terms, work: { ...work, extensions: extensions + 1 } }
      const whileUnused = extensions < maxExtensions ? prolonged : "mark"
      return this.read("keys", partition, key, (value) => onVerdict(value === undefined ? whileUnused : undefined))
    }
    // the execution of a workflow has many jobs, and its history limits the number of its activities
    if (actor !== undefined) {
      return this.read("actors", partition, actor, (value) => onVerdict(hasState(value) ? terms : undefined))
    }
    if (job !== undefined) {
      const { reads, store } = this.epoch.env
      const mark = shelfKey(job.slice(jobNotePrefix.length))
      const traces = Effect.suspend(() =>
        store.get([{ table: "counters", partition, key: job }, { table: "actors", partition, key: mark }])
      )
      return reads.insist(this.epoch, traces, (values) => onVerdict(values.some(Boolean) ? terms : undefined))
    }
    // a message that has left its row may be a dead letter, whose retry relies on the key for one more lifetime
    const decide = (isPresent: boolean): void =>
      onVerdict(isPresent || !terms.wasAbsent ? { ...terms, wasAbsent: !isPresent } : undefined)
    const amongReminders = (): void =>
      reminders === undefined ? decide(false) : this.findOverdue(partition, reminders, terms.minLifetime, decide)
    if (send === undefined) amongReminders()
    else this.read("outbox", partition, send, (value) => value === undefined ? amongReminders() : decide(true))
  }

  private read(
    table: "actors" | "keys" | "outbox",
    partition: number,
    key: string,
    onValue: (row?: Uint8Array) => void
  ) {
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
}
