/** What becomes of a message whose attempt has ended without a step: it is tried again, declined, or becomes a dead letter. */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { Restarts } from "../../../actor/internal/Restarts.js"
import * as Durations from "../../../time/Durations.js"
import * as Standstill from "../../../time/Standstill.js"
import { textOf } from "../errors.js"
import type { Refusal } from "../rows/records.js"
import { fullDetail } from "../runtime/Capacity.js"
import { tooEarly } from "../runtime/Membership.js"
import type { Result, Steps } from "../steps/Steps.js"
import type { Subject } from "../steps/Subject.js"
import { callIdOf, isAsk, type MailboxItem } from "./MailboxItem.js"
import { quarantined } from "./Quarantine.js"

interface Receiver extends Subject {
  readonly name: string
  readonly steps: Steps
  readonly mailbox: { readonly calls: number }
  finish(item: MailboxItem): void
  decline(item: MailboxItem, reason: Refusal, detail: string): void
  retryWake(item: MailboxItem): void
  retryAfter(item: MailboxItem, delay: Effect.Effect<boolean>, otherwise: () => void): void
}

/** A send becomes a dead letter if its actor has found its own outbox full for this long. That ends a deadlock. */
const outboxPatienceMillis = 60_000
/** A repeated reminder that was quarantined leaves out its times for this long. */
const quarantineMillis = 86_400_000
/** While a call waits and a TestClock stands still, a backoff ends after this real time, and the attempts at this number. */
const standstill = { millis: 100, attempts: 10 }

export const settle = (actor: Receiver, item: MailboxItem, result: Result): void => {
  switch (result._tag) {
    case "Succeeded":
    case "Failed":
      return actor.finish(item)
    case "StoreFull":
      if (item._tag === "Send") actor.epoch.env.capacity.noteSend(callIdOf(item.delivery.call), result.bytes)
      return item._tag === "Wake" ? giveUp(actor, item, fullDetail) : actor.decline(item, "Full", fullDetail)
    case "TooEarly":
      actor.epoch.env.tasks.warn("too early", tooEarly)
      return item._tag === "Wake" ? giveUp(actor, item, tooEarly) : actor.decline(item, "Unknown", tooEarly)
    case "Stalled": {
      const detail = `the store has not given ${actor.name} its rows in time (stepTimeout)`
      actor.epoch.env.tasks.warn("stalled", detail)
      return item._tag === "Wake" ? giveUp(actor, item, detail) : actor.decline(item, "Overloaded", detail)
    }
    case "OutboxFull":
      return postpone(actor, item, result)
    case "Unheard":
      return giveUp(actor, item, result.detail)
    case "Crashed":
      return crash(actor, item, result.cause)
  }
}

/** The message waits with its sender or in the store, because those behind it may be the ones that make room. */
const postpone = (
  actor: Receiver,
  item: MailboxItem,
  { detail, isOwn }: Result & { readonly _tag: "OutboxFull" }
): void => {
  const { epoch: { env: { tasks } }, steps } = actor
  tasks.warn(`outbox ${actor.type.name}`, `${item.message?.tag} for ${actor.name} finds no room: ${detail}`)
  if (item._tag === "Wake") return giveUp(actor, item, detail)
  if (
    item._tag !== "Send" || !isOwn || tasks.now() - (steps.outboxFullSince ??= tasks.now()) < outboxPatienceMillis
  ) {
    return actor.decline(item, "OutboxFull", detail)
  }
  steps.outboxFullSince = undefined
  giveUp(actor, item, detail)
}

/** An asker gets the crash as its answer. Any other message is tried again as the supervision says. */
const crash = (actor: Receiver, item: MailboxItem, cause: Cause.Cause<unknown>): void => {
  const { epoch, type: { supervision } } = actor
  const { counters, tasks } = epoch.env
  const tag = item.message?.tag ?? "a task"
  const isAwaited = () => item._tag === "Call" || actor.mailbox.calls > 0
  counters.crashes++
  if (item.isInterrupted !== true) tasks.crashed(actor.key, `${tag} has crashed`, cause)
  if (isAsk(item)) {
    actor.finish(item)
    item.reservation?.release()
    return epoch.answer(item.delivery, {
      _tag: "Crashed",
      detail: `${tag} for ${actor.name} crashed: ${textOf(cause)}`
    })
  }
  if (item.message === undefined) return actor.decline(item, "Unsupported", textOf(cause))
  if (item.isInterrupted === true) return giveUp(actor, item, textOf(cause))
  const crashes = item.crashes = (item.crashes ?? 0) + 1
  const delay = Effect.suspend(() =>
    crashes <= supervision.intensity && supervision.decide(cause) === "restart"
      ? Effect.zipLeft((item.restarts ??= new Restarts(supervision, tasks.now)).delay(cause), Durations.sleep(1))
      : Effect.succeed(false)
  )
  const bounded = Standstill.unlessStill(delay, standstill.millis, crashes < standstill.attempts, isAwaited)
  actor.retryAfter(item, bounded, () => giveUp(actor, item, textOf(cause)))
}

/** Lets the mailbox continue. The message becomes a dead letter, except that of `onWake`, which returns later. */
export const giveUp = (actor: Receiver, item: MailboxItem, text: string): void => {
  const { epoch, type } = actor
  const { tasks } = epoch.env
  if (item._tag === "Wake") {
    actor.finish(item)
    tasks.warn(`wake ${type.name}`, `onWake of ${actor.name} is tried again: ${text}`)
    return actor.retryWake(item)
  }
  const result = actor.steps.deadLetter(item, text, text === quarantined ? quarantineMillis : 0)
  if (result._tag === "Succeeded") return actor.finish(item)
  const detail = result._tag === "Crashed" ? textOf(result.cause) : fullDetail
  tasks.warn(`dead letter ${type.name}`, `a dead letter of ${type.name} cannot be stored: ${detail}`)
  if (text === quarantined) item.suspect = undefined // its mark must stay
  actor.decline(item, result._tag === "Crashed" ? "Overloaded" : "Full", detail)
}
