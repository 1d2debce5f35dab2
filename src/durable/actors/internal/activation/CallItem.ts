/** An ask or a tell in a mailbox. Its caller waits for the outcome, until a deadline. */
import * as Cause from "effect/Cause"
import type { Tagged } from "../../../../actor/internal/types.js"
import { textOf, ViewWrites } from "../errors.js"
import { callIdOf, type Delivery, type Epoch } from "../partition/Epoch.js"
import { workIn } from "../rows/origins.js"
import type * as records from "../rows/records.js"
import type { Draft } from "../step/Draft.js"
import type { Identity } from "../step/Origin.js"
import { Item } from "./Item.js"
import type { Actor, Arrival, CallKey, WaitingCall } from "./types.js"

export class CallItem extends Item implements Arrival, WaitingCall {
  readonly source: "ask" | "tell"
  readonly message: records.Value
  readonly trace: records.Trace | undefined
  readonly call: WaitingCall = this
  readonly arrivedAt: number
  readonly deadline: number
  key: CallKey | undefined = undefined
  blocked: ReadonlyArray<string> | undefined

  constructor(private readonly epoch: Epoch, readonly delivery: Delivery, readonly body: records.BodyOf<"Message">) {
    super()
    this.source = body.isAsk ? "ask" : "tell"
    this.message = body.message
    this.trace = body.trace
    this.arrivedAt = epoch.env.tasks.now()
    this.deadline = this.arrivedAt + (delivery.call.timeout ?? Infinity)
    this.blocked = delivery.call.blocked
  }

  get holder(): WaitingCall["holder"] {
    return this.delivery.call.holder
  }

  identity(): Identity {
    return this.key?.identity() ?? { name: callIdOf(this.delivery.call) }
  }

  /** A caller from outside may repeat a call with its own key at any time. */
  work(partition: number): records.Work | undefined {
    const key = this.key?.lastingRow
    return workIn(this.body.origin) ?? (key === undefined ? undefined : { partition, key })
  }

  override begin(draft: Draft, decoded?: Tagged): void {
    this.key?.begin(draft, decoded)
  }

  /** An asker gets the crash as its answer, and decides itself whether to try again. Its key stays unused. */
  override onCrash(actor: Actor, cause: Cause.Cause<unknown>): void {
    if (this.source === "tell") return super.onCrash(actor, cause)
    actor.finish(this)
    this.key?.release()
    const detail = `${this.message.tag} for ${actor.name} crashed: ${textOf(cause)}`
    const ground = Cause.squash(cause) instanceof ViewWrites ? "ViewWrites" : undefined
    this.epoch.answer(this.delivery, { _tag: "Crashed", detail, ground })
  }

  onDeclined(reason: records.Refusal, detail: string): void {
    this.key?.release()
    this.epoch.decline(this.delivery, reason, detail)
  }
}
