/** The caller's side of a transaction: it sends all parts to the partition of the key, and decodes the result. */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { serviceOf, withFiber } from "../../../../actor/internal/fiber.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Spans from "../../../../fibers/Spans.js"
import { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import { answerOf, awaitFormats, cutOff, oversizeOf, type Target, tooLarge } from "../calls/calls.js"
import { awaitJoinedRows } from "../calls/deliverWaiting.js"
import { checkOutside, fromWork, type Terms, unmarked } from "../calls/fromWork.js"
import { answerExpired, Refused, StepFailed } from "../errors.js"
import { digestOf, isSameMessage } from "../keys/digest.js"
import { nameOfParts } from "../keys/marks.js"
import type { Node } from "../node.js"
import { originOfRead } from "../rows/origins.js"
import * as records from "../rows/records.js"
import { actorKey, hashed, partitionOf } from "../rows/rowKeys.js"
import { type Fingerprint, type Result, type Transacted, transactionType } from "../rows/transactions.js"
import { type CallOptions, checkOptions, keyIn, saysHowOften } from "../runtime/callOptions.js"
import { CurrentOrigin, type Origin } from "../step/Origin.js"
import { corrected } from "./hot.js"
import { type Encoded, encodeParts, flawOf, reusedKey } from "./parts.js"

type Answers = Effect.Effect<ReadonlyArray<unknown>, unknown>

const targetOf = (node: Node, { part: { actor: key, id }, type }: Encoded): Target => (
  { node, type, id, key, partition: partitionOf(key, node.env.store.partitions) }
)

const decoded = ({ message, type }: Encoded) => type.read("message", message, undefined) as Tagged // it is a message class

const fingerprintOf = (one: Encoded): Fingerprint => (
  { actor: hashed(one.part.actor), format: one.type.format, digest: digestOf(one.type, decoded(one)) }
)

/** Returns the outcome of each part that has one, with the position of that part. */
const outcomesIn = (result: Result): ReadonlyArray<readonly [position: number, records.Outcome]> =>
  records.outcomesIn(result).map((outcome, i) => [result._tag === "Committed" ? i : result.position, outcome])

/** The key's first transaction may come from another release, so this is as tolerant as the comparison of two asks. */
const isSameRequest = (node: Node, parts: ReadonlyArray<Encoded>, own: Transacted["fingerprints"], first: typeof own) =>
  parts.every((one, i) => {
    const { digest, format } = first[i]!
    return Buffer.compare(digest, own[i]!.digest) === 0 ||
      isSameMessage(one.type, decoded(one), { digest, format: node.env.formats.of(one.type, { format }) })
  })

interface Request {
  readonly node: Node
  readonly parts: ReadonlyArray<Encoded>
  readonly begin: records.BodyOf<"Begin">
  readonly deadline: number
}

/**
 * The first transaction under a name counts, whatever its messages were. Returns the outcomes of that one at the positions of the
 * present parts: first those with the same actors, and then the others in their order.
 */
const rearranged = ({ begin, parts }: Request, { fingerprints: first, result }: Transacted) => {
  const positions = first.map(({ actor }) => begin.fingerprints.findIndex((one) => one.actor === actor))
  const free = parts.map((_, i) => i).filter((i) => !positions.includes(i))
  const places = positions.map((position) => position < 0 ? free.shift()! : position)
  const outcomes = outcomesIn(result).map(([i, outcome]) => [places[i]!, outcome] as const)
  const fits = ([i, outcome]: (typeof outcomes)[number]) =>
    !("value" in outcome) || outcome.value.tag === parts[i]!.message.tag
  return first.length === parts.length && outcomes.every(fits) ? outcomes.toSorted(([a], [b]) => a - b) : undefined
}

/** The owner of the key may lack the types of the parts. So it returns the fingerprints, and the caller compares them. */
const compared = (request: Request, transacted: Transacted, origin: Origin | undefined) => {
  const { begin: { fingerprints: own, key }, deadline, node, parts } = request
  const first = key.isDerived ? [] : transacted.fingerprints
  const reused = Effect.suspend(() => Effect.fail(new Refused({ reason: "KeyReused", detail: reusedKey(key) })))
  const hasSameActors = first.length === own.length && first.every(({ actor }, i) => actor === own[i]!.actor)
  const outcomes = key.isDerived
    ? rearranged(request, transacted)
    : hasSameActors
    ? outcomesIn(transacted.result)
    : undefined
  if (outcomes === undefined) return key.isDerived ? origin!.refuse(reusedKey(key)) : reused
  const written = [
    ...first.map(({ format }, i) => [parts[i]!.type, { format }] as const),
    ...outcomes.flatMap(([i, outcome]) => "value" in outcome ? [[parts[i]!.type, outcome.value] as const] : [])
  ]
  return Effect.flatMap(
    awaitFormats(node, deadline, written),
    () => key.isDerived || isSameRequest(node, parts, own, first) ? Effect.succeed(outcomes) : reused
  )
}

const answersOf = (
  { node, parts }: Request,
  outcomes: ReturnType<typeof outcomesIn>,
  onMisuse: () => Effect.Effect<never>
): Answers =>
  Effect.forEach(outcomes, ([position, outcome]): Effect.Effect<unknown, unknown> => {
    const target = targetOf(node, parts[position]!)
    switch (outcome._tag) {
      case "Success":
        return answerOf(target, "success", outcome.value)
      case "Failure":
        return Effect.flatMap(answerOf(target, "failure", outcome.value), Effect.fail)
      case "Crashed":
        return Effect.fail(new StepFailed({ detail: outcome.detail }))
      case "Refused":
        if (outcome.reason === "Misuse") return onMisuse()
        return Effect.fail(
          new Refused({ reason: outcome.reason === "Unknown" ? "Unsupported" : outcome.reason, detail: outcome.detail })
        )
      default:
        return Effect.void
    }
  })

/** The owner answers `Absent` if it could not read the key in time. An earlier copy of this call may then have been executed. */
const exchange = (
  request: Request,
  body: Uint8Array,
  from?: string,
  corrections = 0
): Effect.Effect<records.Outcome & Transacted, Refused | OutcomeUnknown> => {
  const { begin, deadline, node: { caller, env } } = request
  const call = Effect.suspend(() =>
    caller.call({
      partition: partitionOf(begin.actorKey, env.store.partitions),
      callee: begin.actorKey,
      from,
      body,
      timeout: deadline - env.tasks.now()
    })
  )
  return Effect.flatMap(call, (outcome) => {
    if (outcome._tag === "Expired") {
      return Effect.fail(
        outcome.parts === nameOfParts(begin)
          ? answerExpired("transaction", outcome.hasFailed)
          : new Refused({ reason: "KeyReused", detail: reusedKey(begin.key) })
      )
    }
    if (outcome._tag !== "Transacted") return Effect.fail(new OutcomeUnknown({ reason: "Deadline" }))
    const parts = corrected(begin.parts, outcome.result)
    // an actor may also move to a host of the other opinion meanwhile
    if (parts === undefined || corrections >= 2 * parts.length) return Effect.succeed(outcome)
    const next = { ...begin, parts }
    return exchange({ ...request, begin: next }, records.body.encode(next), from, corrections + 1)
  })
}

/** The order of the list changes nothing that a transaction does, so its key and its result must not depend on it either. */
const sorted = (parts: ReadonlyArray<Encoded>): ReadonlyArray<Encoded> =>
  parts.toSorted((a, b) => a.part.actor < b.part.actor ? -1 : 1)
    .map((one, position) => ({ ...one, part: { ...one.part, position } }))

const inHandler =
  "a handler cannot wait for a transaction, whose parts may need its actor. Use self.transaction, or a job"

const line = (options: string) => `DurableActor.transaction(parts, ${options})`

export const transact = (node: Node, given: ReadonlyArray<unknown>, options: CallOptions = {}): Answers =>
  withFiber((fiber): Answers => {
    const { env, env: { settings, tasks } } = node
    checkOptions(options, "ask")
    const current = serviceOf(fiber, CurrentOrigin)
    if (current?.isCutOff === true) return current.job?.whenCutOff?.() ?? Effect.fail(cutOff())
    const origin = current?.isEnded === false ? current : undefined
    if (origin?.isOfStep === true) throw new Error(inHandler)
    const span = settings.tracing ? Spans.realSpan(fiber.cache.span) : undefined
    const refuseNested = current === undefined ? checkOutside(options, () => "a transaction") : undefined
    const isRead = refuseNested !== undefined || (origin !== undefined && !saysHowOften(options))
    const listed = encodeParts(env, given, {
      caller: options.caller,
      origin: isRead ? originOfRead(origin?.actorKey ?? "") : origin?.ofCalls,
      trace: span && Spans.toTrace(span)
    })
    const parts = sorted(listed)
    const flaw = flawOf(parts.map(({ part }) => part))
    const oversize = flaw === undefined ? oversizeOf(options) : Effect.fail(new Refused(flaw))
    if (oversize !== undefined || parts.length === 0) return oversize ?? Effect.succeed([])
    const title = `the transaction of ${parts.map(({ message }) => message.tag).join(", ")}`
    const refuseUnmarked = refuseNested ?? (() => origin!.refuse(unmarked(title, line)))
    // only a part with an answer can be a read
    if (isRead && parts.some(({ message, type }) => !type.has("success", message.tag))) return refuseUnmarked()

    const timeout = options.timeout === undefined ? settings.timeout : clampedMillis(options.timeout)
    const key = keyIn(options)
    const hasKey = key !== undefined || (!isRead && (origin?.job?.uniqueName ?? (origin && options.once)) !== undefined)
    // all transactions of one key meet in one partition, whatever their parts are
    const home = actorKey(transactionType, hasKey ? hashed(key ?? origin!.actorKey) : env.unique())
    const send = ({ minLifetime, text = key }: Terms, onAnswer?: (outcome: records.Outcome) => void): Answers => {
      const isAnonymous = text === undefined
      const begin = {
        _tag: "Begin",
        actorKey: home,
        key: { text: text ?? "", isDerived: text !== key, layout: "", minLifetime, isGenerated: isAnonymous },
        isAnonymous,
        origin: origin?.ofCalls,
        fingerprints: parts.map(fingerprintOf),
        parts: parts.map(({ part }) => part)
      } as const
      const body = records.body.encode(begin)
      const most = Math.floor(settings.maxStepBytes / 4)
      if (body.length > most) return tooLarge("the transaction", body.length, most, "bytes")
      const request = { node, parts, begin, deadline: tasks.now() + timeout }
      // each part follows the joined rows and the earlier sends to its actor
      const targets = parts.map((part) => targetOf(node, part))
      const waits = [
        ...targets.flatMap((target) => awaitJoinedRows(target, fiber, timeout) ?? []),
        ...targets.flatMap((target) => origin?.gate(target, request.deadline) ?? [])
      ]
      return (waits.length === 0 ? Effect.void : Effect.all(waits, { discard: true })).pipe(
        Effect.andThen(exchange(request, body, origin?.actorKey)),
        Effect.flatMap((outcome) => {
          onAnswer?.(outcome)
          return compared(request, outcome, origin)
        }),
        Effect.flatMap((outcomes) => answersOf(request, outcomes, refuseUnmarked)),
        Effect.map((all) => listed.map(({ part }) => all[parts.findIndex((one) => one.part.actor === part.actor)]))
      )
    }
    if (origin === undefined) return send({})
    const types = parts.map(({ type }) => type)
    const read = Effect.suspend(() => send({}))
    if (isRead) return origin.job?.around?.(read, types, options) ?? read
    const callee = { type: types[0]!, key: home, partition: partitionOf(home, env.store.partitions) }
    return fromWork(origin, fiber, { callee, types, title, options, timeout }, send)
  })
