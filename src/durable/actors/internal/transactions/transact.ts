/** The caller's side of a transaction: it sends all parts to the partition of the key, and decodes the result. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { Buffer } from "node:buffer"
import { type AnyFiber, withFiber } from "../../../../actor/internal/fiber.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Spans from "../../../../fibers/Spans.js"
import { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import {
  answerOf,
  awaitFormats,
  type CallOptions,
  checkOptions,
  cutOff,
  keyOfCaller,
  oversizeOf,
  type Target,
  tooLarge
} from "../calls/calls.js"
import { awaitJoinedRows } from "../calls/deliverWaiting.js"
import { answerExpired, Refused, StepFailed } from "../errors.js"
import { digestOf, isSameMessage } from "../keys/digest.js"
import { nameOfParts } from "../keys/marks.js"
import type { Node } from "../node.js"
import * as records from "../rows/records.js"
import { actorKey, hashed, partitionOf } from "../rows/rowKeys.js"
import { type Fingerprint, type Result, type Transacted, transactionType } from "../rows/transactions.js"
import type { Callee } from "../step/Callee.js"
import { CurrentOrigin, type DerivedKey, type Origin } from "../step/Origin.js"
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

/** The owner of the key may lack the types of the parts. So it returns the fingerprints, and the caller compares them. */
const compared = ({ begin, deadline, node, parts }: Request, { fingerprints: first, result }: Transacted) => {
  const own = begin.fingerprints
  const detail = () => reusedKey(begin.key)
  const reused = Effect.suspend(() => Effect.fail(new Refused({ reason: "KeyReused", detail: detail() })))
  if (first.length !== own.length || first.some(({ actor }, i) => actor !== own[i]!.actor)) return reused
  const outcomes = outcomesIn(result)
  const written = [
    ...first.map(({ format }, i) => [parts[i]!.type, { format }] as const),
    ...outcomes.flatMap(([i, outcome]) => "value" in outcome ? [[parts[i]!.type, outcome.value] as const] : [])
  ]
  return Effect.flatMap(
    awaitFormats(node, deadline, written),
    () => isSameRequest(node, parts, own, first) ? Effect.succeed(outcomes) : reused
  )
}

const answersOf = ({ node, parts }: Request, outcomes: ReturnType<typeof outcomesIn>): Answers =>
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
      ...from !== undefined && { from },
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

/** Each part follows the earlier sends of the job's actor. A key without a result is given to the next equal transaction. */
const inJob = (
  request: Request,
  body: Uint8Array,
  origin: Origin,
  derived: DerivedKey,
  fiber: AnyFiber,
  first: Effect.Effect<void, Refused>
): Answers => {
  const { begin, deadline, node, node: { env: { tasks } }, parts } = request
  const timeout = deadline - tasks.now()
  const gates = Effect.forEach(
    parts,
    (part) => origin.gate(derived, deadline, undefined, targetOf(node, part)),
    { discard: true }
  )
  let end: number | undefined = deadline
  const counted = Effect.suspend(() =>
    origin.send(derived, { fiber, needsAnswer: false, timeout }, (fields) => {
      const next = {
        ...request,
        begin: { ...begin, key: { ...begin.key, ...fields } },
        deadline: end ?? tasks.now() + timeout
      }
      end = undefined
      return exchange(next, records.body.encode(next.begin), origin.actorKey)
    })
  )
  return first.pipe(
    Effect.andThen(gates),
    Effect.andThen(begin.key.isDerived ? counted : exchange(request, body, origin.actorKey)),
    Effect.flatMap((outcome) => Effect.map(compared(request, outcome), (outcomes) => ({ outcome, outcomes }))),
    Effect.onExit((exit) =>
      Effect.sync(() => {
        const last = exit._tag === "Success" ? exit.value.outcomes[0]![1] : undefined
        if (exit._tag === "Failure" || "detail" in last!) origin.reuse(derived)
        else origin.settle(derived, { ...last!, isKeyUnused: exit.value.outcome.isKeyUnused === true })
      })
    ),
    Effect.flatMap(({ outcomes }) => answersOf(request, outcomes))
  )
}

/** The order of the list changes nothing that a transaction does, so its key and its result must not depend on it either. */
const sorted = (parts: ReadonlyArray<Encoded>): ReadonlyArray<Encoded> =>
  parts.toSorted((a, b) => a.part.actor < b.part.actor ? -1 : 1)
    .map((one, position) => ({ ...one, part: { ...one.part, position } }))

/** Returns what stands for a transaction as a callee. Those with the same actors are compared, because one may undo another. */
const holderOf = (node: Node, home: string, parts: ReadonlyArray<Encoded>): Callee => ({
  type: parts[0]!.type,
  key: home,
  partition: partitionOf(home, node.env.store.partitions),
  subject: hashed(JSON.stringify(parts.map(({ part }) => part.actor))),
  parts: parts.map((part) => targetOf(node, part))
})

const inHandler =
  "a handler cannot wait for a transaction, whose parts may need its actor. Use self.transaction, or a job"

export const transact = (
  node: Node,
  given: ReadonlyArray<unknown>,
  options: CallOptions | undefined,
  isWrapped = false
): Answers =>
  withFiber((fiber): Answers => {
    const { env, env: { settings, tasks } } = node
    checkOptions(options, "ask")
    const current = Option.getOrUndefined(Context.getOption(fiber.context, CurrentOrigin))
    if (current?.isCutOff === true) return Effect.fail(cutOff())
    const origin = current?.isEnded === false ? current : undefined
    if (origin?.isOfStep === true) throw new Error(inHandler)
    const span = settings.tracing ? Spans.realSpan(fiber.cache.span) : undefined
    const { caller, key: name } = options ?? {}
    const listed = encodeParts(env, given, { caller, origin: origin?.ofCalls, trace: span && Spans.toTrace(span) })
    const parts = sorted(listed)
    const flaw = flawOf(parts.map(({ part }) => part))
    const oversize = flaw === undefined ? oversizeOf(options) : Effect.fail(new Refused(flaw))
    if (oversize !== undefined || parts.length === 0) return oversize ?? Effect.succeed([])
    const timeout = options?.timeout === undefined ? settings.timeout : clampedMillis(options.timeout)
    const text = name === undefined ? undefined : caller === undefined ? name : keyOfCaller(caller, name)
    // all transactions of one key meet in one partition, whatever their parts are
    const home = actorKey(
      transactionType,
      text === undefined && origin === undefined ? env.unique() : hashed(text ?? origin!.actorKey)
    )
    if (origin?.job?.around !== undefined && !isWrapped) {
      const types = parts.map(({ type }) => type)
      const first = text === undefined ? origin.noteCall(holderOf(node, home, parts)) : undefined
      return origin.job.around(transact(node, given, options, true), types, options?.timeout !== undefined, first)
    }
    const derived = origin?.keyForAll(
      holderOf(node, home, parts),
      parts.map(({ message, part, type }) => ({ key: part.actor, type, message })),
      timeout,
      text !== undefined
    )
    const isDerived = text === undefined && derived !== undefined
    const isAnonymous = text === undefined && !isDerived
    const begin = {
      _tag: "Begin",
      actorKey: home,
      key: {
        text: text ?? derived?.text ?? "",
        isDerived,
        layout: "",
        minLifetime: origin?.minKeyLifetime,
        isGenerated: isAnonymous
      },
      isAnonymous,
      origin: origin?.ofCalls,
      fingerprints: parts.map(fingerprintOf),
      parts: parts.map(({ part }) => part)
    } as const
    const [body, most] = [records.body.encode(begin), Math.floor(settings.maxStepBytes / 4)]
    if (body.length > most) return tooLarge("the transaction", body.length, most, "bytes")
    const request = { node, parts, begin, deadline: tasks.now() + timeout }
    const rows = parts.flatMap((part) => awaitJoinedRows(targetOf(node, part), fiber, timeout) ?? [])
    const first = rows.length === 0 ? Effect.void : Effect.all(rows, { discard: true })
    const answers = origin !== undefined ? inJob(request, body, origin, derived!, fiber, first) : first.pipe(
      Effect.andThen(exchange(request, body)),
      Effect.flatMap((outcome) => compared(request, outcome)),
      Effect.flatMap((outcomes) => answersOf(request, outcomes))
    )
    return Effect.map(
      answers,
      (all) => listed.map(({ part }) => all[parts.findIndex((one) => one.part.actor === part.actor)])
    )
  })
