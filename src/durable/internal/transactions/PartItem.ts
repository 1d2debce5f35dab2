/**
 * A part of a transaction in the mailbox of its actor. To the core and the other features it is an ask with a deadline. It is never
 * tried again: whatever would make an ask fail aborts its transaction, because other actors are locked while it waits.
 */
import type * as Cause from "effect/Cause"
import { Item } from "../activation/Item.js"
import type { Actor, WaitingCall } from "../activation/types.js"
import { textOf } from "../errors.js"
import { outOfTurn } from "../partition/Declines.js"
import { callIdOf, type Delivery, type Epoch } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import type { Reason } from "../rows/transactions.js"
import type { Draft, PartOwner, StepPart } from "../step/Draft.js"
import type { Identity } from "../step/Origin.js"
import type { Prepare } from "./Ledger.js"

export interface Participants extends PartOwner<StepPart> {
  /** Stores the verdict "no" in a step that consumes the part. */
  abort(item: PartItem, reason: Reason): void
}

export class PartItem extends Item implements WaitingCall {
  readonly source = "ask"
  readonly call: WaitingCall = this
  readonly key = undefined
  readonly blocked = undefined
  readonly body: records.BodyOf<"Message">
  readonly message: records.Value
  readonly trace: records.Trace | undefined
  readonly arrivedAt: number
  readonly deadline: number
  readonly transactionTimeout: number

  constructor(
    private readonly participants: Participants,
    readonly epoch: Epoch,
    readonly delivery: Delivery,
    readonly prepare: Prepare
  ) {
    super()
    const { caller, id, message, origin, trace, type } = prepare.parts[0]!
    this.body = { _tag: "Message", type, id, message, isAsk: true, key: undefined, origin, trace, caller }
    this.message = message
    this.trace = trace
    this.transactionTimeout = epoch.env.settings.transactionTimeout
    this.arrivedAt = epoch.env.tasks.now()
    this.deadline = this.arrivedAt + this.transactionTimeout
  }

  identity(): Identity {
    return { name: callIdOf(this.delivery.call) }
  }

  override begin(draft: Draft): void {
    draft.part(this.participants)
  }

  override onCrash(actor: Actor, cause: Cause.Cause<unknown>): void {
    actor.finish(this)
    this.abort({ _tag: "Crashed", detail: `${this.message.tag} for ${actor.name} crashed: ${textOf(cause)}` })
  }

  /** After `Unknown` a caller would wait for a host of another release. An attempt cannot, because it has locks. */
  onDeclined(reason: records.Refusal, detail: string): void {
    if (!this.epoch.isNext(this.delivery)) return this.epoch.decline(this.delivery, "Overloaded", outOfTurn)
    this.abort({ _tag: "Refused", reason, detail } as records.Outcome) // it is one of two
  }

  private abort(outcome: records.Outcome): void {
    const detail = "detail" in outcome ? outcome.detail.slice(0, this.epoch.env.settings.maxStepBytes / 16) : ""
    const bytes = records.outcome.encode({ ...outcome, detail } as records.Outcome) // both have a detail
    this.participants.abort(this, { outcome: bytes, tag: undefined })
  }
}
