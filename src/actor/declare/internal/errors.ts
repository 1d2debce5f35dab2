/** The errors that the caller of a durable actor can get. `DurableActor` exports them. */
import * as Data from "effect/Data"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { untyped } from "../../../network/codec/tree/Schemas.js"

/** An error is encoded as its tag and its fields. The constructor takes those fields, which the casts express. */
const schemaOf = <E>(Class: new(fields: never) => E, tag: string, fields: Schema.Struct.Fields) =>
  untyped(Schema.TaggedStruct(tag, fields)).pipe(
    Schema.decodeTo(
      Schema.declare((value): value is E => value instanceof Class, { identifier: tag }),
      SchemaTransformation.transform({
        decode: (plain) => {
          const { _tag, ...values } = plain as { readonly _tag: string }
          return new Class(values as never)
        },
        encode: (error) => ({ ...error, _tag: tag })
      })
    )
  ) as Schema.Codec<E, unknown>

export const refusals = [
  "Unreachable",
  "Overloaded",
  "OutboxFull",
  "Full",
  "TooLarge",
  "KeyReused",
  "Unsupported",
  "Deadlock",
  "Paused",
  "AnswerExpired"
] as const

/**
 * The message was not executed, and never will be. `detail` names the cause, and the limit if there is one.
 *
 * - `Unreachable`: no owner of the actor was reached before the deadline, or this node has stopped.
 * - `Overloaded`: too many messages wait, at this node or at the actor, or the deadline cannot be met.
 * - `OutboxFull`: too many sends and jobs of the actor, or of its node, are not done.
 * - `Full`: the store has reached its maximum size.
 * - `TooLarge`: the message, the id or the key is too large.
 * - `KeyReused`: the key belongs to another message, or to an earlier `tell` that has become a dead letter.
 * - `Unsupported`: the owner cannot read the state, or no owner could read the message before the deadline. For `resend`
 *   also: later messages of its sender have passed the dead letter.
 * - `Deadlock`: the actor waits, directly or through others, for the step that has made this call.
 * - `Paused`: an operator has paused the actor.
 * - `AnswerExpired`: an earlier call with this key was executed, and its answer is no longer stored.
 *
 * @since 0.3.0
 * @category errors
 */
export class Refused extends Data.TaggedError("Refused")<{
  readonly reason: (typeof refusals)[number]
  readonly detail: string
}> {
  /** @since 0.4.0 */
  static readonly schema: Schema.Codec<Refused, unknown> = schemaOf(this, "Refused", {
    reason: Schema.Literals(refusals),
    detail: Schema.String
  })

  override get message(): string {
    return `${this.detail}; the message was not executed${this.reason === "AnswerExpired" ? " again" : ""}`
  }
}

/**
 * The handler crashed, or its result could not be stored. The step has changed nothing.
 *
 * @since 0.3.0
 * @category errors
 */
export class StepFailed extends Data.TaggedError("StepFailed")<{ readonly detail: string }> {
  /** @since 0.4.0 */
  static readonly schema: Schema.Codec<StepFailed, unknown> = schemaOf(this, "StepFailed", { detail: Schema.String })

  override get message(): string {
    return `${this.detail}; the step has changed nothing`
  }
}

/**
 * The events after the number `after` are no longer kept, or the actor has never published that many. It keeps those
 * from `first` to `last`.
 *
 * @since 0.3.0
 * @category errors
 */
export class EventsLost extends Data.TaggedError("EventsLost")<{
  readonly after: number
  readonly first: number
  readonly last: number
}> {
  /** @since 0.4.0 */
  static readonly schema: Schema.Codec<EventsLost, unknown> = schemaOf(this, "EventsLost", {
    after: Schema.Int,
    first: Schema.Int,
    last: Schema.Int
  })

  override get message(): string {
    const kept = this.last < this.first ? "no events" : `the events ${this.first} to ${this.last}`
    return `cannot continue after event ${this.after}: the actor has ${kept}. Read its state, and subscribe again`
  }
}

/**
 * The command was sent, and its outcome is unknown: it may have been executed, or may still be executed.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { ReplicatedStateMachine } from "synod"
 *
 * class Stock extends ReplicatedStateMachine.Tag<Stock>()("Stock", {
 *   command: Schema.Int,
 *   result: Schema.Int,
 *   state: Schema.Int,
 *   initial: 100,
 *   apply: (left, ordered) => [left - ordered, left - ordered]
 * }) {}
 * const order = (count: number) =>
 *   Effect.flatMap(Stock, (stock) => stock.propose(count)).pipe(
 *     // after `OutcomeUnknown` another attempt could order twice
 *     Effect.retry({ while: ({ _tag }) => _tag === "Unavailable", times: 3 })
 *   )
 * ```
 *
 * @since 0.1.0
 * @category errors
 */
export class OutcomeUnknown extends Data.TaggedError("OutcomeUnknown")<{
  readonly reason: "Deadline" | "SessionExpired" | "Stopped"
  /** The client of a gateway gives the key of its call. Repeat the call with it to learn the outcome. */
  readonly key?: string | undefined
}> {
  /** @since 0.4.0 */
  static readonly schema: Schema.Codec<OutcomeUnknown, unknown> = schemaOf(this, "OutcomeUnknown", {
    reason: Schema.Literals(["Deadline", "SessionExpired", "Stopped"]),
    key: Schema.optional(Schema.String)
  })

  override get message(): string {
    return `whether the command was executed is unknown (${this.reason})`
  }
}

/**
 * A gateway has not passed a request on.
 *
 * - `Unauthenticated`: the credentials are missing, wrong or expired.
 * - `Forbidden`: the rule for access, or the list of origins, does not allow it.
 * - `NotExposed`: the gateway has no such type, message, view or events.
 * - `Invalid`: the request does not satisfy its Schema.
 * - `TooLarge`: the request is too large.
 * - `Limit`: the user or the gateway has reached a limit.
 *
 * @since 0.4.0
 * @category errors
 */
export class GatewayRefused extends Data.TaggedError("GatewayRefused")<{
  readonly reason: "Unauthenticated" | "Forbidden" | "NotExposed" | "Invalid" | "TooLarge" | "Limit"
  readonly detail: string
  /** Milliseconds after which another attempt can succeed. */
  readonly retryAfter?: number | undefined
}> {
  /** @since 0.4.0 */
  static readonly schema: Schema.Codec<GatewayRefused, unknown> = schemaOf(this, "GatewayRefused", {
    reason: Schema.Literals(["Unauthenticated", "Forbidden", "NotExposed", "Invalid", "TooLarge", "Limit"]),
    detail: Schema.String,
    retryAfter: Schema.optional(Schema.Finite)
  })

  override get message(): string {
    return this.detail
  }
}
