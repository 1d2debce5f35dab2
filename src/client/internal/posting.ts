/**
 * Sends the body of a batch to a member. The request goes through the `HttpClient`, unless this client has a shortcut.
 * Both ways give the same answers and errors (`test/client/NodeHttp.live.test.ts`).
 *
 * @internal
 */
import * as HttpBody from "@effect/platform/HttpBody"
import type * as HttpClient from "@effect/platform/HttpClient"
import * as HttpClientError from "@effect/platform/HttpClientError"
import * as HttpClientRequest from "@effect/platform/HttpClientRequest"
import * as HttpClientResponse from "@effect/platform/HttpClientResponse"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import type { BadRequest, Forbidden, TooLarge, Unauthorized, Unavailable } from "../ClientError.js"
import { accepted, refusalIn } from "./failures.js"

/** The errors of a whole batch. */
export type BatchError =
  | BadRequest
  | Forbidden
  | HttpClientError.HttpClientError
  | TooLarge
  | Unauthorized
  | Unavailable

/** A whole response. */
export interface Received {
  readonly status: number
  readonly contentType: string | undefined
  readonly bytes: Uint8Array
}

/** Sends a batch as JSON. Returns a response with status 200. */
export type Post = (body: string, accept: string) => Effect.Effect<Received, BatchError>

/** Sends a POST request. Fails with the error of the connection. */
export type Shortcut = (
  url: URL,
  headers: { readonly [name: string]: string },
  body: string
) => Effect.Effect<Received, unknown>

/**
 * The shortcut belongs to one object. An `HttpClient` that is derived from it has none, so its middleware sees every
 * request.
 */
export const shortcuts = new WeakMap<HttpClient.HttpClient, Shortcut>()

const path = "/batch"

/**
 * `http` knows the address of the member and the token. A response remembers its body, and stays in memory until the
 * next major collection. As text the body would be copied by each minor one, as bytes it is not.
 */
export const through = (http: HttpClient.HttpClient): Post => (body, accept) =>
  http.post(path, { body: HttpBody.text(body, "application/json"), accept }).pipe(
    Effect.flatMap(accepted),
    Effect.flatMap((response) =>
      Effect.map(response.arrayBuffer, (buffer) => ({
        status: response.status,
        contentType: response.headers["content-type"],
        bytes: new Uint8Array(buffer)
      }))
    )
  )

/** Only a request that fails creates the objects of `@effect/platform`. */
export const directly = (shortcut: Shortcut, baseUrl: string, token: Redacted.Redacted | undefined): Post => {
  const url = new URL(baseUrl + path)
  const request = HttpClientRequest.post(url)
  const headers = {
    "content-type": "application/json",
    ...token !== undefined && { authorization: `Bearer ${Redacted.value(token)}` }
  }
  const judge = {
    onFailure: (cause: unknown) =>
      Effect.fail(new HttpClientError.RequestError({ request, reason: "Transport", cause })),
    onSuccess: (received: Received) =>
      received.status === 200 ? Effect.succeed(received) : refusalIn(responseOf(request, received))
  }
  return (body, accept) => Effect.matchEffect(shortcut(url, { accept, ...headers }, body), judge)
}

/** A `Response` cannot have a status above 599, and some statuses forbid a body. */
const responseOf = (request: HttpClientRequest.HttpClientRequest, { bytes, status }: Received) =>
  HttpClientResponse.fromWeb(request, new Response(status < 400 ? null : bytes, { status: Math.min(status, 599) }))
