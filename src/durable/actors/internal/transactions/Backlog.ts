/**
 * Limits the transactions that the actors of a node have started. They have their own memory, apart from the outbox: their parts
 * may send, so a backlog that filled the outbox could never end. As in the outbox, an account may grow only while it is smaller than
 * the free memory, so the backlog for one actor leaves room for the others.
 */
import type { Environment } from "../partition/Environment.js"
import { senderIn } from "../rows/origins.js"
import { addCount } from "../runtime/counts.js"
import type { Draft } from "../step/Draft.js"
import { describeActor, type Outbox } from "../step/Outbox.js"
import type { Refused } from "../step/Result.js"

/** A started transaction. `actors` has the keys of its parts. */
export interface Started {
  readonly starter: string
  readonly actors: ReadonlyArray<string>
  readonly bytes: number
}

const noRoom = "the store has too little room for further transactions; delete actors, or raise maxStateBytes"

const accountsOf = ({ actors, starter }: Started): ReadonlySet<string> => new Set([starter, ...actors])

export class Backlog {
  private bytes = 0
  /** The share of `bytes` that other hosts have accepted. */
  private inheritedBytes = 0
  /** The bytes that involve each actor, and the number that each has started. */
  private readonly accounts = new Map<string, number>()
  private readonly counts = new Map<string, number>()

  constructor(private readonly env: Environment, private readonly outbox: Outbox) {}

  count(started: Started, isInherited: boolean, sign: 1 | -1): void {
    this.bytes += sign * started.bytes
    if (isInherited) this.inheritedBytes += sign * started.bytes
    addCount(this.counts, started.starter, sign)
    for (const actor of accountsOf(started)) addCount(this.accounts, actor, sign * started.bytes)
  }

  /** Returns why a step cannot start these transactions. */
  refusalOf({ actor: { epoch, key }, input }: Draft, all: ReadonlyArray<Started>): Refused | undefined {
    const { capacity, membership, settings: { maxOutboxBytes, outboxCapacity }, store } = this.env
    const full = (subject: string, bytes: number): Refused => ({
      _tag: "Refused",
      reason: "OutboxFull",
      detail: `${subject} take ${bytes} bytes, and ${store.node} has ${maxOutboxBytes / 2} for all (maxOutboxBytes / 2)`
    })
    const subject = "the transactions that actors have started"
    // such a part ends another transaction of the backlog, so only a flood of them is refused
    if (input.transactionTimeout !== undefined && senderIn(input.call!.body.origin) !== undefined) {
      return this.bytes - this.inheritedBytes < maxOutboxBytes ? undefined : full(subject, this.bytes)
    }
    // the outcome of an earlier one is in the outbox until its step ends
    const most = input.call === undefined ? 2 * outboxCapacity : outboxCapacity
    if (all.length + (this.counts.get(key) ?? 0) + this.outbox.countOf(epoch, key) > most) {
      const detail =
        `the actor would have more than ${outboxCapacity} unfinished transactions, sends and jobs (outboxCapacity)`
      return { _tag: "Refused", reason: "OutboxFull", detail }
    }
    const free = maxOutboxBytes / 2 - this.bytes
    if (free <= 0) return full(subject, this.bytes)
    for (const actor of all.flatMap((one) => [...accountsOf(one)])) {
      const used = this.accounts.get(actor) ?? 0
      if (used >= free) return full(`the started transactions that involve ${describeActor(actor)}`, used)
    }
    // a full store accepts their rows, but not the steps that would end them. So the backlogs of all hosts must leave room for those
    const bytes = all.reduce((sum, one) => sum + one.bytes, this.bytes) * (1 + membership.others.length)
    return capacity.canHold(bytes) ? undefined : { _tag: "Refused", reason: "Full", detail: noRoom }
  }
}
