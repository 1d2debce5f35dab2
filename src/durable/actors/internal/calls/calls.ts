/** Asks and tells: they encode a message, call its owner, and decode the outcome. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { isGeneratedKey } from "../../../../actor/declare/internal/generatedKeys.js"
import { type AnyFiber, withFiber } from "../../../../actor/internal/fiber.js"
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
import { ownCode } from "../runtime/ownCode.js"
import { type ActorType, typeOf } from "../schemas/ActorType.js"
import type { Kind } from "../schemas/manifests.js"
import { isTaskType } from "../schemas/taskNames.js"
import { maxNameLength } from "../settings.js"
import type { Callee } from "../step/Callee.js"
import { engineTypes } from "../step/FirstCallees.js"
import { CurrentOrigin, type DerivedKey, type Origin } from "../step/Origin.js"
import type { Type } from "../types.js"
import { assertDurable } from "../virtual.js"
import type { OutgoingCall } from "./Caller.js"
import { awaitJoinedRows } from "./deliverWaiting.js"
import { joinTell, mayOnlyRead } from "./openTransactions.js"
import { Witness, witnessAsk } from "./Witness.js"

/** An actor, as a node reaches it. */
export interface Target extends Callee {
  readonly node: Node
  readonly id: string
}

/**
 * @since 0.3.0
 * @category models
 */
export interface CallOptions {
  /**
   * Makes the call safe to repeat, from any node. The actor executes one message with this key, and answers the others
   * like that one. After a day, a repetition that needs the answer is refused with `AnswerExpired`.
   */
  readonly key?: string | undefined
  /** The user for whom `ask` or `execute` calls. The handler reads it as `self.caller`. Each user has keys of their own. */
  readonly caller?: string | undefined
  /** Defaults to the `timeout` of the layer. */
  readonly timeout?: Duration.Input | undefined
}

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

/** `execute` is an ask that needs no answer. `view` is one that only reads, and returns `Viewed`. */
export type Mode = "ask" | "tell" | "execute" | "view"

/** The answer of a view, and the number of the last event before it. */
export interface Viewed {
  readonly number: number
  readonly view: unknown
}

/** Each user has keys of their own. */
export const keyOfCaller = (caller: string, key: string): string => `\0${JSON.stringify([caller, key])}`

export const checkOptions = (options: CallOptions | undefined, mode: Mode): void => {
  const unknown = options &&
    Object.keys(options).find((name) => name !== "key" && name !== "timeout" && name !== "caller")
  if (unknown !== undefined) throw new TypeError(`a call has the options key, timeout and caller, and no ${unknown}`)
  if (options?.caller !== undefined) {
    if (typeof options.caller !== "string" || options.caller === ownCode && mode !== "view") {
      throw new TypeError("a caller is a non-empty string")
    }
    if (mode === "tell") throw new TypeError("a tell has no caller, which its dead letter would lose: use execute")
  }
  if (options?.key !== undefined && (typeof options.key !== "string" || options.key === "")) {
    throw new TypeError("a key is a non-empty string")
  }
}

export const oversizeOf = (options: CallOptions | undefined): Effect.Effect<never, Refused> | undefined => {
  const [key, caller] = [options?.key?.length ?? 0, options?.caller?.length ?? 0]
  if (key > maxNameLength) return tooLarge("the key", key, maxNameLength, "characters")
  return caller > maxNameLength ? tooLarge("the caller", caller, maxNameLength, "characters") : undefined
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
  if (outcome._tag === "View") {
    return Effect.map(answerOf(target, "success", outcome.value), (view): Viewed => ({ number: outcome.number, view }))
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

/** True if the message says itself which operation it is, so that its call is not compared with those of earlier attempts. */
const namesItself = ({ node: { env }, subject, type: { name } }: Target, request: Tagged): boolean =>
  subject === undefined && (engineTypes.has(name) || ("key" in request && request.key !== "" && isTaskType(env, name)))

/** Returns `resultOf` for a call. A gateway may want to see the answer of an ask. */
const witnessed = (
  context: Context.Context<never>,
  target: Target,
  request: Tagged,
  message: records.Value,
  mode: Mode,
  caller: string | undefined
): (outcome: records.Outcome) => Effect.Effect<unknown, unknown> => {
  const witness = Option.getOrUndefined(Context.getOption(context, Witness))
  const asker = mode === "ask" ? caller ?? ownCode : caller
  const onOutcome = witness !== undefined && (mode === "ask" || mode === "view")
    ? witnessAsk(witness, target, message, asker, call(target, request, "view", { caller: asker }))
    : undefined
  return (outcome) => {
    onOutcome?.(outcome)
    return resultOf(target, request._tag, mode, outcome)
  }
}

/** A message outside of its Schema is a defect of the caller. A gateway gives the `origin` of its client's message. */
export const call = (
  target: Target,
  request: Tagged,
  mode: Mode,
  options: CallOptions | undefined,
  outsideOrigin?: string,
  isWrapped = false
): Effect.Effect<unknown, unknown> =>
  withFiber((fiber): Effect.Effect<unknown, unknown> => {
    const { id, node: { env: { releases, settings } }, partition, type } = target
    const [tag, given, caller, isAsk] = [request._tag, options?.key, options?.caller, mode !== "tell"]
    checkOptions(options, mode)
    if (mode === "ask" && !type.has("success", tag) && type.has("message", tag)) {
      throw new TypeError(`${tag} has no answer: use tell`)
    }
    const message = type.write("message", tag, request)
    const most = Math.floor(settings.maxStepBytes / 2)
    if (message.bytes.length > most) return tooLarge(tag, message.bytes.length, most, "bytes")
    if (id.length > maxNameLength) return tooLarge("the id", id.length, maxNameLength, "characters")
    const oversize = oversizeOf(options)
    if (oversize !== undefined) return oversize
    const timeout = options?.timeout === undefined ? settings.timeout : clampedMillis(options.timeout)
    const context = fiber.context
    const current = Option.getOrUndefined(Context.getOption(context, CurrentOrigin))
    if (current?.isCutOff === true) return Effect.fail(cutOff())
    const origin = current?.isEnded === false ? current : undefined
    if (origin?.isInTransaction === true) {
      throw new Error(
        `a part of a transaction cannot call ${type.name}, because an abort could not undo that call. Make ${tag} a ` +
          "part of the transaction, or use self.send"
      )
    }
    if (mode === "tell" && mayOnlyRead(context)) return joinTell(target.node.env, type, id, request, given)
    if (origin?.job?.around !== undefined && !isWrapped) {
      const once = call(target, request, mode, options, outsideOrigin, true)
      const first = given === undefined ? origin.noteCall(target) : undefined
      return origin.job.around(once, [type], options?.timeout !== undefined, first)
    }
    // a forked fiber may call its own actor, and is then served after the step
    const isOwn = origin?.isOwnActor(target) === true
    if (isOwn && origin.isHandler(fiber)) {
      throw new Error(`${type.name} would wait for itself. Use self.send instead`)
    }
    const derived = isOwn ? undefined : origin?.keyFor(target, message, timeout, given !== undefined)
    const text = given === undefined
      ? derived?.text
      : caller === undefined
      ? given
      : keyOfCaller(caller, given)
    const key = text === undefined
      ? undefined
      : {
        text,
        isDerived: given === undefined,
        layout: type.layoutOf(tag),
        stable: given === undefined ? derived?.stable : undefined,
        minLifetime: isOwn ? undefined : origin?.minKeyLifetime,
        isGenerated: (given !== undefined && isGeneratedKey(given)) || undefined
      }
    const span = settings.tracing ? Spans.realSpan(fiber.cache.span) : undefined
    const trace = span && Spans.toTrace(span)
    const bodyWith = (key: records.Key | undefined) =>
      records.body.encode({
        _tag: "Message",
        type: type.name,
        id,
        message: releases.forAll(type, message),
        isAsk,
        key,
        trace,
        origin: isOwn ? undefined : outsideOrigin ?? origin?.ofCalls,
        caller,
        isView: mode === "view" || undefined,
        isReadOnly: mayOnlyRead(context) || undefined
      })
    const blocked = current?.blockedBy(fiber, isAsk)
    const result = witnessed(context, target, request, message, mode, caller)
    // a handler joins no rows, and those that it waited for might need its actor
    const rows = origin?.isOfStep === true ? undefined : awaitJoinedRows(target, fiber, timeout)
    if (origin === undefined || derived === undefined) {
      const body = bodyWith(key)
      const sent = exchange(target, mode, { partition, callee: target.key, body, timeout, blocked })
      return Effect.flatMap(rows === undefined ? sent : Effect.andThen(rows, sent), result)
    }
    const keyed = { target, request, mode, key: key!, timeout, blocked, bodyWith, rows }
    return Effect.flatMap(exchangeFrom(origin, derived, fiber, keyed), result)
  })

/** A call of a step or a job, which always has a key. */
interface KeyedCall extends Pick<OutgoingCall, "blocked" | "timeout"> {
  readonly target: Target
  readonly request: Tagged
  readonly mode: Mode
  readonly key: records.Key
  readonly bodyWith: (key: records.Key) => Uint8Array
  /** Waits for the rows of the SQL inbox that it must follow. */
  readonly rows: Effect.Effect<void, Refused> | undefined
}

/** Makes a call in its turn, and tells its origin what has become of its automatic key. */
const exchangeFrom = (origin: Origin, derived: DerivedKey, fiber: AnyFiber, keyed: KeyedCall) => {
  const { blocked, bodyWith, key, mode, request, rows, target, timeout } = keyed
  const { key: callee, node: { env: { tasks } }, partition } = target
  const deadline = tasks.now() + timeout
  let isFirst = true
  const send = (fields?: Partial<records.Key>) => {
    // a call that has waited for others is sent anew
    const left = isFirst ? deadline - tasks.now() : timeout
    isFirst = false
    const body = bodyWith({ ...key, ...fields })
    return exchange(target, mode, { partition, callee, from: origin.actorKey, body, timeout: left, blocked })
  }
  const isCompared = key.isDerived && !namesItself(target, request)
  // the answer about a task or an item says only what the call has done, so no later call can outdate it
  const needsAnswer = mode === "ask" && target.subject === undefined
  const gate = origin.gate(derived, deadline, blocked)
  return (rows === undefined ? gate : Effect.andThen(rows, gate)).pipe(
    Effect.flatMap(() => isCompared ? origin.send(derived, { fiber, needsAnswer, timeout }, send) : send()),
    Effect.onExit((exit) =>
      Effect.sync(() => {
        if (exit._tag === "Failure" || exit.value._tag === "Crashed") origin.reuse(derived)
        else origin.settle(derived, exit.value)
        const error = exit._tag === "Failure" && key.isDerived ? Cause.squash(exit.cause) : undefined
        if (error instanceof Refused && error.reason === "KeyReused") origin.isLastKeyReused = true
      })
    )
  )
}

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
