/**
 * HTTP between the real client and the real routes, for simulations. Each exchange has a socket of its own, and so meets
 * the same faults as a WebSocket. The request is one frame. The response is its head, the pieces of its body, and an end.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { Socket } from "effect/socket/Socket"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import type { App } from "../../../cluster/http/Endpoints.js"
import { defectsOf, errorsOf } from "../../../fibers/Causes.js"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Head, Http } from "./client/http.js"
import { lost } from "./client/setbacks.js"
import { readFrames } from "./rpc/readFrames.js"

/** No piece of a body is empty. */
const end = ""

const piecesOf = (bytes: Uint8Array): ReadonlyArray<string> => Buffer.from(bytes).toString().match(/[^]{1,3000}/g) ?? []

/** The page's side. A URL begins with the name that `dial` takes. */
export const httpOver = (dial: (name: string) => Effect.Effect<Socket>): Http => (url, request, onText) =>
  Effect.scoped(Effect.gen(function*() {
    const slash = url.indexOf("/")
    const socket = yield* dial(url.slice(0, slash))
    const { write } = yield* socket.writer
    const [opened, ended] = [new Microtask.Latch(), new Microtask.Latch()]
    const response: { head?: Head; isWhole?: boolean } = {}
    const read = readFrames(socket, () => opened.openUnsafe(), (frame) => {
      if (response.head === undefined) {
        const { headers, status } = JSON.parse(String(frame))
        response.head = { status, headers: { get: (name) => headers[name] ?? null } }
      } else if (frame !== end) onText(String(frame), response.head)
      else {
        response.isWhole = true
        ended.openUnsafe()
      }
    })
    yield* Microtask.forkScoped(Effect.andThen(Effect.ignore(read), ended.open))
    yield* Microtask.forkScoped(
      Effect.ignore(opened.whenOpen(write(JSON.stringify({ url: url.slice(slash), ...request }))))
    )
    yield* ended.await
    return response.isWhole ? response.head! : yield* Effect.fail(lost(`a request to ${url} has failed`))
  }))

const requestIn = (frame: string): HttpServerRequest => {
  const { body, headers, url } = JSON.parse(frame)
  const bytes = Buffer.from(body ?? "")
  return {
    url,
    method: body === undefined ? "GET" : "POST",
    headers: { ...headers, "content-length": String(bytes.length) },
    source: {},
    stream: Stream.succeed(bytes)
  } as unknown as HttpServerRequest // the routes read nothing else
}

/** A write fails if its socket has closed. */
const ignoreClose = (cause: Cause.Cause<unknown>): Effect.Effect<void> => {
  const defects = defectsOf(cause)
  return defects.length === 0 || errorsOf(cause).length > 0 ? Effect.void : Effect.die(defects[0])
}

/** The gateway's side, until the page closes the socket. With `isBuffered` a proxy passes only the whole response on. */
export const serveHttp = (routes: App, socket: Socket, isBuffered: boolean): Effect.Effect<void> =>
  Effect.scoped(Effect.gen(function*() {
    const { write } = yield* socket.writer
    const [arrived, held] = [new Microtask.Latch(), new Array<string>()]
    let request = ""
    const send = (frames: ReadonlyArray<string>) => {
      for (const frame of frames) held.push(frame)
      return Effect.forEach(isBuffered && frames[0] !== end ? [] : held.splice(0), (one) => write(one))
    }
    const respond = Effect.gen(function*() {
      yield* arrived.await
      const { body, headers, status } = yield* Effect.provideService(routes, HttpServerRequest, requestIn(request))
      yield* send([JSON.stringify({ status, headers })])
      if (body._tag === "Uint8Array") yield* send(piecesOf(body.body))
      if (body._tag === "Stream") yield* Stream.runForEach(body.stream, (bytes) => send(piecesOf(bytes)))
      yield* send([end])
    })
    yield* Microtask.forkScoped(Effect.catchCause(Effect.scoped(respond), ignoreClose))
    yield* Effect.ignore(readFrames(socket, constVoid, (frame) => {
      request = String(frame)
      arrived.openUnsafe()
    }))
  }))
