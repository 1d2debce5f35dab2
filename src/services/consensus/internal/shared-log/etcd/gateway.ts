/**
 * Sends requests to etcd's JSON gateway: through the `HttpClient` of the application, or through undici directly, which
 * takes less processor time.
 *
 * @internal
 */
import { Agent, type Dispatcher } from "@effect/platform-node/Undici"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as HttpBody from "effect/http/HttpBody"
import * as HttpClient from "effect/http/HttpClient"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import * as Predicate from "effect/Predicate"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import { base64, type Method } from "./messages.js"
import type { Tls } from "./options.js"
import type { Answer, DirectTransport, Request, Start, Transport } from "./transport.js"
import { direct, errorAnswer, Late } from "./transport.js"

const paths: Record<Method, string> = {
  version: "/version",
  status: "/v3/maintenance/status",
  authenticate: "/v3/auth/authenticate",
  txn: "/v3/kv/txn",
  grant: "/v3/lease/grant",
  keepAlive: "/v3/lease/keepalive",
  revoke: "/v3/lease/revoke",
  watch: "/v3/watch"
}

const httpOf = ({ endpoint, messages, method }: Request) =>
  method === "version"
    ? { url: endpoint + paths.version, method: "GET" as const, body: "" }
    : {
      url: endpoint + paths[method],
      method: "POST" as const,
      body: messages(base64).map((message) => JSON.stringify(message)).join("\n")
    }

const objectOf = (text: string): { readonly [key: string | symbol]: unknown } | undefined => {
  try {
    const value: unknown = JSON.parse(text)
    return Predicate.isObject(value) ? value : undefined
  } catch {
    return undefined
  }
}

/** A streaming method has a result or an error in each line, whatever its HTTP status. */
const answerOf = (method: Method, status: number, text: string): Answer => {
  const isStreaming = method === "keepAlive" || method === "watch"
  const json = objectOf(isStreaming ? text.split("\n", 1)[0]! : text)
  const error = json?.["error"]
  if (Predicate.isObject(error)) {
    return errorAnswer(Number(error["grpc_code"] ?? error["code"]), String(error["message"]))
  }
  const message = isStreaming ? json?.["result"] : json
  if (status === 200 && Predicate.isObject(message)) return { status, message, text: "" }
  const said = error ?? json?.["message"] // etcd 3.6 has only the second field
  return { status, text: typeof said === "string" ? said : text.trim().slice(0, 200) }
}

const answersOf = <E>(pieces: Stream.Stream<Uint8Array, E>): Stream.Stream<Answer, E> =>
  Stream.map(Stream.splitLines(Stream.decodeText(pieces)), (line) => answerOf("watch", 200, line))

export const overClient = (client: HttpClient.HttpClient): Transport => {
  const http = client.pipe(
    HttpClient.transformResponse(Effect.provideService(HttpClient.TracerDisabledWhen, () => true)),
    HttpClient.transformResponse(Effect.provideService(HttpClient.TracerPropagationEnabled, false))
  )
  const execute = (request: Request) => {
    const { body, method, url } = httpOf(request)
    return http.execute(
      HttpClientRequest.make(method)(url, {
        ...(request.token !== undefined && { headers: { authorization: request.token } }),
        ...(method === "POST" && { body: HttpBody.text(body, "application/json") })
      })
    )
  }
  return {
    send: (request, timeoutMillis) =>
      Effect.flatMap(
        execute(request),
        (response) => Effect.map(response.text, (text) => answerOf(request.method, response.status, text))
      ).pipe(Effect.timeoutOrElse({ duration: timeoutMillis, orElse: () => Effect.fail(new Late()) })),
    stream: (request) => answersOf(Stream.unwrap(Effect.map(execute(request), (response) => response.stream)))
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
  return (request: Request, { onData, onEnd, onStatus }: Listener) => {
    const { body, method, url } = httpOf(request)
    if (!targets.has(url)) targets.set(url, targetOf(url))
    const { basic, origin, path } = targets.get(url)!
    const authorization = request.token ?? basic
    const headers = ["content-type", "application/json"]
    if (authorization !== undefined) headers.push("authorization", authorization)
    let started: Dispatcher.DispatchController | undefined
    let isOver = false
    const end = (error?: Error): void => {
      if (isOver) return
      isOver = true
      onEnd(error)
    }
    agent.dispatch(
      { origin, path, method, headers, body, headersTimeout: 0, bodyTimeout: 0 },
      {
        onRequestStart: (controller) => {
          started = controller
          if (isOver) controller.abort(new Late())
        },
        onResponseStart: (_, status) => onStatus?.(status),
        onResponseData: (_, piece) => onData(piece),
        onResponseEnd: () => end(),
        // the code of an error may say that nothing was sent, which is true only before the start
        onResponseError: (_, error) => end(started === undefined ? error : new Error(error.message))
      }
    )
    return (error: Error): void => {
      if (isOver) return
      end(error)
      started?.abort(error)
    }
  }
}

export const overUndici = (tls: Tls | undefined): Effect.Effect<DirectTransport, never, Scope.Scope> =>
  Effect.gen(function*() {
    const open = opening(
      yield* Effect.acquireRelease(
        Effect.sync(() => new Agent({ connect: { ...tls }, keepAliveTimeout: idleMillis, allowH2: false })),
        (agent) => Effect.promise(() => agent.destroy())
      )
    )
    const start: Start = (request, timeoutMillis, onDone) => {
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
          onDone(Exit.succeed(answerOf(request.method, status, text)))
        }
      })
      return () => abort(new Late())
    }
    return direct(start, (request) =>
      answersOf(Stream.callback<Uint8Array, Error>((pieces) => {
        const watch = Effect.sync(() =>
          open(request, {
            onData: (piece) => void Queue.offerUnsafe(pieces, piece),
            onEnd: (error) => void Queue.failCauseUnsafe(pieces, Cause.fail(error ?? Cause.Done()))
          })
        )
        return Effect.acquireRelease(watch, (abort) => Effect.sync(() => abort(new Late())))
      })))
  })
