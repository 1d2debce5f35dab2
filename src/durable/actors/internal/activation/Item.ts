/**
 * What most items of a mailbox do when their attempt has ended without a step. After a refusal the item stays with whoever
 * has offered it. After a crash it is tried again as the supervision of its type says, and then becomes a dead letter.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { Restarts } from "../../../../actor/internal/Restarts.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import * as Durations from "../../../../time/Durations.js"
import * as Standstill from "../../../../time/Standstill.js"
import { textOf } from "../errors.js"
import type * as records from "../rows/records.js"
import { fullDetail } from "../runtime/Capacity.js"
import type { Draft } from "../step/Draft.js"
import { migrated } from "../step/messages.js"
import type { Identity } from "../step/Origin.js"
import type { Refused } from "../step/Result.js"
import { originOfLetter, usedKeys } from "../step/UsedKeys.js"
import { type Actor, type Admission, type MailboxItem, refuse } from "./types.js"

/**
 * A test that waits for a call does not move its TestClock, so a backoff would never end. In that case a backoff ends after
 * this real time, and the attempts end at this number.
 */
const standstill = { millis: 100, attempts: 10 }

/** Refuses the retry of a stored message while the retries of its actor rest. */
export const refusalOfRetry = ({ epoch: { env: { tasks } }, memory }: Actor): Admission | undefined =>
  tasks.mode.patience(memory.retriesRestUntil - tasks.now()) > 0
    ? refuse(
      "Overloaded",
      "an attempt at this actor was slow and has crashed, so its retries leave time for other messages"
    )
    : undefined

export abstract class Item implements MailboxItem {
  abstract readonly source: MailboxItem["source"]
  abstract readonly message: MailboxItem["message"]
  abstract readonly delivery: MailboxItem["delivery"]
  abstract readonly call: MailboxItem["call"]
  abstract readonly trace: MailboxItem["trace"]
  crashes = 0
  isInterrupted = false
  hasEnded = false
  firstTurnAt: number | undefined = undefined
  protected restarts: Restarts | undefined = undefined

  abstract identity(): Identity
  abstract onDeclined(reason: records.Refusal, detail: string): void

  begin(_draft: Draft, _decoded?: Tagged): void {}

  onRefusal(actor: Actor, { detail, ground, reason }: Refused): void {
    actor.decline(this, reason, detail, ground)
  }

  onCrash(actor: Actor, cause: Cause.Cause<unknown>): void {
    const { epoch: { env: { tasks } }, type: { supervision } } = actor
    const giveUp = (): void => {
      const text = textOf(cause)
      const isKept = !this.isInterrupted && actor.services.features.some((one) => one.onExhausted?.(actor, this, text))
      if (!isKept) this.giveUp(actor, text)
    }
    if (this.message === undefined) return actor.decline(this, "Unsupported", textOf(cause))
    if (this.isInterrupted) return giveUp()
    const crashes = ++this.crashes
    const delay = Effect.suspend(() =>
      crashes <= supervision.intensity && supervision.decide(cause) === "restart"
        ? Effect.tap((this.restarts ??= new Restarts(supervision, tasks.now)).delay(cause), Durations.sleep(1))
        : Effect.succeed(false)
    )
    const isAwaited = () => this.call !== undefined || actor.mailbox.calls > 0
    actor.retryAfter(
      this,
      Standstill.unlessStill(delay, standstill.millis, crashes < standstill.attempts, isAwaited),
      giveUp
    )
  }

  /** Makes the message a dead letter, in a step that leaves the state as it is. */
  giveUp(actor: Actor, text: string, pauseMillis = 0): boolean {
    const { epoch, id, type } = actor
    const letter = {
      type: type.name,
      id,
      message: migrated(actor, this.message!),
      isJob: false,
      origin: originOfLetter(this),
      cause: text.slice(0, epoch.env.settings.maxStepBytes / 16)
    }
    const result = actor.commit(this, (draft) => {
      draft.isDeadLetter = true
      this.writeDeadLetter(actor, draft, letter, pauseMillis)
    })
    if (result._tag === "Succeeded") {
      actor.finish(this)
      return true
    }
    const detail = result._tag === "Crashed" ? textOf(result.cause) : fullDetail
    epoch.env.tasks.warn(`dead letter ${type.name}`, `a dead letter of ${type.name} cannot be stored: ${detail}`)
    this.postpone(actor, detail, result._tag === "Crashed" ? "Overloaded" : "Full")
    return false
  }

  /** Leaves an item that has failed with whoever has offered it. */
  postpone(actor: Actor, detail: string, reason: records.Refusal = "Overloaded"): void {
    actor.decline(this, reason, detail)
  }

  /** `pauseMillis` is the time for which an item that repeats should stay away. */
  protected writeDeadLetter(actor: Actor, draft: Draft, letter: records.DeadLetterRow, _pauseMillis: number): void {
    this.begin(draft)
    draft.rows.push(actor.epoch.deadLetter(letter, this.announceDeadLetter(actor, draft, letter)))
  }

  /** Tells the features of a dead letter, and returns its key. `earlier` is the key of the one that it replaces. */
  protected announceDeadLetter(actor: Actor, draft: Draft, letter: records.DeadLetterRow, earlier?: string): string {
    let key: string | undefined
    for (const feature of actor.services.features) key = feature.onDeadLetter?.(draft, letter, earlier) ?? key
    return key ?? usedKeys.of(actor.epoch).stamp(earlier ?? actor.epoch.deadLetterKey(), letter.origin)
  }
}
