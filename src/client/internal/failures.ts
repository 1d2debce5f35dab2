/**
 * Decides whether the operation of a failed request was executed. The contract defines most errors. Others come from
 * the connection or from proxies: 4xx and 503 mean that nothing was executed. For all others the outcome is unknown.
 *
 * @internal
 */
import type * as HttpApiError from "@effect/platform/HttpApiError"
import * as HttpClientError from "@effect/platform/HttpClientError"
import type * as HttpClientResponse from "@effect/platform/HttpClientResponse"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type * as ParseResult from "effect/ParseResult"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import { BadRequest, Forbidden, OutcomeUnknown, TooLarge, Unauthorized, Unavailable } from "../ClientError.js"

/** The response does not follow the contract. */
export class Unreadable extends Data.TaggedError("Unreadable")<{ readonly cause: unknown }> {}

/** The errors that the contract does not have. A `ParseError` is one of the request. */
export type Foreign =
  | HttpApiError.HttpApiDecodeError
  | HttpClientError.HttpClientError
  | ParseResult.ParseError
  | Unreadable

/** The errors of a request after `settle`. */
export type Settled<E> = Exclude<E, Foreign> | BadRequest | OutcomeUnknown | Unavailable

export const unavailable = (reason: string, message: string): Unavailable =>
  new Unavailable({ executed: false, reason, message: `${message}; nothing was executed` })

export const unknown = (reason: string, message: string): OutcomeUnknown =>
  new OutcomeUnknown({ executed: "unknown", reason, message: `${message}; the operation may have been executed` })

const foreign = ["HttpApiDecodeError", "ParseError", "RequestError", "ResponseError", "Unreadable"]

const isForeign = <E>(error: E | Foreign): error is Foreign => foreign.some((tag) => Predicate.isTagged(error, tag))

const Refused = Schema.Union(BadRequest, Forbidden, TooLarge, Unauthorized, Unavailable)

/** Returns a response with status 200. Any other one is a refusal. */
export const accepted = (response: HttpClientResponse.HttpClientResponse) =>
  response.status === 200 ? Effect.succeed(response) : refusalIn(response)

/** Fails with the refusal in the body of a response, or with an error with its status. */
const refusalIn = (response: HttpClientResponse.HttpClientResponse) =>
  Effect.matchEffect(Effect.flatMap(response.json, Schema.decodeUnknown(Refused)), {
    onFailure: () =>
      Effect.fail(new HttpClientError.ResponseError({ request: response.request, response, reason: "StatusCode" })),
    onSuccess: (refusal): Effect.Effect<never, typeof Refused.Type> => Effect.fail(refusal)
  })

/** Converts an error of a request to `url` to one of the contract. */
export const settle = <E>(url: string, error: E | Foreign): Settled<E> => {
  if (!isForeign(error)) return error as Exclude<E, Foreign>
  switch (error._tag) {
    case "ParseError":
    case "HttpApiDecodeError":
      return new BadRequest({ executed: false, message: error.message })
    case "RequestError":
      if (error.reason !== "Transport") return new BadRequest({ executed: false, message: error.message })
      return wasRefused(error.cause)
        ? unavailable("Unreachable", `${url} cannot be reached`)
        : unknown("ConnectionLost", `the connection to ${url} was lost`)
    case "Unreadable":
      return unknown("Unreadable", `the response of ${url} cannot be read`)
    case "ResponseError": {
      const { status } = error.response
      const message = `${url} answered with status ${status}`
      const isRefusal = status === 503 || (status >= 400 && status < 500)
      return isRefusal ? unavailable("Refused", message) : unknown("Unreadable", message)
    }
  }
}

/** A failed read has no effect, so an unknown outcome becomes a failure without execution. */
export const onlyRead = <A, E>(
  read: Effect.Effect<A, E>
): Effect.Effect<A, Exclude<E, OutcomeUnknown | TooLarge> | Unavailable> =>
  Effect.mapError(read, (error) =>
    error instanceof OutcomeUnknown || error instanceof TooLarge
      ? unavailable("reason" in error ? error.reason : error._tag, "no member answered the read")
      : error as Exclude<E, OutcomeUnknown | TooLarge>)

/** Codes of Node.js and undici for connections that were not established. Browsers do not provide any. */
const refusals = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "UND_ERR_CONNECT_TIMEOUT"
])

const wasRefused = (cause: unknown): boolean => {
  if (!Predicate.isRecord(cause)) return false
  if (Array.isArray(cause["errors"]) && cause["errors"].length > 0) return cause["errors"].every(wasRefused)
  return refusals.has(String(cause["code"])) || wasRefused(cause["cause"])
}

/** Reasons for which another attempt would fail too. */
const final = new Set(["Closed", "Full", "TooLarge", "Unsupported"])

/** Whether another attempt may succeed, and does not execute twice what must be executed once. */
export const isRetryable = (error: unknown, isRepeatable: boolean): boolean =>
  error instanceof Unavailable ? !final.has(error.reason) : isRepeatable && error instanceof OutcomeUnknown
