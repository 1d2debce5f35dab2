/**
 * How requests reach an endpoint: through the `HttpClient` of the application, or through Node's own client, which
 * takes a third of the processor time.
 *
 * @internal
 */
import * as HttpBody from "@effect/platform/HttpBody"
import * as HttpClient from "@effect/platform/HttpClient"
import * as HttpClientRequest from "@effect/platform/HttpClientRequest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import * as Http from "node:http"
import * as Https from "node:https"
import { urlToHttpOptions } from "node:url"
import type { Tls } from "../../EtcdLog.js"

export interface Request {
  readonly url: string
  readonly method: "GET" | "POST"
  readonly token: string | undefined
  readonly body: string
}

export interface Answer {
  readonly status: number
  readonly text: string
}

export interface Transport {
  /** Fails with the client's own error, or with a `Late`. */
  readonly send: (request: Request, timeoutMillis: number) => Effect.Effect<Answer, unknown>
  /** The text of an answer without an end, in pieces. */
  readonly stream: (request: Request) => Stream.Stream<string, unknown>
}

/** No answer came in time. */
export class Late extends Error {
  override message = "no answer in time"
}

const headersOf = ({ body, token }: Request): Record<string, string | number> => ({
  "content-type": "application/json",
  "content-length": Buffer.byteLength(body),
  ...(token !== undefined && { authorization: token })
})

export const overClient = (client: HttpClient.HttpClient): Transport => {
  const http = client.pipe(HttpClient.withTracerDisabledWhen(() => true), HttpClient.withTracerPropagation(false))
  const execute = (request: Request) =>
    http.execute(
      HttpClientRequest.make(request.method)(request.url, {
        ...(request.token !== undefined && { headers: { authorization: request.token } }),
        ...(request.method === "POST" && { body: HttpBody.text(request.body, "application/json") })
      })
    )
  return {
    send: (request, timeoutMillis) =>
      Effect.flatMap(
        execute(request),
        (response) => Effect.map(response.text, (text) => ({ status: response.status, text }))
      ).pipe(Effect.timeoutFail({ duration: timeoutMillis, onTimeout: () => new Late() })),
    stream: (request) =>
      Stream.unwrap(Effect.map(execute(request), (response) => response.stream)).pipe(Stream.decodeText())
  }
}

export const overNode = (tls: Tls | undefined): Effect.Effect<Transport, never, Scope.Scope> =>
  Effect.gen(function*() {
    const settings = { keepAlive: true, noDelay: true, ...tls }
    const http = yield* closing(new Http.Agent(settings))
    const https = yield* closing(new Https.Agent(settings))
    /** Each URL is parsed once. There is one for each endpoint and route. */
    const targets = new Map<string, Http.RequestOptions>()
    const open = (request: Request, onResponse: (response: Http.IncomingMessage) => void) => {
      const { method, url } = request
      if (!targets.has(url)) targets.set(url, urlToHttpOptions(new URL(url)))
      const { auth, hostname, path, port, protocol } = targets.get(url)!
      const [client, agent] = protocol === "https:" ? [Https, https] : [Http, http]
      const sent = client.request(
        { agent, auth, hostname, port, path, method, headers: headersOf(request) },
        onResponse
      )
      sent.end(request.body)
      return sent
    }
    return {
      send: (request, timeoutMillis) =>
        Effect.async((resume) => {
          const fail = (error: unknown): void => {
            clearTimeout(timer)
            resume(Effect.fail(error))
          }
          const sent = open(request, (response) => {
            let text = ""
            response.setEncoding("utf8")
            response.on("data", (piece: string) => {
              text += piece
            })
            response.on("error", fail)
            response.on("end", () => {
              clearTimeout(timer)
              resume(Effect.succeed({ status: response.statusCode ?? 0, text }))
            })
          })
          const timer = setTimeout(() => sent.destroy(new Late()), timeoutMillis)
          sent.on("error", fail)
          return Effect.sync(() => {
            clearTimeout(timer)
            sent.destroy()
          })
        }),
      stream: (request) =>
        Stream.async((emit) => {
          const sent = open(request, (response) => {
            response.setEncoding("utf8")
            response.on("data", (piece: string) => void emit.single(piece))
            response.on("error", (error) => void emit.fail(error))
            response.on("end", () => void emit.end())
          })
          sent.on("error", (error) => void emit.fail(error))
          return Effect.sync(() => void sent.destroy())
        })
    }
  })

const closing = <A extends Http.Agent>(agent: A): Effect.Effect<A, never, Scope.Scope> =>
  Effect.acquireRelease(Effect.succeed(agent), () => Effect.sync(() => agent.destroy()))
