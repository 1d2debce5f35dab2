/** A message of another actor. It stays in the outbox of that actor until it has been handled, and comes again if declined. */
import { outboxKey } from "../../../../protocols/durable-actors/Owner.js"
import { sourceOf } from "../../../../protocols/durable-actors/Types.js"
import { outOfTurn } from "../partition/Declines.js"
import { callIdOf, type Delivery, type Epoch } from "../partition/Epoch.js"
import { isResult, senderIn } from "../rows/origins.js"
import type * as records from "../rows/records.js"
import { actorKey, ordered, reminderPrefix } from "../rows/rowKeys.js"
import { backoffAfter } from "../runtime/backoff.js"
import { fullDetail } from "../runtime/Capacity.js"
import type { Identity } from "../step/Origin.js"
import type { Refused } from "../step/Result.js"
import { type Backoff, backoffs } from "./Backoffs.js"
import { Item, refusalOfRetry } from "./Item.js"
import { type Actor, type Admission, type Arrival, refuse } from "./types.js"

/** A send becomes a dead letter if its actor has found its own outbox full for this long. That ends a deadlock. */
const outboxPatienceMillis = 60_000

export class SendItem extends Item implements Arrival {
  readonly source = "send"
  readonly message: records.Value
  readonly trace: records.Trace | undefined
  readonly call = undefined
  /** Set when it is admitted, if it has been postponed before. */
  private backoff: Backoff | undefined = undefined

  constructor(private readonly epoch: Epoch, readonly delivery: Delivery, readonly body: records.BodyOf<"Message">) {
    super()
    this.message = body.message
    this.trace = body.trace
  }

  /** A dead letter that is sent again keeps its first identity, so that the calls of its handler keep their keys. */
  identity(): Identity {
    return { name: this.body.origin ?? callIdOf(this.delivery.call) }
  }

  work(): records.Work {
    const { body: { origin, type }, delivery: { call: { partition, sequence, session } }, epoch } = this
    const reminders = isResult(origin) ? reminderPrefix(type) + ordered(epoch.env.time.now()) : undefined
    return { partition: sourceOf(session), send: outboxKey(partition, sequence), reminders }
  }

  /** How often it has been postponed at this owner. */
  get postponements(): number {
    return this.epoch.env.controls?.earlierFailures() ?? this.backoff?.failures ?? 0
  }

  /** The results of jobs name no sender, and travel among the sends of their actor to itself. */
  private get pair(): string {
    const { id, origin, type } = this.body
    const receiver = actorKey(type, id)
    return `${receiver} ${senderIn(origin) ?? receiver}`
  }

  /** Returns why it cannot run now, if that is its own backoff or that of an earlier send between the same actors. */
  delayedBy(): string | undefined {
    const { delivery, epoch, epoch: { env: { tasks } } } = this
    const waiting = tasks.mode.shortcut(backoffs.of(epoch))
    if (waiting?.isEmpty === false) {
      if (!epoch.isNext(delivery)) return waiting.holds(this.pair) ? outOfTurn : undefined
      this.backoff ??= waiting.take(this.identity().name)
    }
    return this.backoff !== undefined && tasks.now() < this.backoff.until ? this.backoff.detail : undefined
  }

  /** A send comes again and again during its backoff, or while the store is full. Its handler need not run each time. */
  admit(actor: Actor): Admission | undefined {
    const { capacity } = this.epoch.env
    const delay = this.delayedBy()
    if (delay !== undefined) return refuse("Overloaded", delay)
    const rest = this.backoff && refusalOfRetry(actor)
    if (rest !== undefined) return rest
    const waiting = backoffs.of(this.epoch)
    if (!waiting.isEmpty) waiting.release(this.pair)
    return capacity.hasRoomForSend(() => callIdOf(this.delivery.call)) ? undefined : refuse("Full", fullDetail)
  }

  /**
   * Leaves a send that has failed in the outbox of its sender, for a delay that grows with each failure. The later sends of
   * that sender to this actor wait behind it, and the mailbox serves all others.
   */
  override postpone(actor: Actor, detail: string, reason?: records.Refusal): void {
    const failures = this.postponements + 1
    this.backoff = { pair: this.pair, failures, until: this.epoch.env.tasks.now() + backoffAfter(failures), detail }
    super.postpone(actor, detail, reason)
  }

  /** The send waits with its sender and not in the mailbox, because the items behind it may be those that make room. */
  override onRefusal(actor: Actor, refusal: Refused): void {
    const { capacity, tasks } = this.epoch.env
    const { memory } = actor
    if (refusal.bytes !== undefined) capacity.noteSend(callIdOf(this.delivery.call), refusal.bytes)
    if (refusal.isOwn !== true || tasks.now() - (memory.outboxFullSince ??= tasks.now()) < outboxPatienceMillis) {
      return super.onRefusal(actor, refusal)
    }
    memory.outboxFullSince = undefined
    this.giveUp(actor, refusal.detail)
  }

  onDeclined(reason: records.Refusal, detail: string): void {
    const { backoff, epoch } = this
    if (backoff !== undefined) backoffs.of(epoch).put(this.identity().name, backoff, epoch.env.tasks.now())
    epoch.decline(this.delivery, reason, detail)
  }
}
