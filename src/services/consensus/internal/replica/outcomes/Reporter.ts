/**
 * Adds digests to the log (`Confirmations.ts`): those of the batches that this node has answered, and those that are in dispute.
 * A node on a shared log has no journal, so there the callers of a batch wait until the log has its digest.
 *
 * @internal
 */
import { controlBatch } from "../controlEntries.js"
import { digestBytes } from "./batchDigests.js"
import type { Electorate } from "./Electorate.js"
import type { Outcomes } from "./Outcomes.js"
import type { Port } from "./Voter.js"

/** The journals have the digests already, so one entry collects those of this time. */
const gatherMillis = 1_000

const maxDigestsInEntry = 256

/** With more batches than this waiting, the oldest ones get no digest in the log. */
const maxWaiting = 8_192

export class Reporter {
  /** The indexes of the answered batches. */
  private waiting: Array<number> = []
  /** Those of them that are in the entry under way. */
  private sent: ReadonlyArray<number> = []
  private dueAt = 0
  private flight: { readonly isDone: boolean } | undefined

  constructor(
    private readonly outcomes: Outcomes,
    private readonly electorate: Electorate,
    private readonly port: Pick<Port, "applied" | "maxBytes" | "now" | "send">
  ) {}

  get isSending(): boolean {
    return this.flight?.isDone === false
  }

  get hasWork(): boolean {
    const { doubts, objections } = this.outcomes.confirmations
    return this.waiting.length + this.sent.length + objections.length > 0 || this.isSending || doubts.exist
  }

  /** The first batch whose callers must wait for its digest, or `Infinity`. */
  get firstAwaited(): number {
    return this.outcomes.port.isOnSharedLog ? Math.min(...this.sent, ...this.waiting) : Infinity
  }

  /** The log has taken an entry of this node. */
  logged(flight: object): void {
    if (flight === this.flight) this.sent = []
  }

  /** Callers get the results of the batch at this index. */
  answered(index: number): void {
    const { isOnSharedLog, release, signers } = this.outcomes.port
    if (release === undefined || signers !== undefined) return
    if (!isOnSharedLog && this.electorate.isAlone) return
    if (this.waiting.length === 0) this.dueAt = isOnSharedLog ? 0 : this.port.now() + gatherMillis
    if (this.waiting.push(index) > maxWaiting) this.waiting.splice(0, maxDigestsInEntry)
  }

  /** Call it before the node sends commands, and from time to time while it `hasWork`. */
  advance(): void {
    const { confirmations } = this.outcomes
    if (confirmations.doubts.exist || this.outcomes.isAwaited) {
      confirmations.doubts.review(this.port.now())
      this.outcomes.release()
    }
    if (!this.hasWork || this.isSending) return
    // the session of the last entry has expired
    if (this.sent.length > 0) this.waiting = this.sent.concat(this.waiting)
    this.sent = []
    const { self: member } = this.electorate
    const room = Math.max(1, Math.min(maxDigestsInEntry, (this.port.maxBytes - 8 - 3 * member.length) / digestBytes))
    const { objections } = confirmations
    if (objections.length === 0 && this.waiting.length < room && this.port.now() < this.dueAt) return
    // a follower may have passed on the answer of its leader before it has executed the batch, and a vote may still change its outcome
    const applied = Math.min(this.port.applied() ?? 0, (this.outcomes.firstHidden?.index ?? Infinity) - 1)
    const source = objections.length > 0 ? objections : this.waiting
    const later = source.findIndex((index) => index > applied)
    // each entry begins at most one dispute, so each objection has its own
    const indexes = source.slice(0, Math.min(source === objections ? 1 : room, later < 0 ? source.length : later))
    const digests = indexes.flatMap((index) => confirmations.digestAt(index) ?? [])
    if (digests.length > 0) {
      this.flight = this.port.send(controlBatch({ _tag: "Digests", member, digests }))
      if (this.flight === undefined) return
      if (source === this.waiting) this.sent = indexes
    }
    source.splice(0, indexes.length)
  }
}
