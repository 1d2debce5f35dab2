/**
 * The retried dead letters of a partition. A retry can wait until the keys of its calls have expired, or fail again, and its
 * actor can move meanwhile. So each has a row of `counters` for as long as it is in the outbox, or is a job.
 */
import { lastSend } from "../../../../protocols/durable-actors/Owner.js"
import { type Epoch, removal, type Row } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { type RetryNote, retryRow } from "../rows/records.js"
import { hashed } from "../rows/rowKeys.js"
import { usedKeys } from "../step/UsedKeys.js"
import { readable } from "../stores/listings.js"

const prefix = "~retry/"

/** What the note of a job has in place of a sender and a receiver. */
export const noLane = { from: "", to: "" }

class Retries {
  readonly byOrigin = new Map<string, RetryNote>()
  /** The step that has last removed a dead letter. Until it has committed, the outbox may not show its send. */
  lastTicket = 0

  constructor(private readonly epoch: Epoch) {
    for (const [key, value] of epoch.inheritance.notes) {
      if (!key.startsWith(prefix)) continue
      for (const note of readable(() => retryRow.decode(value))) this.remember(note)
    }
  }

  /** A retry does not renew the keys, so a message that dies again keeps the time of its first dead letter. */
  private remember(note: RetryNote): void {
    this.byOrigin.set(note.origin, note)
    usedKeys.of(this.epoch).add(note.origin, note.trustedUntil)
    usedKeys.of(this.epoch).retried.add(note.origin)
  }

  /** Returns the writes for the step that sends the message again. */
  add(note: RetryNote): ReadonlyArray<Row> {
    this.remember(note)
    return [{ table: "counters", key: prefix + hashed(note.origin), value: retryRow.encode(note) }]
  }

  drop(origin: string): void {
    usedKeys.of(this.epoch).retried.delete(origin)
    if (this.byOrigin.delete(origin)) this.epoch.step({ writes: [removal("counters", prefix + hashed(origin))] })
  }

  /** Drops those that have left the outbox, for example because an operator has discarded them, and the jobs that have ended. */
  sweep(jobKeys: () => ReadonlySet<string>): void {
    const { committed, owned, status } = this.epoch
    if (owned === undefined || status !== "serving" || committed < this.lastTicket) return
    let jobs: ReadonlySet<string> | undefined
    for (const { from, origin, to } of this.byOrigin.values()) {
      const isOnItsWay = to === noLane.to ? (jobs ??= jobKeys()).has(origin) : lastSend(owned, from, to) !== undefined
      if (!isOnItsWay) this.drop(origin)
    }
  }
}

export const retries = new PerEpoch((epoch) => new Retries(epoch))
