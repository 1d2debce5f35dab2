/**
 * A part of a transaction in the mailbox of its actor. To the core and the other features it is an ask with a deadline. It is never
 * tried again: whatever would make an ask fail aborts its transaction, because other actors are locked while it waits.
 */
import * as Cause from "effect/Cause"
import { hangOf } from "../activation/admission.js"
import { Item } from "../activation/Item.js"
import type { Actor, WaitingCall } from "../activation/types.js"
import { textOf } from "../errors.js"
import type { Host } from "../Feature.js"
import type { Principal } from "../hosts/Driver.js"
import type { Epoch } from "../partition/Epoch.js"
import { isRead } from "../rows/origins.js"
import * as records from "../rows/records.js"
import type { Part, Reason } from "../rows/transactions.js"
import { nameOf } from "../runtime/Waits.js"
import type { Draft, PartOwner, StepPart } from "../step/Draft.js"
import type { Input } from "../step/Input.js"
import type { Refused } from "../step/Result.js"
import { TimedOut } from "../step/timeouts.js"
import { isMisplaced } from "./hot.js"

export abstract class PartItem extends Item implements WaitingCall {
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
    private readonly feature: PartOwner<StepPart>,
    readonly epoch: Epoch,
    protected readonly part: Part,
    readonly transaction: NonNullable<Input["transaction"]>,
    protected readonly principal: Principal
  ) {
    super()
    const { caller, id, message, origin, trace, type } = part
    this.body = {
      _tag: "Message",
      type,
      id,
      message,
      isAsk: true,
      key: undefined,
      origin,
      trace,
      caller,
      isReadOnly: isRead(origin)
    }
    this.message = message
    this.trace = trace
    this.transactionTimeout = epoch.env.settings.transactionTimeout
    this.arrivedAt = epoch.env.tasks.now()
    this.deadline = Math.min(principal.deadline, this.arrivedAt + this.transactionTimeout)
  }

  get holder(): WaitingCall["holder"] {
    return this.principal.holder
  }

  /** True if earlier parts have locked their actors. */
  protected abstract get hasLocks(): boolean
  /** Its share of the stage `write`. */
  abstract vote(draft: Draft, answer: Uint8Array): Refused | undefined
  /** Its step was not only prepared, and is on its way to the store. */
  abstract onSubmitted(): void
  protected abstract abort(reason: Reason): void

  offer(host: Host): void {
    const { epoch, part } = this
    if (epoch.status === "serving" && isMisplaced(epoch.env, part)) {
      const detail = "the host of a part keeps changing its opinion on `hot`, which must depend on the id only"
      return this.onDeclined("Overloaded", detail, "Misplaced")
    }
    const obstacle = epoch.status === "serving" ? this.obstacleAt(host) : undefined
    if (obstacle === undefined) host.offer(epoch, part.type, part.id, this)
    else this.onDeclined("Overloaded", obstacle)
  }

  /** Returns why it must not even wait. The mailbox decides on all other parts, as it does on calls. */
  private obstacleAt(host: Host): string | undefined {
    const { epoch, part } = this
    const waitMillis = this.deadline - this.arrivedAt
    if (waitMillis <= 0) {
      return `the timeout of the transaction has passed before it reached ${nameOf(part.type, part.id)}`
    }
    const actor = this.hasLocks ? host.partitions.get(epoch.partition)?.actors.get(part.actor) : undefined
    return actor && hangOf(actor, waitMillis)
  }

  protected oversizeOf(earlier: ReadonlyArray<{ readonly answer: Uint8Array }>, own: Uint8Array): Refused | undefined {
    const bytes = earlier.reduce((sum, { answer }) => sum + answer.length, own.length)
    const most = Math.floor(this.epoch.env.settings.maxStepBytes / 4)
    if (bytes <= most) return undefined
    const detail = `the answers have ${bytes} bytes, and the maximum is ${most} (maxStepBytes / 4)`
    return { _tag: "Refused", reason: "TooLarge", detail }
  }

  protected failureIn({ actor: { type } }: Draft, outcome: Uint8Array): Reason | undefined {
    const answer = records.outcome.decode(outcome)
    if (answer._tag !== "Failure") return undefined
    const tag: unknown = Object(type.read("failure", answer.value, undefined))._tag
    return { outcome, tag: typeof tag === "string" ? tag : undefined }
  }

  override begin(draft: Draft): void {
    draft.part(this.feature)
  }

  override onCrash(actor: Actor, cause: Cause.Cause<unknown>): void {
    actor.finish(this)
    const ground = Cause.squash(cause) instanceof TimedOut && !this.isInterrupted ? "TimedOut" : "Other"
    this.endWith({ _tag: "Crashed", detail: `${this.message.tag} for ${actor.name} crashed: ${textOf(cause)}`, ground })
  }

  /** After `Unknown` a caller would wait for a host of another release. An attempt cannot, because it has locks. */
  onDeclined(reason: records.Refusal, detail: string, ground: records.Ground = "Other"): void {
    this.endWith({ _tag: "Refused", reason, detail, ground } as records.Outcome) // it is one of two
  }

  private endWith(outcome: records.Outcome): void {
    const detail = "detail" in outcome ? outcome.detail.slice(0, this.epoch.env.settings.maxStepBytes / 16) : ""
    const bytes = records.outcome.encode({ ...outcome, detail } as records.Outcome) // both have a detail
    this.abort({ outcome: bytes, tag: undefined })
  }
}
