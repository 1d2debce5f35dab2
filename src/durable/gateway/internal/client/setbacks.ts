/** Why one attempt has failed, and the error that a caller sees for it. */
import * as Data from "effect/Data"
import {
  EventsLost,
  GatewayRefused,
  OutcomeUnknown,
  Refused,
  StepFailed
} from "../../../../actor/declare/internal/errors.js"
import type { Failure } from "../rpc/group.js"

/**
 * This client cannot read what a newer server has sent. `reason` says what `json` is:
 *
 * - `Answer`: the answer to a call that has succeeded, or a view.
 * - `Failure`: a declared failure of the handler.
 * - `Event`: an event of a kind that the client knows.
 * - `Protocol`: the refusal of a gateway whose release of Synod has a later protocol. Nothing was executed.
 *
 * @since 0.4.0
 * @category errors
 */
export class ClientOutdated extends Data.TaggedError("ClientOutdated")<{
  readonly reason: "Answer" | "Failure" | "Event" | "Protocol"
  readonly json: string
}> {
  override get message(): string {
    if (this.reason === "Protocol") return "the gateway has a later protocol than this client. Load its new release"
    const outcome = { Answer: "succeeded with", Failure: "failed with", Event: "published" }[this.reason]
    return `the handler has ${outcome} ${this.json.slice(0, 200)}, which this client cannot read. Load its new release`
  }
}

export type Setback =
  | Failure
  /** No gateway has answered, though a proxy may have, with `status`. The request may have arrived. */
  | { readonly _tag: "Lost"; readonly detail: string; readonly status?: number }
  /** The request has not left. */
  | { readonly _tag: "Unsent" | "Closed"; readonly detail: string }

export const lost = (detail: string): Setback => ({ _tag: "Lost", detail })

export const late = lost("no gateway has answered in time")

export const isLimit = (setback: object): boolean => "reason" in setback && setback.reason === "Limit"

export const isOutOfTurn = (setback: object): boolean => "reason" in setback && setback.reason === "OutOfTurn"

export const closed: Setback = { _tag: "Closed", detail: "the client is closed" }

export const isUnauthenticated = (setback: Setback): boolean =>
  setback._tag === "GatewayRefused" && setback.reason === "Unauthenticated"

/** Whether an error says that the user has no access. */
export const isDenial = (error: unknown): boolean =>
  error instanceof GatewayRefused && ["Forbidden", "Unauthenticated"].includes(error.reason)

/** The client sends only what its own release accepts. During a deploy, one of the next gateways may have that release. */
export const isOtherRelease = (setback: Setback): boolean =>
  setback._tag === "GatewayRefused" && ["NotExposed", "Invalid"].includes(setback.reason)

export const maxOtherReleases = 3

export const isFull = (setback: Setback): boolean => setback._tag === "GatewayRefused" && setback.isFull === true

/** Returns whether a later attempt may succeed. */
export const isPassing = (setback: Setback): boolean =>
  "reason" in setback
    ? ["Unreachable", "Overloaded", "OutboxFull", "Limit", "Deadline", "Stopped"].includes(setback.reason)
    : setback._tag === "Lost" || setback._tag === "Unsent"

/** For a request that has certainly changed nothing. A reason that only a newer gateway knows is passed on. */
export const errorOf = (setback: Setback, declared: (json: string) => unknown): unknown => {
  switch (setback._tag) {
    case "Declared":
      return declared(setback.json)
    case "GatewayRefused":
      if (setback.isOutdated === true) return new ClientOutdated({ reason: "Protocol", json: JSON.stringify(setback) })
      return new GatewayRefused({ ...setback, reason: setback.reason as GatewayRefused["reason"] })
    case "Refused":
      return new Refused({ detail: setback.detail, reason: setback.reason as Refused["reason"] })
    case "StepFailed":
      return new StepFailed(setback)
    case "EventsLost":
      return new EventsLost(setback)
    default:
      return new Refused({ reason: "Unreachable", detail: "detail" in setback ? setback.detail : "no answer has come" })
  }
}

/** `cause` is what the last attempt has met. */
export const outcomeUnknown = (reason: OutcomeUnknown["reason"], key: string, last: Setback): OutcomeUnknown =>
  Object.assign(new OutcomeUnknown({ reason, key }), { cause: "detail" in last ? last.detail : undefined })
