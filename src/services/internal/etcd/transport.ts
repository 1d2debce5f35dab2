/**
 * How requests reach an endpoint: through the `HttpClient` of the application, or through undici directly, which
 * takes less processor time.
 *
 * @internal
 */
import { Agent, type Dispatcher } from "@effect/platform-node/Undici"
import * as HttpBody from "@effect/platform/HttpBody"
import * as HttpClient from "@effect/platform/HttpClient"
import * as HttpClientRequest from "@effect/platform/HttpClientRequest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import type { Tls } from "../../EtcdLog.js"
import { stringifyTxn } from "./gateway.js"
import type { Txn, TxnResult } from "./requests.js"

export const txnPath = "/v3/kv/txn"

export interface Request {
  readonly url: string
  readonly method: "GET" | "POST"
  readonly token: string | undefined
  readonly body: string | Txn
}

export interface Answer {
  readonly status: number
  readonly text: string
  /** The result of a transaction over gRPC, which has no text. */
  readonly result?: TxnResult
}

/** Calls back once. Returns a function that ends the request with a `Late`. */
export type Start = (
  request: Request,
  timeoutMillis: number,
  onDone: (exit: Exit.Exit<Answer, unknown>) => void
) => () => void

export interface Transport {
  /** `send` without a fiber. */
  readonly start?: Start
  /** Fails with the client's own error, or with a `Late`. */
  readonly send: (request: Request, timeoutMillis: number) => Effect.Effect<Answer, unknown>
  /** The text of an answer without an end, in pieces. */
  readonly stream: (request: Request) => Stream.Stream<string, unknown>
}

/** No answer came in time. */
export class Late extends Error {
  override message = "no answer in time"
}

const textOf = (body: Request["body"]): string => typeof body === "string" ? body : stringifyTxn(body)

export const overClient = (client: HttpClient.HttpClient): Transport => {
  const http = client.pipe(HttpClient.withTracerDisabledWhen(() => true), HttpClient.withTracerPropagation(false))
  const execute = (request: Request) =>
    http.execute(
      HttpClientRequest.make(request.method)(request.url, {
        ...(request.token !== undefined && { headers: { authorization: request.token } }),
        ...(request.method === "POST" && { body: HttpBody.text(textOf(request.body), "application/json") })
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

/** An idle connection stays open for this time, so that a quiet log does not repeat the handshake of TLS. */
const idleMillis = 60_000

/** What happens to a request. `onEnd` is called once, with an error unless the answer is complete. */
interface Listener {
  readonly onStatus?: (status: number) => void
  readonly onData: (piece: Buffer) => void
  readonly onEnd: (error?: Error) => void
}

/** The parts of a URL. Its user and password are for a proxy in front of etcd. */
const targetOf = (url: string) => {
  const { origin, password, pathname, search, username } = new URL(url)
  const basic = username === "" && password === ""
    ? undefined
    : `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString("base64")}`
  return { origin, path: pathname + search, basic }
}

/** Returns a function that starts a request. That returns a function that ends the request with an error. */
const opening = (agent: Dispatcher) => {
  /** Each URL is parsed once. There is one for each endpoint and route. */
  const targets = new Map<string, ReturnType<typeof targetOf>>()
  return ({ body, method, token, url }: Request, { onData, onEnd, onStatus }: Listener) => {
    if (!targets.has(url)) targets.set(url, targetOf(url))
    const { basic, origin, path } = targets.get(url)!
    const authorization = token ?? basic
    const headers = ["content-type", "application/json"]
    if (authorization !== undefined) headers.push("authorization", authorization)
    let started: Dispatcher.DispatchController | undefined
    let isOver = false
    const end = (error?: Error): void => {
      if (isOver) return
      isOver = true
      onEnd(error)
    }
    agent.dispatch({ origin, path, method, headers, body: textOf(body), headersTimeout: 0, bodyTimeout: 0 }, {
      onRequestStart: (controller) => {
        started = controller
        if (isOver) controller.abort(new Late())
      },
      onResponseStart: (_, status) => onStatus?.(status),
      onResponseData: (_, piece) => onData(piece),
      onResponseEnd: () => end(),
      // the code of an error may say that nothing was sent, which is true only before the start
      onResponseError: (_, error) => end(started === undefined ? error : new Error(error.message))
    })
    return (error: Error): void => {
      if (isOver) return
      end(error)
      started?.abort(error)
    }
  }
}

/** `before` returns the function that gets each request first. It may pass the request on to undici. */
export const overUndici = (
  tls: Tls | undefined,
  before: (start: Start) => Effect.Effect<Start, never, Scope.Scope>
): Effect.Effect<Transport, never, Scope.Scope> =>
  Effect.gen(function*() {
    const open = opening(
      yield* Effect.acquireRelease(
        Effect.sync(() => new Agent({ connect: { ...tls }, keepAliveTimeout: idleMillis })),
        (agent) => Effect.promise(() => agent.destroy())
      )
    )
    const start = yield* before((request, timeoutMillis, onDone) => {
      const pieces: Array<Buffer> = []
      let status = 0
      const timer = setTimeout(() => abort(new Late()), timeoutMillis)
      const abort = open(request, {
        onStatus: (given) => {
          status = given
        },
        onData: (piece) => void pieces.push(piece),
        onEnd: (error) => {
          clearTimeout(timer)
          if (error !== undefined) return onDone(Exit.fail(error))
          const text = (pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)).toString()
          onDone(Exit.succeed({ status, text }))
        }
      })
      return () => abort(new Late())
    })
    return {
      start,
      send: (request, timeoutMillis) => Effect.async((resume) => Effect.sync(start(request, timeoutMillis, resume))),
      stream: (request) =>
        Stream.decodeText(Stream.async<Uint8Array, Error>((emit) => {
          const abort = open(request, {
            onData: (piece) => void emit.single(piece),
            onEnd: (error) => void (error === undefined ? emit.end() : emit.fail(error))
          })
          return Effect.sync(() => abort(new Late()))
        }))
    }
  })
