/** Makes and reads the errors of Effect's HTTP client. */
import * as Errors from "effect/http/HttpClientError"
import type { HttpClientRequest } from "effect/http/HttpClientRequest"
import type { HttpClientResponse } from "effect/http/HttpClientResponse"

export type HttpError = Errors.HttpClientError

export const isHttpError = Errors.isHttpClientError

/** The request has no response. Only the cause tells whether it was sent. */
export const transportError = (request: HttpClientRequest, cause: unknown): HttpError =>
  new Errors.HttpClientError({ reason: new Errors.TransportError({ request, cause }) })

/** The request is invalid, and was not sent. */
export const encodeError = (request: HttpClientRequest, cause: unknown): HttpError =>
  new Errors.HttpClientError({ reason: new Errors.EncodeError({ request, cause }) })

export const statusError = (response: HttpClientResponse): HttpError =>
  new Errors.HttpClientError({ reason: new Errors.StatusCodeError({ request: response.request, response }) })

export const isTransport = (error: HttpError): boolean => error.reason._tag === "TransportError"

/** Returns the status of the response, if the request has one. */
export const statusOf = (error: HttpError): number | undefined => error.response?.status
