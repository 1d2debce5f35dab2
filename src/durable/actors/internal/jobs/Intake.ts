/**
 * Hands the elements of one attempt to their actor, at its owner. Only one is in the mailbox at a time. So a refused element cannot
 * be passed by a later one, and another message waits for at most one. The actor does not wait for commits, so elements share them.
 */
import type * as Cause from "effect/Cause"
import { Ring } from "../../../../actor/internal/Ring.js"
import * as Durations from "../../../../time/Durations.js"
import { Item } from "../activation/Item.js"
import { type Actor, type Admission, taken } from "../activation/types.js"
import { textOf } from "../errors.js"
import type { Host } from "../Feature.js"
import type * as records from "../rows/records.js"
import type { Draft } from "../step/Draft.js"
import type { Identity } from "../step/Origin.js"
import { type Job, noteObstacle } from "./Job.js"

/** An element that finds no room, or a paused actor, comes again after this time. */
const retryMillis = 200

const passingRefusals: ReadonlyArray<records.Refusal> = ["Overloaded", "OutboxFull", "Full", "Paused"]

/** The attempt from which an intake gets its elements. */
export interface Producer {
  /** It is the same at all owners, and differs for each attempt. */
  readonly name: string
  /** False once the attempt has ended, or is no longer the present one of its job. */
  isCurrent(): boolean
  /** Adds to the step of an element. `position` counts the elements up to this one. */
  onStep?(draft: Draft, position: number): void
  /** The steps of all elements so far have been submitted. */
  onIdle(): void
  onCommitted?(element: records.Value): void
  onFailure(detail: string): void
  /** The waiting elements are dropped, because the job or the attempt has ended. */
  onClosed?(): void
}

export class Intake {
  /** The elements that have not been handled. */
  readonly waiting = new Ring<records.Value>()
  /** Why no further element is handled. */
  failure: string | undefined = undefined
  /** True if the failure is a crash of a handler. */
  hasCrashed = false
  /** True if a pause of the actor has held an element back. */
  wasPaused = false
  private isHeld = false

  /** `handled` counts the elements whose steps have been submitted. */
  constructor(private readonly host: Host, readonly job: Job, readonly producer: Producer, public handled = 0) {}

  get isOpen(): boolean {
    const { failure, job, producer } = this
    return failure === undefined && job.status === "running" && job.epoch.status === "serving" && producer.isCurrent()
  }

  add(element: records.Value): void {
    this.waiting.push(element)
    if (this.waiting.length === 1 && !this.isHeld) this.offer()
  }

  /** Keeps the next elements back until `release`. None may be waiting. */
  hold(): void {
    this.isHeld = true
  }

  release(): void {
    const wasHeld = this.isHeld
    this.isHeld = false
    if (wasHeld && this.waiting.length > 0) this.offer()
  }

  private offer(): void {
    const { epoch, row } = this.job
    if (!this.isOpen) return this.producer.onClosed?.()
    this.host.offer(epoch, row.type, row.id, new ElementItem(this, this.waiting.peek()!))
  }

  onHandled(): void {
    this.waiting.shift()
    this.handled++
    this.job.obstacle = undefined
    if (this.waiting.length > 0) this.offer()
    else this.producer.onIdle()
  }

  onDeclined(reason: records.Refusal, detail: string): void {
    if (!passingRefusals.includes(reason)) return this.fail(detail)
    if (reason === "Paused") this.wasPaused = true
    else noteObstacle(this.job, detail)
    this.job.epoch.run(Durations.sleep(retryMillis), () => this.offer())
  }

  fail(detail: string): void {
    this.failure = detail
    this.producer.onFailure(detail)
  }
}

/** An element is not stored, so it never becomes a dead letter. Its failure ends its attempt instead. */
export class ElementItem extends Item {
  readonly source = "send"
  readonly delivery = undefined
  readonly call = undefined
  readonly isTransient = true
  readonly trace: records.Trace | undefined
  private readonly position: number

  constructor(readonly intake: Intake, readonly message: records.Value) {
    super()
    this.trace = intake.job.row.trace
    this.position = intake.handled + 1
  }

  identity(): Identity {
    const { job, producer } = this.intake
    return { name: `${job.row.key}/${producer.name}/${this.position}` }
  }

  /** The step that cancels a job removes it before the actor's next turn. */
  admit(actor: Actor): Admission | undefined {
    if (this.intake.isOpen) return undefined
    actor.finish(this)
    this.intake.producer.onClosed?.()
    return taken
  }

  override begin(draft: Draft): void {
    this.intake.producer.onStep?.(draft, this.position)
  }

  committed(): void {
    this.intake.producer.onCommitted?.(this.message)
  }

  override onCrash(actor: Actor, cause: Cause.Cause<unknown>): void {
    this.intake.hasCrashed = true
    this.giveUp(actor, `the handler of ${this.message.tag} has crashed: ${textOf(cause)}`)
  }

  override giveUp(actor: Actor, detail: string): boolean {
    actor.finish(this)
    this.intake.fail(detail)
    return true
  }

  onDeclined(reason: records.Refusal, detail: string): void {
    this.intake.onDeclined(reason, detail)
  }
}
