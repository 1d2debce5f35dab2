/** Asks, tells and subscriptions: they encode a message, call its owner, and decode the outcome. */
import * as Chunk from "effect/Chunk"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { withFiber } from "../../../actor/internal/fiber.js"
import type { Tagged } from "../../../actor/internal/types.js"
import * as Fibers from "../../../edition/Fibers.js"
import { type OutcomeUnknown, ResultUnreadable } from "../../../services/ReplicatedStateMachine.js"
import * as Durations from "../../../time/Durations.js"
import { EventsLost, Refused, StepFailed, textOf } from "../errors.js"
import { pollMillis } from "../events/Subscribers.js"
import type { Node } from "../node.js"
import * as records from "../rows/records.js"
import { CurrentOrigin } from "../runtime/Site.js"
import type { ActorType, Kind } from "../schemas/ActorType.js"
import { maxNameLength } from "../settings.js"

/** An actor, as a node reaches it. */
export interface Target {
  readonly node: Node
  readonly type: ActorType
  readonly id: string
  readonly key: string
  readonly partition: number
}

/**
 * @since 0.3.0
 * @category models
 */
export interface CallOptions {
  /**
   * Makes the call safe to repeat, from any node. The actor executes one message with this key, and answers the others
   * like that one, for `keyLifetime`.
   */
  readonly key?: string | undefined
  /** Defaults to the `timeout` of the layer. */
  readonly timeout?: Duration.DurationInput | undefined
}

const tooLarge = (what: string, size: number, most: number, unit: string) =>
  Effect.fail(new Refused({ reason: "TooLarge", detail: `${what} has ${size} ${unit}, and the maximum is ${most}` }))

/** Decodes a value. It first reads the Schemas of another release, if that wrote it. */
export const readValue = ({ site: { formats } }: Node, type: ActorType, kind: Kind, value: records.Value, id = "") =>
  Effect.map(formats.fetch(type, value), (format) => type.read(kind, value, format, id))

const answerOf = ({ node, type }: Target, kind: Kind, value: records.Value): Effect.Effect<unknown> =>
  value.format === type.format
    ? Effect.succeed(type.read(kind, value, undefined))
    : readValue(node, type, kind, value).pipe(
      Effect.tapError(() => Durations.sleep(200)),
      Effect.retry({ times: 25 }),
      Effect.orDie,
      Effect.catchAllDefect((error) => Effect.die(new ResultUnreadable({ detail: textOf(error) })))
    )

/** A message outside of its Schema is a defect of the caller. */
export const call = (
  target: Target,
  request: Tagged,
  isAsk: boolean,
  options: CallOptions | undefined
): Effect.Effect<unknown, unknown> =>
  withFiber((fiber): Effect.Effect<unknown, unknown> => {
    const { id, node: { caller, site: { settings, tasks } }, type } = target
    const tag = request._tag
    const given = options?.key
    const unknown = options && Object.keys(options).find((name) => name !== "key" && name !== "timeout")
    if (unknown !== undefined) throw new TypeError(`a call has the options key and timeout, and no ${unknown}`)
    if (isAsk && !type.has("success", tag) && type.has("message", tag)) {
      throw new TypeError(`${tag} has no answer: use tell`)
    }
    if (given !== undefined && (typeof given !== "string" || given === "")) {
      throw new TypeError("a key is a non-empty string")
    }
    const message = type.write("message", tag, request)
    const most = Math.floor(settings.maxStepBytes / 2)
    if (message.bytes.length > most) return tooLarge(tag, message.bytes.length, most, "bytes")
    if (id.length > maxNameLength) return tooLarge("the id", id.length, maxNameLength, "characters")
    if (given !== undefined && given.length > maxNameLength) {
      return tooLarge("the key", given.length, maxNameLength, "characters")
    }
    const origin = Option.getOrUndefined(Context.getOption(Fibers.contextOf(fiber), CurrentOrigin))
    const derived = origin?.keyFor(target.key, tag)
    const text = given ?? derived
    const key = text === undefined ? undefined : { text, isDerived: given === undefined, layout: type.layoutOf(tag) }
    const span = settings.tracing ? Fibers.spanOf(fiber) : undefined
    const trace = span?.sampled === true ? { traceId: span.traceId, spanId: span.spanId } : undefined
    const body = records.body.encode({
      _tag: "Message",
      type: type.name,
      id,
      message,
      isAsk,
      key,
      trace,
      origin: undefined
    })
    const millis = options?.timeout === undefined ? settings.timeout : Duration.toMillis(options.timeout)
    const deadline = origin === undefined ? 0 : tasks.now() + millis
    return Effect.flatMap(
      origin === undefined
        ? caller.call(target.partition, body, millis)
        : Effect.flatMap(origin.gate(target, deadline), () =>
          caller.call(target.partition, body, deadline - tasks.now())),
      (outcome): Effect.Effect<unknown, unknown> => {
        if (!isAsk) {
          return Effect.void
        }
        if (outcome._tag === "Success") {
          return answerOf(target, "success", outcome.value)
        }
        if (outcome._tag === "Failure") {
          return Effect.flatMap(answerOf(target, "failure", outcome.value), Effect.fail)
        }
        if (outcome._tag === "Crashed") {
          return Effect.fail(new StepFailed({ detail: outcome.detail }))
        }
        const detail = `the key belongs to an earlier ${tag}, a dead letter that \`resend\` may have executed`
        return Effect.fail(new Refused({ reason: "KeyReused", detail }))
      }
    )
  })

/**
 * An event and its number. The numbers of an actor begin with 1, and have no gaps.
 *
 * @since 0.3.0
 * @category models
 */
export interface Numbered<out Event> {
  readonly number: number
  readonly event: Event
}

/** Polls until it has an outcome. Only a refusal that lasts ends it. */
const poll = (target: Target, after: number | undefined): Effect.Effect<records.Outcome, Refused> => {
  const { id, node: { caller, site: { settings } }, partition, type } = target
  if (id.length > maxNameLength) return tooLarge("the id", id.length, maxNameLength, "characters")
  const body = records.body.encode({ _tag: "Poll", type: type.name, id, after })
  return Effect.catchAll(
    caller.call(partition, body, pollMillis + settings.timeout),
    (error: Refused | OutcomeUnknown) =>
      caller.problem === undefined && error.reason !== "Unsupported"
        ? Effect.flatMap(Durations.sleep(200), () => poll(target, after))
        : Effect.fail(caller.problem ?? error as Refused)
  ) // no other error has this reason
}

export const events = (
  target: Target,
  start: number | undefined
): Stream.Stream<Numbered<unknown>, EventsLost | Refused> =>
  Stream.unfoldChunkEffect(start, (after) =>
    Effect.gen(function*() {
      if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0)) {
        return yield* Effect.die(new RangeError(`after must be 0 or the number of an event, got ${after}`))
      }
      const outcome = yield* poll(target, after)
      if (outcome._tag !== "Events") {
        const { first, last } = outcome as records.Outcome & { _tag: "Lost" } // a poll has these two outcomes
        return yield* new EventsLost({ after: after ?? 0, first, last })
      }
      const values = yield* Effect.catchAllDefect(
        Effect.forEach(outcome.values, (value) => Effect.suspend(() => answerOf(target, "event", value))),
        (error) => {
          const cause = error instanceof ResultUnreadable ? error.detail : textOf(error)
          return new Refused({
            reason: "Unsupported",
            detail: `this node cannot read an event of ${target.type.name}: ${cause}`
          })
        }
      )
      const numbered = values.map((event, i) => ({ number: outcome.after + i + 1, event }))
      return Option.some([Chunk.unsafeFromArray(numbered), outcome.after + values.length] as const)
    }))
