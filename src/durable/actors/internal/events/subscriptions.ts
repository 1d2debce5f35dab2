/** The side of a subscriber: it polls the owner of an actor, and decodes the events. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { bare } from "../../../../network/codec/description/typeNames.js"
import { type OutcomeUnknown, ResultUnreadable } from "../../../../services/consensus/ReplicatedStateMachine.js"
import * as Durations from "../../../../time/Durations.js"
import { answerOf, exchange, type Numbered, type Target, tooLarge } from "../calls/calls.js"
import { EventsLost, Refused, textOf } from "../errors.js"
import * as records from "../rows/records.js"
import { nameOf } from "../runtime/Waits.js"
import { jsonIn, refusedPath, sideOf } from "../schemas/manifests.js"
import { maxNameLength } from "../settings.js"
import { pollMillis } from "./Subscribers.js"

export type Changes = Extract<records.Outcome, { readonly _tag: "Changes" }>

/**
 * Polls until it has an outcome. Only a refusal that lasts ends it. A `Watch` also ends if its owner is silent for longer than a
 * failover takes, because its clients can turn to another gateway.
 */
const poll = (target: Target, request: records.BodyOf<"Poll" | "Watch">): Effect.Effect<records.Outcome, Refused> => {
  const { id, node: { caller, env: { settings } }, partition } = target
  if (id.length > maxNameLength) return tooLarge("the id", id.length, maxNameLength, "characters")
  const body = records.body.encode(request)
  const isWatch = request._tag === "Watch"
  const timeout = pollMillis + (isWatch ? 3 * settings.lostAfter : settings.timeout)
  return Effect.catch(exchange(target, "ask", { partition, body, timeout }), (error: Refused | OutcomeUnknown) => {
    if (caller.problem !== undefined) return Effect.fail(caller.problem)
    if (error.reason === "Unsupported") return Effect.fail(error)
    return isWatch && (error.reason === "Deadline" || error.reason === "Unreachable")
      ? Effect.fail(new Refused({ reason: "Unreachable", detail: "the owner of the actor has not answered" }))
      : Effect.flatMap(Durations.sleep(200), () => poll(target, request))
  })
}

const lost = (after: number | undefined, outcome: records.Outcome): Effect.Effect<never, EventsLost> => {
  const { first, last } = outcome as records.Outcome & { _tag: "Lost" } // a poll has no third outcome
  return Effect.fail(new EventsLost({ after: after ?? 0, first, last }))
}

const skipped = Symbol("skipped")

/** Whether another release has published a member of its union that this one does not have. */
const isUnknownEvent = ({ node: { env: { formats } }, type }: Target, value: records.Value): boolean => {
  const written = formats.of(type, value)?.manifest
  return written !== undefined && bare(sideOf(written, "event")!.node).base.shape.kind === "union" &&
    refusedPath(written, type.manifest, "event", value) === ""
}

/** Returns such an event as its writer has stored it. */
export const unknownJsonOf = (target: Target, value: records.Value): string | undefined =>
  isUnknownEvent(target, value)
    ? jsonIn(target.node.env.formats.of(target.type, value)!.manifest, "event", value)
    : undefined

export const eventOf = (
  target: Target,
  value: records.Value,
  number: number,
  skipsUnknown: boolean
): Effect.Effect<unknown, Refused> =>
  Effect.catchDefect(Effect.suspend(() => answerOf(target, "event", value)), (error) => {
    const isUnknown = isUnknownEvent(target, value)
    if (isUnknown && skipsUnknown) return Effect.succeed(skipped)
    const cause = error instanceof ResultUnreadable ? error.detail : textOf(error)
    const remedy = isUnknown ? ". Deploy a release that knows it, or subscribe with `skipUnknown: true`" : ""
    const detail = `this node cannot read the event ${number} of ${nameOf(target.type.name, target.id)}: ${cause}`
    return Effect.fail(new Refused({ reason: "Unsupported", detail: detail + remedy }))
  })

/** Polls once. Returns the events, and the number after which the next poll continues. */
export const nextEvents = Effect.fnUntraced(
  function*(target: Target, after: number | undefined, skipsUnknown: boolean) {
    if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0)) {
      return yield* Effect.die(new RangeError(`after must be 0 or the number of an event, got ${after}`))
    }
    const outcome = yield* poll(target, { _tag: "Poll", type: target.type.name, id: target.id, after })
    if (outcome._tag !== "Events") return yield* lost(after, outcome)
    const numbered: Array<Numbered<unknown>> = []
    let number = outcome.after
    for (const value of outcome.values) {
      const event = yield* eventOf(target, value, ++number, skipsUnknown)
      if (event !== skipped) numbered.push({ number, event })
    }
    return [numbered, number] as const
  }
)

export const events = (
  target: Target,
  start: number | undefined,
  skipsUnknown: boolean
): Stream.Stream<Numbered<unknown>, EventsLost | Refused> =>
  Stream.paginate(start, (after) =>
    Effect.map(
      nextEvents(target, after, skipsUnknown),
      ([numbered, last]) => [numbered, Option.some(last)] as const
    ))

/** Waits while the actor has this revision and no event after this number, for `pollMillis` at most. The actor may sleep. */
export const changes = (
  target: Target,
  after: number | undefined,
  revision?: records.Revision
): Effect.Effect<Changes, EventsLost | Refused> =>
  Effect.flatMap(
    poll(target, { _tag: "Watch", type: target.type.name, id: target.id, after, revision }),
    (outcome) => outcome._tag === "Changes" ? Effect.succeed(outcome) : lost(after, outcome)
  )
