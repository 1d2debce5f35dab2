/** Makes and reads the errors of Effect's HTTP client. */
import * as Errors from "@effect/platform/HttpClientError"
import type { HttpClientRequest } from "@effect/platform/HttpClientRequest"
import type { HttpClientResponse } from "@effect/platform/HttpClientResponse"
import * as Predicate from "effect/Predicate"

export type HttpError = Errors.HttpClientError

export const isHttpError = (error: unknown): error is HttpError =>
  Predicate.isTagged(error, "RequestError") || Predicate.isTagged(error, "ResponseError")

/** The request has no response. Only the cause tells whether it was sent. */
export const transportError = (request: HttpClientRequest, cause: unknown): HttpError =>
  new Errors.RequestError({ request, reason: "Transport", cause })

/** The request is invalid, and was not sent. */
export const encodeError = (request: HttpClientRequest, cause: unknown): HttpError =>
  new Errors.RequestError({ request, reason: "Encode", cause })

export const statusError = (response: HttpClientResponse): HttpError =>
  new Errors.ResponseError({ request: response.request, response, reason: "StatusCode" })

export const isTransport = (error: HttpError): boolean => error._tag === "RequestError" && error.reason === "Transport"

/** Returns the status of the response, if the request has one. */
export const statusOf = (error: HttpError): number | undefined =>
  error._tag === "ResponseError" ? error.response.status : undefined
