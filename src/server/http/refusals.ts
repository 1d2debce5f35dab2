/** The refusals of the store's routes. */
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import * as Api from "../../cluster/contract/api.js"
import { parseJson } from "../../cluster/http/json.js"
import { listIssues } from "../../network/codec/tree/issues.js"
import type { OutcomeUnknown, Unavailable } from "../../services/consensus/ReplicatedStateMachine.js"
import type { Unreadable } from "./requestBody.js"

export const badRequest = (message: string): Api.BadRequest => new Api.BadRequest({ executed: false, message })

/** No URL can name such a key, so no listing could continue after it. One that exists can be read and deleted. */
export const halfKey = badRequest("a key is UTF-8, and this one has half of a surrogate pair")

export const tooLarge = (
  limit: number,
  message = `a value has at most ${limit} bytes; nothing was executed`
): Api.TooLarge => new Api.TooLarge({ executed: false, limit, message })

/** The refusal of a body that is not text. `limit` is the maximum size of a value. */
export const unreadable = (why: Unreadable, limit: number): Api.BadRequest | Api.TooLarge | Api.NotExecuted => {
  if (why === "TooLarge") return tooLarge(limit)
  if (why !== "Overloaded") return badRequest(why === "NotUtf8" ? "the body is not UTF-8" : "the body ended too soon")
  const message = "too many large requests are arriving; nothing was executed"
  return new Api.NotExecuted({ executed: false, reason: why, message })
}

export const notExecuted = ({ message, reason }: Unavailable): Api.NotExecuted =>
  new Api.NotExecuted({ executed: false, reason, message })

export const failure = (error: Unavailable | OutcomeUnknown): Api.NotExecuted | Api.MaybeExecuted =>
  error._tag === "Unavailable"
    ? notExecuted(error)
    : new Api.MaybeExecuted({ executed: "unknown", reason: error.reason, message: error.message })

/** A comparison has two values, and JSON may write a byte as `\u0000`. */
const bodyFactor = 2 * 6

/**
 * Returns the maximum size of the body of a comparison, for values of at most `limit` bytes. It includes some room for
 * names and spaces.
 */
export const maxComparisonBytes = (limit: number): number => bodyFactor * limit + 1_024

/**
 * Reads a body in JSON. `what` names it in a refusal. `plain` reads the usual bodies without the Schema, and returns
 * `undefined` for a body that the Schema has to judge.
 */
export const bodyOf = <A, I>(
  what: string,
  schema: Schema.Codec<A, I>,
  plain: (json: unknown) => A | undefined = () => undefined
) => {
  const decode = Schema.decodeUnknownResult(schema, { onExcessProperty: "error" })
  return (body: string): Result.Result<A, Api.BadRequest> => {
    const json = parseJson(body)
    if (Result.isFailure(json)) return Result.fail(badRequest(`the body is not a ${what}: ${json.failure}`))
    const value = json.success
    const read = plain(value)
    return read === undefined
      ? Result.mapError(decode(value), (error) => badRequest(shortened(sentence(what, error))))
      : Result.succeed(read)
  }
}

/** A message quotes the wrong value, which may have megabytes. */
const shortened = (message: string): string =>
  message.length <= 1_000 ? message : `${message.slice(0, 1_000).toWellFormed()}...`

const readComparison = bodyOf("comparison", Api.Comparison)
const readClaim = bodyOf("claim", Api.Claim)

/** Reads the options of a new lease. */
export const leaseOf = bodyOf("lease", Api.LeaseOptions)

/** Reads the body of a comparison. */
export const comparisonOf = (
  body: string,
  limit: number
): Result.Result<Api.Comparison, Api.BadRequest | Api.TooLarge> =>
  Result.filterOrFail(
    readComparison(body),
    ({ expected, value }) => Buffer.byteLength(value) <= limit && Buffer.byteLength(expected ?? "") <= limit,
    () => tooLarge(limit)
  )

/** Returns the list of a body that has only this field, with at most `most` plain elements. */
export const plainList = <A>(
  json: unknown,
  name: string,
  most: number,
  isPlain: (one: unknown) => one is A
): ReadonlyArray<A> | undefined => {
  if (!Predicate.isObject(json) || Object.keys(json).length !== 1) return undefined
  const list = json[name]
  return Array.isArray(list) && list.length <= most && list.every(isPlain) ? list : undefined
}

/** The content of a transaction. */
export type Transaction = Pick<Api.Transaction, "compare" | "failure" | "success">

type Operation = NonNullable<Transaction["success"]>[number]

const isPlain = (one: unknown): one is Operation => {
  if (!Predicate.isObject(one) || typeof one["key"] !== "string" || !Api.isKey(one["key"])) return false
  const fields = Object.keys(one).length
  return one["_tag"] === "Put"
    ? fields === 3 && typeof one["value"] === "string"
    : fields === 2 && (one["_tag"] === "Get" || one["_tag"] === "Delete")
}

/**
 * Reads a transaction without conditions and leases. The Schema takes more time than to execute it, and leaves 5 KB of
 * garbage for each operation.
 */
const readTransaction = bodyOf("transaction", Api.Transaction, (json): Transaction | undefined => {
  const success = plainList(json, "success", Api.maxOperations, isPlain)
  return success && { success }
})

/** Reads the body of a transaction. */
export const transactionOf = (
  body: string,
  limit: number
): Result.Result<Transaction, Api.BadRequest | Api.TooLarge> =>
  Result.flatMap(readTransaction(body), (transaction) => {
    const refusal = refusalOf(transaction.success ?? [], limit) ?? refusalOf(transaction.failure ?? [], limit)
    return refusal === undefined ? Result.succeed(transaction) : Result.fail(refusal)
  })

/** A transaction reads at most this many characters of its own writes. The store limits what it reads of others. */
const maxOwnCharacters = 2_097_152

/** Maximum length of a content type. No header is longer. */
const maxTypeCharacters = 16_384

/** Node would skip other characters, and all that follows the padding. */
const isBase64 = (text: string): boolean => /^[\w+/\r\n-]*(?:={1,2}[\r\n]*)?$/.test(text)

/** Returns why a list of a transaction is refused. */
const refusalOf = (operations: ReadonlyArray<Operation>, limit: number): Api.BadRequest | Api.TooLarge | undefined => {
  let characters = 0
  for (const [i, one] of operations.entries()) {
    if (one._tag === "Get") {
      const last = operations.findLast(({ _tag, key }, at) => at < i && _tag !== "Get" && key === one.key)
      if (last?._tag === "Put") characters += last.value.length
    } else if (one._tag === "Put") {
      if (Buffer.byteLength(one.value) > limit) return tooLarge(limit)
      if (!one.key.isWellFormed()) return halfKey
      if (one.encoding !== undefined && !isBase64(one.value)) {
        return badRequest(`the value of operation ${i} is not Base64`)
      }
      if ((one.contentType?.length ?? 0) > maxTypeCharacters) {
        return tooLarge(
          maxTypeCharacters,
          `a content type has at most ${maxTypeCharacters} characters; nothing was executed`
        )
      }
    }
  }
  return characters <= maxOwnCharacters ? undefined : tooLarge(
    maxOwnCharacters,
    `a transaction reads at most ${maxOwnCharacters} characters of its own writes; nothing was executed`
  )
}

/** Reads a claim to a lock. */
export const claimOf = (body: string): Result.Result<Api.Claim, Api.BadRequest> =>
  Result.filterOrFail(
    readClaim(body),
    ({ lease, ttl }) => (lease === undefined) !== (ttl === undefined),
    () => badRequest("a claim has either a ttl, for a new lease, or a lease")
  )

const sentence = (what: string, error: Schema.SchemaError): string => {
  const issues = listIssues(error.issue)
  // a union reports each of its forms, and the one with the right `target` has the mistake
  const [first] = issues
  const issue = first?.path.at(-1) === "target" ? issues.find(({ path }) => path.at(-1) !== "target") ?? first : first
  return issue === undefined || issue.path.length === 0
    ? `the body is not a ${what}: ${issue?.message}`
    : `${issue.path.join(".")} ${issue.message}`
}
