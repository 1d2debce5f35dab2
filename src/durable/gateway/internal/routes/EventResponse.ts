/** A response with server-sent events, as the connection of a link. The HTTP server pulls its text when it has room. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Response from "effect/http/HttpServerResponse"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import { IncomingMessage } from "node:http"
import type { Duplex } from "node:stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import { interrupt } from "../../../../fibers/resumption.js"
import * as Durations from "../../../../time/Durations.js"
import { Link, type Outlet, pieceLength } from "../links/Link.js"
import type { Gateway } from "../server/Server.js"
import type { Session } from "../server/types.js"
import { connectionOf } from "./Reply.js"
import { serverStop } from "./serverStop.js"
import { gatewayHeader } from "./wire.js"

/** Proxies close a silent connection, and only a write finds a dead one. */
const keepAliveMillis = 15_000

/** After its end, a stream waits this long for a reader that makes no progress, or whose server stops. */
const graceMillis = 15_000

const comment = ":\n\n"

/** They also keep proxies from compressing or collecting the events. */
export const streamHeaders = {
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
  "x-content-type-options": "nosniff",
  [gatewayHeader]: "true"
}

export class EventResponse implements Outlet {
  readonly link: Link
  /** The head of the response leaves with the first bytes. */
  private text = comment
  private readonly hasNews = new Microtask.Latch(true)
  private readonly ended = new Microtask.Latch()
  private readonly socket: Duplex | undefined
  private readonly openedAt: number
  private pulls = 0

  constructor(private readonly server: Gateway, { user }: Session, private readonly request: HttpServerRequest) {
    this.socket = connectionOf(request)
    this.link = new Link(this, server.holdings)
    this.link.user = user.id
    this.openedAt = server.now()
  }

  write(piece: string): boolean {
    this.text += piece
    this.hasNews.openUnsafe()
    return this.text.length < pieceLength
  }

  close(code: number): void {
    this.server.connections.delete(this)
    this.hasNews.openUnsafe()
    this.ended.openUnsafe()
    if (code === 1000) return
    this.text = ""
    this.socket?.destroy()
  }

  /** Ends the response after what has been sent so far. */
  finish(): void {
    this.ended.openUnsafe()
    this.link.finish()
  }

  /**
   * A reader of server-sent events cannot be asked whether it is still there. But one that is there connects again, so
   * ending the older streams of a user who is short of places frees just the places of those that are gone.
   */
  sweep(): void {
    const reconnects = this.request.headers["accept"] === "text/event-stream"
    if (reconnects && this.openedAt < this.server.quotas.suspectedBefore(this.link.user!)) this.finish()
  }

  /** Returns the response, which ends with the Scope of its request. */
  open(): Effect.Effect<Response.HttpServerResponse, never, Scope> {
    const { hasNews, link, request: { source }, socket } = this
    const keepAlive = Effect.map(Durations.sleep(keepAliveMillis), () => link.isBehind || link.send([comment]))
    const tend = Microtask.forever(keepAlive).pipe(
      Effect.raceFirst(this.ended.await),
      Effect.flatMap(() => this.standstill()),
      Effect.raceFirst(
        Effect.andThen(Effect.map(serverStop(socket), () => link.finish()), Durations.sleep(graceMillis))
      ),
      Effect.map(() => {
        link.refuseUnread()
        socket?.destroy()
      })
    )
    const pull = hasNews.whenOpen(Effect.suspend(() => {
      const { text } = this
      if (text === "") return Cause.done()
      this.text = ""
      this.pulls++
      if (!link.isClosed) hasNews.closeUnsafe()
      link.onDrain()
      return Effect.succeed(Buffer.from(text))
    }))
    const register = Effect.sync(() => this.server.connections.add(this))
    return Effect.acquireRelease(register, () => Effect.sync(() => link.close(1000, ""))).pipe(
      Effect.andThen(socket === undefined ? Effect.void : endWith(socket)),
      Effect.andThen(Microtask.forkScoped(tend)),
      Effect.as(Response.stream(Stream.fromEffectRepeat(pull), {
        contentType: "text/event-stream",
        // a server that stops would not answer the next request on this connection
        headers: source instanceof IncomingMessage ? { ...streamHeaders, connection: "close" } : streamHeaders
      }))
    )
  }

  private standstill(): Effect.Effect<void> {
    const { pulls } = this
    return Effect.flatMap(Durations.sleep(graceMillis), () => this.pulls === pulls ? Effect.void : this.standstill())
  }
}

/** Interrupts the request when its connection closes. Node.js does not tell a response that waits behind another. */
const endWith = (socket: Duplex): Effect.Effect<unknown, never, Scope> =>
  Effect.withFiber<unknown, never, Scope>((fiber) => {
    const end = () => interrupt(fiber)
    return Effect.andThen(
      Effect.acquireRelease(
        Effect.sync(() => socket.on("close", end)),
        () => Effect.sync(() => socket.off("close", end))
      ),
      Effect.suspend(() => socket.destroyed ? Effect.interrupt : Effect.void)
    )
  })
