/** The responses of the routes. No cache may keep one, because each depends on its user. */
import * as Response from "effect/http/HttpServerResponse"
import type { Failure } from "../rpc/group.js"
import { bodyOf, gatewayHeader } from "./wire.js"

/** By the reason of a refusal, or else by the tag. */
export const statuses = {
  Invalid: 400,
  Unauthenticated: 401,
  Forbidden: 403,
  NotExposed: 404,
  KeyReused: 409,
  AnswerExpired: 409,
  TooLarge: 413,
  Declared: 422,
  Limit: 429,
  StepFailed: 500,
  Refused: 503,
  OutcomeUnknown: 504
}

const byName = new Map(Object.entries(statuses))

const common = { "cache-control": "no-store", "x-content-type-options": "nosniff", [gatewayHeader]: "true" }

export const json = (text: string, status = 200, headers?: Record<string, string>): Response.HttpServerResponse =>
  Response.text(text, {
    status,
    contentType: "application/json",
    headers: headers ? { ...common, ...headers } : common
  })

export const failed = (failure: Failure): Response.HttpServerResponse => {
  const status = byName.get("reason" in failure ? failure.reason : "") ?? byName.get(failure._tag) ?? statuses.Refused
  const millis = "retryAfter" in failure ? failure.retryAfter : undefined
  return json(bodyOf(failure), status, {
    ...status === statuses.Unauthenticated && { "www-authenticate": "Bearer" },
    ...millis !== undefined && { "retry-after": String(Math.ceil(millis / 1_000)) }
  })
}
