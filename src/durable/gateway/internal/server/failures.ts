/** What a client learns of a failure. The runtime's details can name hosts, other actors and crashes, so none leaves. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { safe } from "../../../../core/internal/safeText.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import { EventsLost, OutcomeUnknown, Refused, StepFailed } from "../../../actors/DurableActor.js"
import { Unreadable } from "../feeds/types.js"
import type { Failure } from "./types.js"

export const refusal = (
  reason: "Unauthenticated" | "Forbidden" | "NotExposed" | "Invalid" | "TooLarge",
  detail: string
): Failure => ({ _tag: "GatewayRefused", reason, detail })

export const overLimit = (detail: string, retryAfter: number, isFull = false): Failure => ({
  _tag: "GatewayRefused",
  reason: "Limit",
  detail,
  retryAfter,
  ...isFull && { isFull }
})

export const stopped: Failure = { _tag: "Refused", reason: "Unreachable", detail: "the gateway has stopped" }

const details: Record<Refused["reason"], string> = {
  Unreachable: "the actor cannot be reached",
  Overloaded: "too many messages wait",
  OutboxFull: "too much work is not done yet",
  Full: "the store is full",
  TooLarge: "the message, the id or the key is too large",
  KeyReused: "the key belongs to another message",
  Unsupported: "this release of the server cannot read the data",
  Deadlock: "the actor waits for this call",
  Paused: "the actor is paused",
  AnswerExpired: "the first call with this key was executed, and its answer is no longer stored"
}

const maxLinesPerSecond = 5

export class Failures {
  /** For each topic apart, so that many refusals hide no crash. */
  private readonly lines = new Map<string, number>()
  private readonly notedAt = new Map<string, number>()
  private second = 0

  constructor(private readonly now: () => number) {}

  /** Returns undefined unless the error is one of the runtime. */
  sanitize(error: unknown): Effect.Effect<never, Failure> | undefined {
    if (error instanceof OutcomeUnknown) return Effect.fail({ _tag: "OutcomeUnknown", reason: error.reason })
    if (error instanceof EventsLost) {
      return Effect.fail({ _tag: "EventsLost", after: error.after, first: error.first, last: error.last })
    }
    if (error instanceof StepFailed) {
      return this.hide({ _tag: "StepFailed", detail: "the handler has crashed" }, error.detail)
    }
    return error instanceof Refused
      ? this.hide({
        _tag: "Refused",
        reason: error.reason,
        detail: details[error.reason],
        ...error instanceof Unreadable && error.event
      }, error.detail)
      : undefined
  }

  /** For a defect before which nothing was executed. */
  readonly broken = (defect: unknown, subject = "a request"): Effect.Effect<never, Failure> =>
    this.hide(
      { _tag: "Refused", reason: "Unsupported", detail: "the gateway has failed" },
      `${subject} has met a defect`,
      Cause.die(defect)
    )

  /** Logs `secret`, and fails with a reference to that line. The detail of `failure` is a constant. */
  hide(failure: Failure, secret: string, cause: Cause.Cause<unknown> = Cause.empty): Effect.Effect<never, Failure> {
    return Effect.flatMap(Random.next, (random) => {
      const topic = "detail" in failure ? failure.detail : failure._tag
      if (!this.mayLog(topic)) return Effect.fail(failure)
      const detail = `${topic} (reference ${Math.floor(random * 2 ** 40).toString(36)})`
      return Effect.andThen(
        ObservedLog.warning(`gateway: ${detail}: ${safe(secret)}`, cause),
        Effect.fail("detail" in failure ? { ...failure, detail } : failure)
      )
    })
  }

  /** Logs an ordinary refusal, at most once a minute for each of a few topics. */
  note(topic: string, line: string): Effect.Effect<void> {
    if (this.now() - (this.notedAt.get(topic) ?? -Infinity) < 60_000) return Effect.void
    this.notedAt.set(topic, this.now())
    return ObservedLog.warning(`gateway: ${safe(line)}`)
  }

  /** Fails, and notes which user has met a limit. */
  refuse(user: string, failure: Failure): Effect.Effect<never, Failure> {
    if (failure._tag !== "GatewayRefused" || failure.reason !== "Limit") return Effect.fail(failure)
    const line = `the user ${JSON.stringify(user)} has met a limit: ${failure.detail}`
    return Effect.andThen(this.note(failure.detail, line), Effect.fail(failure))
  }

  private mayLog(topic: string): boolean {
    const second = Math.floor(this.now() / 1_000)
    if (second !== this.second) this.lines.clear()
    this.second = second
    const lines = (this.lines.get(topic) ?? 0) + 1
    this.lines.set(topic, lines)
    return lines <= maxLinesPerSecond
  }
}
