/** Makes the errors of Effect's HTTP client. */
import { EncodeError, HttpClientError, StatusCodeError, TransportError } from "effect/http/HttpClientError"
import type { HttpClientRequest } from "effect/http/HttpClientRequest"
import type { HttpClientResponse } from "effect/http/HttpClientResponse"

/** The request has no response. Only the cause tells whether it was sent. */
export const transportError = (request: HttpClientRequest, cause: unknown): HttpClientError =>
  new HttpClientError({ reason: new TransportError({ request, cause }) })

/** The request is invalid, and was not sent. */
export const encodeError = (request: HttpClientRequest, cause: unknown): HttpClientError =>
  new HttpClientError({ reason: new EncodeError({ request, cause }) })

export const statusError = (response: HttpClientResponse): HttpClientError =>
  new HttpClientError({ reason: new StatusCodeError({ request: response.request, response }) })
