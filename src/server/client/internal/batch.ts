/**
 * Sends a batch of operations. Only errors are decoded with their Schema. Results are used as they are, because
 * decoding them took more time than the rest of the client.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as HttpBody from "effect/http/HttpBody"
import type { HttpClientError } from "effect/http/HttpClientError"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { Operation } from "../../../cluster/contract/batch.js"
import { Outcome, shortType } from "../../../cluster/contract/batch.js"
import type { BadRequest, Forbidden, TooLarge, Unauthorized, Unavailable } from "../ClientError.js"
import { accepted, unknown } from "./failures.js"
import type { Member } from "./members.js"

/** The errors of a whole batch. */
export type BatchError = BadRequest | Forbidden | HttpClientError | TooLarge | Unauthorized | Unavailable

export type Asked = typeof Operation.Type
type Answer = typeof Outcome.Type
export type Refusal = Extract<Answer, Error>
/** A result. Members send only the value, if the client needs no more. */
export type Done = Exclude<Answer, Error> | Short
type Short = string | boolean | null

/** The second type tells a member that this client repeats an operation whose value has no room in the answer. */
const eitherForm = `${shortType}, application/json`

const decode = Schema.decodeUnknownResult(Outcome)

const results: ReadonlySet<unknown> = new Set(["Get", "Put", "Delete", "CompareAndSet"])

const isDone = (outcome: unknown): outcome is Exclude<Answer, Error> =>
  Predicate.isObject(outcome) && results.has(outcome["_tag"])

/** Whether this is the short result of such an operation. */
const isShort = (outcome: unknown, tag: Asked["_tag"]): outcome is Short => {
  switch (tag) {
    case "Get":
      return typeof outcome === "string" || outcome === null
    case "Put":
      return outcome === true
    case "Delete":
      return typeof outcome === "boolean"
    case "CompareAndSet":
      return false
  }
}

interface Waiting {
  readonly operation: Asked
  /** Whether the caller needs more than the value of a key. */
  readonly needsEntry: boolean
}

const inShort = ({ operation }: Waiting): Asked | string =>
  operation._tag === "Get" && operation.level === undefined ? operation.key : operation

/** Executes operations at a member. Returns the outcomes in the same order. */
export const execute = (
  member: Member,
  batch: ReadonlyArray<Waiting>
): Effect.Effect<ReadonlyArray<unknown>, BatchError> => {
  const accept = batch.some(({ needsEntry }) => needsEntry) ? "application/json" : eitherForm
  const body = HttpBody.text(JSON.stringify({ operations: batch.map(inShort) }), "application/json")
  return member.http.post("/batch", { body, accept }).pipe(
    Effect.flatMap(accepted),
    // A response remembers its body until the next major collection. Each minor one would copy a text, but no bytes.
    Effect.flatMap((response) => Effect.map(response.arrayBuffer, outcomesIn))
  )
}

const decoder = new TextDecoder()

/** Reads a body. One that cannot be read has no outcomes, so the outcome of each operation is unknown. */
const outcomesIn = (bytes: ArrayBuffer): ReadonlyArray<unknown> => {
  try {
    const body: unknown = JSON.parse(decoder.decode(bytes))
    return Predicate.isObject(body) && Array.isArray(body["outcomes"]) ? body["outcomes"] : []
  } catch {
    return []
  }
}

/** Reads the outcome of one operation. */
export const outcomeOf = (outcome: unknown, { _tag }: Asked): Done | Refusal =>
  isShort(outcome, _tag) || isDone(outcome)
    ? outcome
    : Result.getOrElse(decode(outcome), () => unknown("Unreadable", "the outcome cannot be read"))

/** Returns a result with its details if it is one of such an operation. */
export const withTag = <Tag extends Asked["_tag"]>(
  done: Done,
  tag: Tag
): Extract<Done, { readonly _tag: Tag }> | undefined =>
  Predicate.isTagged(done, tag) ? done as Extract<Done, { readonly _tag: Tag }> : undefined
