/** A subscription as server-sent events. It takes the next update only when the connection has room. */
import type { HttpServerRequest } from "@effect/platform/HttpServerRequest"
import * as Response from "@effect/platform/HttpServerResponse"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import { IncomingMessage } from "node:http"
import { Duplex } from "node:stream"
import * as Fibers from "../../../edition/Fibers.js"
import * as Durations from "../../../time/Durations.js"
import type { Update } from "../feeds/types.js"
import type { Failure, Subscription } from "../server/types.js"
import { serverStop } from "./serverStop.js"
import { bodyOf } from "./wire.js"

/** Proxies close a silent connection, and only a write finds a dead one. */
const keepAliveMillis = 15_000

/** After its end, a stream waits this long for its reader. */
const graceMillis = 15_000

const comment = Buffer.from(":\n\n")

/** They also keep proxies from compressing or collecting the events. */
const headers = {
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
  "x-content-type-options": "nosniff"
}

export const eventStream = (
  { guard, updates }: Subscription,
  { source }: HttpServerRequest
): Effect.Effect<Response.HttpServerResponse, never, Scope> =>
  Effect.gen(function*() {
    const socket: unknown = Reflect.get(Object(source), "socket")
    if (socket instanceof Duplex) yield* endWith(socket)
    const queue = yield* Queue.bounded<Uint8Array | "end">(1)
    const send = (frame: Uint8Array | "end") => Queue.offer(queue, frame)
    const finish = (last: Uint8Array) =>
      Effect.zipRight(Effect.forkScoped(dropLater(socket)), Effect.zipRight(send(last), send("end")))
    yield* send(comment) // the head leaves with the first bytes
    yield* Stream.runForEach(updates, (update) => send(frameOf(update))).pipe(
      Effect.raceFirst(Effect.forever(Effect.zipRight(Durations.sleep(keepAliveMillis), send(comment)))),
      Effect.raceFirst(guard),
      Effect.raceFirst(serverStop(socket)),
      Effect.matchEffect({
        onSuccess: () => finish(comment),
        onFailure: (failure) => finish(Buffer.from(failureText(failure)))
      }),
      Effect.forkScoped
    )
    const next = Effect.flatMap(
      Queue.take(queue),
      (frame) => frame === "end" ? Effect.fail(Option.none<never>()) : Effect.succeed(frame)
    )
    return Response.stream(Stream.repeatEffectOption(next), {
      contentType: "text/event-stream",
      // a server that stops would not answer the next request on this connection
      headers: source instanceof IncomingMessage ? { ...headers, connection: "close" } : headers
    })
  })

const failureText = (failure: Failure): string => `event: failure\ndata: ${bodyOf(failure)}\n\n`

/** An EventSource never connects again after any status but 200. */
export const tryLater = (failure: Failure): Response.HttpServerResponse =>
  Response.text(`retry: 3000\n${failureText(failure)}`, { contentType: "text/event-stream", headers })

/** Interrupts the request when its connection closes. Node.js does not tell a response that waits behind another. */
const endWith = (socket: Duplex): Effect.Effect<unknown, never, Scope> =>
  Effect.withFiberRuntime<unknown, never, Scope>((fiber) => {
    const end = () => Fibers.interrupt(fiber)
    return Effect.zipRight(
      Effect.acquireRelease(
        Effect.sync(() => socket.on("close", end)),
        () => Effect.sync(() => socket.off("close", end))
      ),
      Effect.suspend(() => socket.destroyed ? Effect.interrupt : Effect.void)
    )
  })

/** A client that never reads would keep its place after its access has ended. */
const dropLater = (socket: unknown): Effect.Effect<void> =>
  Effect.map(Durations.sleep(graceMillis), () => {
    if (socket instanceof Duplex) socket.destroy()
  })

const frames = new WeakMap<Update, Uint8Array>()

const frameOf = (update: Update): Uint8Array => {
  if (!frames.has(update)) frames.set(update, Buffer.from(textOf(update)))
  return frames.get(update)!
}

/** JSON has no line break. A position has data, because some readers ignore the id of an event without any. */
const textOf = (update: Update): string => {
  if (update._tag === "View") return `event: view\nid: ${update.number}\ndata: ${update.json}\n\n`
  const { after, events } = update
  return events.length === 0
    ? `event: position\nid: ${after}\ndata: ${after}\n\n`
    : events.map((json, i) => `id: ${after + i + 1}\ndata: ${json}\n\n`).join("")
}
