/**
 * Many small operations in one request. They are proposed in one turn of the event loop, so that the replica makes one
 * log entry of them.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import * as Api from "../../cluster/contract/api.js"
import { leaving, unreadRefusal } from "../../cluster/http/budget.js"
import * as Microtask from "../../fibers/Microtask.js"
import { entryOf } from "../../protocols/key-value/Entries.js"
import type { Command, Result as Applied } from "../../protocols/key-value/KeyValue.js"
import type { OutcomeUnknown, Unavailable } from "../../services/consensus/ReplicatedStateMachine.js"
import type { KeyValueService } from "../../services/key-value/KeyValue.js"
import { badRequest, bodyOf, failure, halfKey, maxComparisonBytes, plainList, tooLarge } from "../http/refusals.js"
import { text } from "../http/requestText.js"
import type { Handlers, Headers } from "../http/routing.js"
import type { May } from "../security/access.js"
import { denied } from "./keys.js"

type Operation = typeof Api.Operation.Type
type Write = Exclude<Operation, { readonly _tag: "Get" }>
type Outcome = typeof Api.ShortOutcome.Encoded
type Tell = (outcome: Outcome) => void

/** The outcomes of a batch, and their media type. */
export interface Executed {
  readonly contentType: string
  readonly body: { readonly outcomes: ReadonlyArray<Outcome> }
}

/** Executes the batch in a body. Calls back with the outcomes, or with the refusal of the whole batch. */
export type ExecuteBatch = (
  body: string,
  headers: Headers,
  timeoutMillis: number | undefined,
  onDone: (answer: Result.Result<Executed, Api.BadRequest | Api.TooLarge>) => void
) => void

export const executing =
  (store: KeyValueService, maxValueBytes: number, may: May): ExecuteBatch => (body, headers, timeoutMillis, onDone) => {
    const read = Result.map(readBatch(body), ({ operations }) => operations.map(inFull))
    if (Result.isFailure(read)) return onDone(Result.fail(read.failure))
    const operations = read.success
    const refusal = (operation: Operation): Outcome | undefined => {
      const role = operation._tag === "Get" ? "read" : "write"
      const refusal = refusalOf(operation, maxValueBytes) ?? (may(headers, role, operation.key) ? undefined : denied)
      return refusal && encode(refusal)
    }
    const isShort = headers["accept"]?.includes(Api.shortType) === true
    const contentType = isShort ? Api.shortType : "application/json"
    // `synod/client` names this type. It repeats an operation that was unavailable.
    const isRepeating = headers["accept"]?.includes("application/json") === true
    const room = new Room(isRepeating ? askAgain : tooLargeOutcome)
    executeAll(store, operations, { isShort, refusal, room, timeoutMillis }, (outcomes) =>
      onDone(
        room.refusal === tooLargeOutcome && operations.every(({ _tag }) => _tag === "Get")
          ? Result.fail(answerTooLarge)
          : Result.succeed({ contentType, body: { outcomes } })
      ))
  }

/** The room for values in an answer. Once a value does not fit, no further ones are read. */
class Room {
  private used = 0
  /** The outcome of the operations whose values do not fit, from the first one on. */
  refusal: Outcome | undefined

  constructor(private readonly whenFull: Outcome) {}

  /** Takes the room for a text. Returns the refusal if it does not fit. */
  take(text = ""): Outcome | undefined {
    if (this.refusal !== undefined) return this.refusal
    const isFirst = this.used === 0
    // JSON writes a character as six bytes at most, and measuring short texts would take longer than to send them
    this.used += text.length <= 256 ? 6 * text.length : Buffer.byteLength(JSON.stringify(text))
    if (this.used > Api.maxAnswerBytes && !isFirst) this.refusal = this.whenFull
    else if (!leaving.admits(this.used)) this.refusal = unreadRefusal
    return this.refusal
  }
}

const tooMuch = `the values that a batch reads have at most ${Api.maxAnswerBytes} bytes together`
const answerTooLarge = tooLarge(Api.maxAnswerBytes, `${tooMuch}: divide it; nothing was executed`)
const tooLargeOutcome: Outcome = Schema.encodeSync(Api.TooLarge)(answerTooLarge)
const askAgain: Outcome = {
  _tag: "Unavailable",
  executed: false,
  reason: Api.answerFull,
  message: `${tooMuch}: ask again; nothing was executed`
}

/** The maximum size of the body of a batch. */
export const maxBodyBytes = (maxValueBytes: number): number => Api.maxBatchBytes + maxComparisonBytes(maxValueBytes)

export const batchRoutes = (executeBatch: ExecuteBatch, maxValueBytes: number): Handlers<typeof Api.batches> => ({
  execute: ({ request, urlParams: { timeout } }) =>
    text(request, maxBodyBytes(maxValueBytes), maxValueBytes).pipe(
      Effect.flatMap((body) =>
        Microtask.callback<Executed, Api.BadRequest | Api.TooLarge>((resume) =>
          executeBatch(body, request.headers, timeout, (answer) => resume(Effect.fromResult(answer)))
        )
      ),
      // in the fiber: the callback of a replica must not throw
      Effect.map(({ body, contentType }) => HttpServerResponse.jsonUnsafe(body, { contentType }))
    )
})

/** Reads the usual operations without their Schema, which took longer than to execute them. */
const readBatch = bodyOf("batch", Api.Batch, (json) => {
  const operations = plainList(json, "operations", Api.maxBatch, isPlain)
  return operations && { operations }
})

const inFull = (one: Operation | string): Operation => typeof one === "string" ? { _tag: "Get", key: one } : one

const isPlain = (one: unknown): one is Operation | string => {
  if (typeof one === "string") return true
  if (!Predicate.isObject(one) || typeof one["key"] !== "string") return false
  const { _tag, expected, value } = one
  const fields = Object.keys(one).length
  if (_tag === "Get" || _tag === "Delete") return fields === 2
  if (typeof value !== "string") return false
  return _tag === "Put"
    ? fields === 3
    : _tag === "CompareAndSet" && fields === 4 && (expected === null || typeof expected === "string")
}

interface How {
  readonly isShort: boolean
  /** Refuses a single operation, whatever becomes of the others. */
  readonly refusal: (operation: Operation) => Outcome | undefined
  readonly room: Room
  readonly timeoutMillis: number | undefined
}

/** Begins all operations at once, and calls back when each has its outcome. The gets of one level are one read. */
const executeAll = (
  store: KeyValueService,
  operations: ReadonlyArray<Operation>,
  how: How,
  onDone: (outcomes: ReadonlyArray<Outcome>) => void
): void => {
  const { refusal, timeoutMillis } = how
  const outcomes = operations.map((): Outcome => null)
  let left = operations.length
  if (left === 0) return onDone(outcomes)
  const tell = (i: number, outcome: Outcome): void => {
    outcomes[i] = outcome
    if (--left === 0) onDone(outcomes)
  }
  const gets = new Map<Level, Array<number>>()
  for (let i = 0; i < operations.length; i++) {
    const operation = operations[i]!
    const refused = refusal(operation)
    if (refused !== undefined) tell(i, refused)
    else if (operation._tag !== "Get") write(store, operation, how, (outcome) => tell(i, outcome))
    else {
      const same = gets.get(operation.level)
      if (same === undefined) gets.set(operation.level, [i])
      else same.push(i)
    }
  }
  for (const [level, places] of gets) {
    store.replica.unsafeRead(
      (data) => places.map((i) => foundIn(data, operations[i]!.key, how)),
      (exit) => {
        const failed = Exit.isFailure(exit) ? refusalBy(exit.cause) : undefined
        for (let at = 0; at < places.length; at++) tell(places[at]!, Exit.isSuccess(exit) ? exit.value[at]! : failed!)
      },
      level,
      timeoutMillis
    )
  }
}

type Level = Extract<Operation, { readonly _tag: "Get" }>["level"]

const foundIn = (store: Parameters<typeof entryOf>[0], key: string, { isShort, room }: How): Outcome => {
  if (room.refusal !== undefined) return room.refusal // a store on disk would copy the value
  if (isShort) {
    const value = store.get(key)
    return room.take(value) ?? value ?? null
  }
  const entry = entryOf(store, key)
  return room.take(entry && entry.value + (entry.contentType ?? "")) ?? { _tag: "Get", key, entry }
}

/** Returns the refusal of an invalid operation. */
const refusalOf = (operation: Operation, limit: number): Api.BadRequest | Api.TooLarge | undefined => {
  if (!Api.isKey(operation.key)) return badRequest(`a key has 1 to ${Api.maxKeyBytes} bytes of UTF-8`)
  const texts = operation._tag === "CompareAndSet"
    ? [operation.value, operation.expected ?? ""]
    : operation._tag === "Put"
    ? [operation.value]
    : []
  if (texts.length > 0 && !operation.key.isWellFormed()) return halfKey
  return texts.some((text) => 3 * text.length > limit && Buffer.byteLength(text) > limit) ? tooLarge(limit) : undefined
}

const write = (
  { replica }: KeyValueService,
  operation: Write,
  { isShort, room, timeoutMillis }: How,
  tell: Tell
): void => {
  const { _tag, key } = operation
  const propose = (command: Command, onResult: (result: Applied) => Outcome): void =>
    replica.unsafePropose(
      command,
      (outcome) => tell(Exit.isSuccess(outcome) ? onResult(outcome.value) : refusalBy(outcome.cause)),
      timeoutMillis
    )
  switch (_tag) {
    case "Put":
      return propose({ _tag, key, value: operation.value }, () => isShort || { _tag, key })
    case "Delete":
      return propose({ _tag, key }, ({ applied }) => isShort ? applied : { _tag, key, existed: applied })
    case "CompareAndSet":
      return propose(
        { _tag, key, from: operation.expected ?? undefined, to: operation.value },
        // one that has written found what the request holds, and one that has not was only a read
        ({ applied, previous }) =>
          (applied ? undefined : room.take(previous)) ?? { _tag, key, written: applied, found: previous ?? null }
      )
  }
}

const encode: (refusal: typeof Api.Outcome.Type) => Outcome = Schema.encodeSync(Api.Outcome)

/** A defect is not shown to the client. */
const refusalBy = (cause: Cause.Cause<Unavailable | OutcomeUnknown>): Outcome =>
  encode(Option.match(Cause.findErrorOption(cause), {
    onNone: () =>
      new Api.MaybeExecuted({
        executed: "unknown",
        reason: "Defect",
        message: "the node failed while it executed the operation"
      }),
    onSome: failure
  }))
