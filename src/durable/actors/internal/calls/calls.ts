/** Asks and tells: they encode a message, call its owner, and decode the outcome. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { isGeneratedKey } from "../../../../actor/declare/internal/generatedKeys.js"
import { type AnyFiber, serviceOf, withFiber } from "../../../../actor/internal/fiber.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Spans from "../../../../fibers/Spans.js"
import { OutcomeUnknown, ResultUnreadable } from "../../../../services/consensus/ReplicatedStateMachine.js"
import * as Durations from "../../../../time/Durations.js"
import { answerExpired, deadLetterOf, Refused, StepFailed, textOf } from "../errors.js"
import type { Node } from "../node.js"
import { assertListed } from "../partition/Environment.js"
import * as records from "../rows/records.js"
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import { type CallOptions, checkOptions, keyIn, type Mode, saysHowOften } from "../runtime/callOptions.js"
import { ownCode } from "../runtime/ownCode.js"
import { nameOf } from "../runtime/Waits.js"
import { type ActorType, typeOf } from "../schemas/ActorType.js"
import type { Kind } from "../schemas/manifests.js"
import { maxNameLength } from "../settings.js"
import type { Callee } from "../step/Callee.js"
import { CurrentOrigin } from "../step/Origin.js"
import type { Type } from "../types.js"
import { assertDurable } from "../virtual.js"
import type { OutgoingCall } from "./Caller.js"
import { awaitJoinedRows } from "./deliverWaiting.js"
import { checkOutside, fromWork, type Terms, unmarked } from "./fromWork.js"
import { joinTell, mayOnlyRead, refusalOfWrite } from "./openTransactions.js"
import { Witness, witnessAsk } from "./Witness.js"

/** An actor, as a node reaches it. */
export interface Target extends Callee {
  readonly node: Node
  readonly id: string
}

export type { CallOptions, Mode }

/** Throws unless the node has the type. */
export const targetOf = (node: Node, given: Type<never>, id: string): Target => {
  assertDurable(given, "Use VirtualActor.ref, and the functions of ActorRef")
  const { declared, name } = given
  const type = typeOf(declared)
  if (typeof id !== "string") throw new TypeError(`the id of ${name} must be a string, got ${typeof id}`)
  assertListed(node.env, type)
  const key = actorKey(name, id)
  return { node, type, id, key, partition: partitionOf(key, node.env.store.partitions) }
}

export const tooLarge = (what: string, size: number, most: number, unit: string) =>
  Effect.fail(new Refused({ reason: "TooLarge", detail: `${what} has ${size} ${unit}, and the maximum is ${most}` }))

/** Decodes a value. It first reads the Schemas of another release, if that wrote it. */
export const readValue = ({ env: { formats } }: Node, type: ActorType, kind: Kind, value: records.Value, id = "") =>
  Effect.map(formats.fetch(type, value), (format) => type.read(kind, value, format, id))

const valuesIn = (outcome: records.Outcome, mode: Mode): ReadonlyArray<records.Value> => {
  if (outcome._tag === "Events" || outcome._tag === "Changes") return outcome.values
  if (outcome._tag === "View" || (outcome._tag === "Success" && mode === "ask")) return [outcome.value]
  return outcome._tag === "Failure" && mode !== "tell" ? [outcome.value] : []
}

/** Waits until the node has the Schemas with which these values were written. They may have to come from the store. */
export const awaitFormats = (
  { caller, env: { formats, reads, tasks } }: Node,
  deadline: number,
  values: ReadonlyArray<readonly [ActorType, Pick<records.Value, "format">]>
): Effect.Effect<unknown, OutcomeUnknown> => {
  if (values.every(([type, value]) => formats.has(type, value))) return Effect.void
  const fetch: Effect.Effect<unknown, OutcomeUnknown> = Effect.catch(
    Effect.forEach(values, ([type, value]) => formats.fetch(type, value)),
    (error) => {
      if (caller.problem !== undefined) return Effect.fail(new OutcomeUnknown({ reason: "Stopped" }))
      reads.report(Cause.fail(error))
      return Effect.andThen(Durations.sleep(200), fetch)
    }
  )
  const late = Effect.andThen(
    Durations.sleep(deadline - tasks.now()),
    Effect.fail(new OutcomeUnknown({ reason: "Deadline" }))
  )
  // `answerOf` reports damaged Schemas
  const known = Effect.catchDefect(fetch, () => Effect.void)
  return Effect.raceFirst(Effect.interruptible(known), Effect.interruptible(late))
}

/** An outcome has arrived only when the node can decode its values. */
export const exchange = (
  { node, node: { caller, env: { formats, tasks } }, type }: Target,
  mode: Mode,
  outgoing: OutgoingCall
): Effect.Effect<records.Outcome, Refused | OutcomeUnknown> => {
  const deadline = tasks.now() + outgoing.timeout
  return Effect.flatMap(caller.call(outgoing), (outcome) => {
    const values = valuesIn(outcome, mode)
    if (values.every((value) => formats.has(type, value))) return Effect.succeed(outcome)
    return Effect.as(awaitFormats(node, deadline, values.map((value) => [type, value])), outcome)
  })
}

export const answerOf = ({ node, type }: Target, kind: Kind, value: records.Value): Effect.Effect<unknown> =>
  value.format === type.format
    ? Effect.succeed(type.read(kind, value, undefined))
    : readValue(node, type, kind, value).pipe(
      Effect.orDie,
      Effect.catchDefect((error) => Effect.die(new ResultUnreadable({ detail: textOf(error) })))
    )

/** The answer of a view, and the number of the last event before it. */
export interface Viewed {
  readonly number: number
  readonly view: unknown
  readonly looksOutside: boolean
}

export const oversizeOf = (options: CallOptions | undefined): Effect.Effect<never, Refused> | undefined => {
  const name = options &&
    (["key", "once", "caller"] as const).find((one) => (options[one]?.length ?? 0) > maxNameLength)
  return name && tooLarge(`the ${name === "once" ? "name" : name}`, options[name]!.length, maxNameLength, "characters")
}

export const cutOff = (): Refused =>
  new Refused({ reason: "Unreachable", detail: "the calling step or job has been interrupted" })

const resultOf = (
  target: Target,
  tag: string,
  mode: Mode,
  outcome: records.Outcome
): Effect.Effect<unknown, unknown> => {
  if (mode === "tell") return Effect.void
  // the first call with a name counts, and another attempt may have made it with another class
  const first = outcome._tag === "Failure" || (outcome._tag === "Success" && mode === "ask") ? outcome.value.tag : tag
  if (first !== tag) {
    const detail =
      `its name has the answer to ${first}, which an earlier attempt has sent. Give ${tag} a name of its own`
    return Effect.fail(new Refused({ reason: "KeyReused", detail }))
  }
  if (outcome._tag === "View") {
    const { looksOutside, number, value } = outcome
    return Effect.map(answerOf(target, "success", value), (view): Viewed => ({ number, view, looksOutside }))
  }
  if (outcome._tag === "Success") return mode === "ask" ? answerOf(target, "success", outcome.value) : Effect.void
  if (outcome._tag === "Failure") return Effect.flatMap(answerOf(target, "failure", outcome.value), Effect.fail)
  if (outcome._tag === "Crashed") return Effect.fail(new StepFailed({ detail: outcome.detail }))
  if (outcome._tag === "Expired") {
    return mode === "execute" && !outcome.hasFailed ? Effect.void : Effect.fail(answerExpired(tag, outcome.hasFailed))
  }
  if (!target.type.has("success", tag)) return Effect.void
  return Effect.fail(new Refused({ reason: "KeyReused", detail: deadLetterOf(tag) }))
}

/** Returns `resultOf` for a call. A gateway may want to see the answer of an ask. */
const witnessed = (
  fiber: AnyFiber,
  target: Target,
  request: Tagged,
  message: records.Value,
  mode: Mode,
  caller: string | undefined
): (outcome: records.Outcome) => Effect.Effect<unknown, unknown> => {
  const witness = serviceOf(fiber, Witness)
  const asker = mode === "ask" ? caller ?? ownCode : caller
  const onOutcome = witness !== undefined && (mode === "ask" || mode === "view")
    ? witnessAsk(witness, target, message, asker, call(target, request, "view", { caller: asker }))
    : undefined
  return (outcome) => {
    onOutcome?.(outcome)
    return resultOf(target, request._tag, mode, outcome)
  }
}

/** How a refusal names a call, and the line that makes it with some options. */
export interface Wording {
  readonly title: string
  readonly line: (options: string) => string
  readonly keyName?: string
}

interface Extras {
  /** A gateway gives the `origin` of its client's message. */
  readonly outsideOrigin?: string | undefined
  /** Set if users make this call through another function. */
  readonly wording?: Wording | undefined
  /** Makes a view a probe: see `activation/ProbeItem.ts`. */
  readonly isProbe?: true | undefined
}

const wordingOf = ({ id, type }: Target, tag: string, mode: Mode): Wording => ({
  title: `${tag} for ${nameOf(type.name, id)}`,
  line: (options) => `DurableActor.${mode}(ref, new ${tag}(...), ${options})`
})

const checkCall = ({ type }: Target, tag: string, mode: Mode, options: CallOptions): void => {
  checkOptions(options, mode)
  if (mode === "ask" && !type.has("success", tag) && type.has("message", tag)) {
    throw new TypeError(`${tag} has no answer: use tell`)
  }
}

const oversizeOfMessage = ({ id, node }: Target, { bytes, tag }: records.Value) => {
  const most = Math.floor(node.env.settings.maxStepBytes / 2)
  if (bytes.length > most) return tooLarge(tag, bytes.length, most, "bytes")
  return id.length > maxNameLength ? tooLarge("the id", id.length, maxNameLength, "characters") : undefined
}

/** A message outside of its Schema is a defect of the caller. */
export const call = (
  target: Target,
  request: Tagged,
  mode: Mode,
  options: CallOptions = {},
  { isProbe, outsideOrigin, wording }: Extras = {}
): Effect.Effect<unknown, unknown> =>
  withFiber((fiber): Effect.Effect<unknown, unknown> => {
    const { id, key: callee, node: { env, env: { releases, settings, tasks } }, partition, type } = target
    const tag = request._tag
    const given = keyIn(options)
    const isAsk = mode !== "tell"
    checkCall(target, tag, mode, options)
    const message = type.write("message", tag, request)
    const oversize = oversizeOfMessage(target, message) ?? oversizeOf(options)
    if (oversize !== undefined) return oversize
    const timeout = options.timeout === undefined ? settings.timeout : clampedMillis(options.timeout)
    const current = serviceOf(fiber, CurrentOrigin)
    if (current?.isCutOff === true) return current.job?.whenCutOff?.() ?? Effect.fail(cutOff())
    const work = current?.isEnded === false ? current : undefined
    if (work?.isInTransaction === true) {
      throw new Error(
        `a part of a transaction cannot call ${type.name}, because an abort could not undo that call. Make ${tag} a ` +
          "part of the transaction, or use self.send"
      )
    }
    const isBarred = mayOnlyRead(fiber)
    if (mode === "tell" && isBarred) return joinTell(env, type, id, request, options)
    // a forked fiber may call its own actor, and is then served after the step
    const origin = work?.isOwnActor(target) === true ? undefined : work
    if (origin !== work && work!.isHandler(fiber)) {
      throw new Error(`${type.name} would wait for itself. Use self.send instead`)
    }

    const named = () => wording ?? wordingOf(target, tag, mode)
    const refuseNested = current === undefined ? checkOutside(options, () => named().title) : undefined
    const isUnmarked = refuseNested !== undefined || (origin !== undefined && !saysHowOften(options))
    const refuseUnmarked = refuseNested ??
      (() => origin!.refuse(unmarked(named().title, named().line, named().keyName)))
    // only a call with an answer can be a read
    if (isUnmarked && !isBarred && (mode === "tell" || mode === "execute")) return refuseUnmarked()
    const onMisuse = (detail: string) => {
      if (isUnmarked && !isBarred) return refuseUnmarked()
      const cause = isBarred ? refusalOfWrite(fiber, named().title) : detail
      if (work !== undefined) return work.refuse(cause)
      return Effect.fail(isAsk ? new StepFailed({ detail: cause }) : new Refused({ reason: "Unsupported", detail }))
    }

    const span = settings.tracing ? Spans.realSpan(fiber.cache.span) : undefined
    const blocked = current?.blockedBy(fiber, isAsk)
    const result = witnessed(fiber, target, request, message, mode, options.caller)
    const send = ({ former, minLifetime, text = given }: Terms, onAnswer?: (outcome: records.Outcome) => void) => {
      const isGenerated = (given !== undefined && isGeneratedKey(given)) || undefined
      const body = records.body.encode({
        _tag: "Message",
        type: type.name,
        id,
        message: releases.forAll(type, message),
        isAsk,
        key: text === undefined
          ? undefined
          : { text, isDerived: given === undefined, layout: type.layoutOf(tag), minLifetime, isGenerated, former },
        trace: span && Spans.toTrace(span),
        origin: origin === work ? outsideOrigin ?? origin?.ofCalls : undefined,
        caller: options.caller,
        isView: mode === "view" || undefined,
        isReadOnly: isBarred || isUnmarked || undefined,
        isProbe
      })
      // a handler joins no rows, and those that it waited for might need its actor
      const rows = work?.isOfStep === true ? undefined : awaitJoinedRows(target, fiber, timeout)
      const deadline = tasks.now() + timeout
      const leave = (timeout: number) =>
        exchange(target, mode, { partition, callee, from: origin?.actorKey, body, timeout, blocked })
      const sent = origin === undefined
        ? leave(timeout)
        : Effect.flatMap(origin.gate(target, deadline, blocked), () => leave(deadline - tasks.now()))
      return Effect.flatMap(rows === undefined ? sent : Effect.andThen(rows, sent), (outcome) => {
        onAnswer?.(outcome)
        return outcome._tag === "Refused" ? onMisuse(outcome.detail) : result(outcome)
      })
    }
    if (origin === undefined) return send({})
    origin.readsOtherActors = true
    const former = origin.formerKey(target, tag)
    if (isUnmarked) {
      const read = Effect.suspend(() => send({}))
      return origin.job?.around?.(read, [type], options) ?? read
    }
    const change = { callee: target, types: [type], title: named().title, options, timeout, former }
    return fromWork(origin, fiber, change, send)
  })

/**
 * An event and its number. Each actor numbers its events 1, 2, 3 and so on. After a restore from a backup the numbers
 * jump ahead, so that no new event gets the number of a lost one. Store them in 64 bits.
 *
 * @since 0.3.0
 * @category models
 */
export interface Numbered<out Event> {
  readonly number: number
  readonly event: Event
}
