/** The WebSockets of a gateway. Each counts for its user, or as one of a limited number of strangers. */
import type { HttpServerRequest } from "@effect/platform/HttpServerRequest"
import type { Socket } from "@effect/platform/Socket"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { Duplex } from "node:stream"
import * as Fibers from "../../../edition/Fibers.js"
import * as RpcSockets from "../../../edition/RpcSockets.js"
import * as Durations from "../../../time/Durations.js"
import { overLimit, refusal } from "../server/failures.js"
import type { Gateway } from "../server/Server.js"
import type { Failure, Session } from "../server/types.js"
import * as frames from "./frames.js"
import { Link } from "./Link.js"
import { makeRequests, type Peer, refuse, type Requests, sweepMillis } from "./requests.js"

/** Serves a socket until it closes. `raw` is the connection beneath it. */
export type Serve = (socket: Socket, request: HttpServerRequest, raw?: Duplex) => Effect.Effect<void>

const strangerMillis = 10_000

/** A browser runs the timers of a hidden page once a minute. */
const silentMillis = 150_000

const maxFailedHellos = 8

class Connection implements Peer {
  readonly open: Peer["open"] = new Map()
  private session: Session | undefined
  private failedHellos = 0

  constructor(
    readonly link: Link,
    private readonly request: HttpServerRequest,
    private readonly server: Gateway,
    private readonly requests: Requests,
    /** Since when each connection has had no user, the oldest first. */
    private readonly strangers: Map<Connection, number>
  ) {
    this.becomeStranger()
  }

  onFrame(data: string | Uint8Array): Effect.Effect<void> {
    const { link, open, requests } = this
    if (!link.admits(data)) return Effect.void
    const frame = frames.frameOf(data)
    switch (frame?._tag) {
      case "Request": {
        if (open.has(frame.id)) return this.close(1008, "two open requests have the same id")
        if (frame.tag === "Hello" && ++this.failedHellos > maxFailedHellos) {
          return this.close(1008, "too many attempts to authenticate")
        }
        const failure = frames.faultOf(frame.tag, frame.payload) ??
          (frame.tag === "Hello" ? undefined : this.obstacle())
        return failure ? refuse(link, frame.id, frame.tag, failure) : requests.start(this, this.session, frame)
      }
      case "Ack":
      case "Interrupt": {
        const number = open.get(frame.requestId)
        if (number === undefined) return Effect.void
        if (frame._tag === "Interrupt") return requests.cancel(number)
        requests.acknowledge(number)
        return Effect.void
      }
      case "Ping":
        return link.write(frames.pong)
      case "Eof":
        return Effect.void
      case undefined:
        return this.close(1007, "a frame is one message of Effect's RPC, in JSON")
    }
  }

  hello(token: string | undefined): Effect.Effect<unknown, Failure> {
    const { limits: { maxMessageBytes: maxBytes }, quotas } = this.server
    const welcome = (session: Session) => {
      if (this.link.end !== undefined) return Effect.void
      const [user, expiresIn] = [session.user.id, session.expiresIn()]
      this.signOut()
      const failure = quotas.take("Sockets", user)
      if (failure !== undefined) {
        this.becomeStranger()
        return this.server.failures.refuse(user, failure)
      }
      this.session = session
      this.failedHellos = 0
      this.strangers.delete(this)
      return Effect.succeed({ _tag: "Welcome", user, maxBytes, ...expiresIn < Infinity && { expiresIn } })
    }
    const reject = (failure: Failure) => {
      this.becomeStranger()
      return Effect.fail(failure)
    }
    return Effect.matchEffect(this.server.authenticate(token, this.request), { onSuccess: welcome, onFailure: reject })
  }

  sweep(now: number): void {
    const withoutUser = this.session === undefined ? now - (this.strangers.get(this) ?? now) : -this.session.expiresIn()
    const grace = this.open.size > 0 ? this.server.limits.accessTimeout : 0
    if (withoutUser > strangerMillis + grace) this.link.close(1008, "the socket has no valid credentials")
    if (now - this.link.activeAt > silentMillis) this.link.close(1008, "the client is silent, or does not read")
  }

  release(): Effect.Effect<void> {
    this.link.close(1001, "the gateway has stopped")
    if (this.link.end!.code > 1001) this.server.counts.dropped++
    this.signOut()
    this.strangers.delete(this)
    return Effect.forEach([...this.open.values()], (one) => Effect.exit(this.requests.cancel(one)), { discard: true })
  }

  /** The quotas count a request only once its fiber runs. */
  private obstacle(): Failure | undefined {
    const { maxCalls, maxSubscriptions } = this.server.limits
    if (this.session === undefined) return refusal("Unauthenticated", "the socket has no user: send Hello first")
    return this.open.size > maxCalls + maxSubscriptions ? overLimit("too many requests are open", 100) : undefined
  }

  private signOut(): void {
    if (this.session !== undefined) this.server.quotas.release("Sockets", this.session.user.id)
    this.session = undefined
  }

  /** A stranger that has had a second gives way, so that idle sockets keep nobody out. */
  private becomeStranger(): void {
    const { server: { limits, now }, strangers } = this
    this.signOut()
    if (strangers.has(this) || this.link.end !== undefined) return
    strangers.set(this, now())
    if (strangers.size <= limits.maxUnauthenticated) return
    const [oldest, since] = strangers.entries().next().value!
    const leaver = now() - since >= 1_000 ? oldest : this
    strangers.delete(leaver)
    leaver.link.close(1013, "too many sockets have no user (maxUnauthenticated)")
  }

  private close(code: number, reason: string): Effect.Effect<void> {
    this.link.close(code, reason)
    return Effect.void
  }
}

export const makeSockets = (server: Gateway): Effect.Effect<Serve, never, Scope> =>
  Effect.gen(function*() {
    const requests = yield* makeRequests(server)
    const [connections, strangers] = [new Set<Connection>(), new Map<Connection, number>()]
    const stop = ({ link }: Connection) => link.close(1001, "the gateway has stopped")
    let isStopped = false
    const sweep = Effect.flatMap(Durations.sleep(sweepMillis), () => {
      const now = server.now()
      for (const connection of connections) connection.sweep(now)
      return requests.sweep()
    })
    yield* Effect.forkScoped(Effect.interruptible(Effect.forever(sweep)))
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        isStopped = true
        connections.forEach(stop)
      })
    )
    return (socket, request, raw) =>
      Effect.gen(function*() {
        const write = yield* RpcSockets.writerOf(socket)
        const link = new Link(write, raw, frames.maxFrameBytes(server.limits.maxMessageBytes), server.now)
        const connection = new Connection(link, request, server, requests, strangers)
        connections.add(connection)
        if (isStopped) stop(connection)
        let isOver = false
        // nothing waits for the reader: Effect 3 cannot interrupt a handshake whose peer has left
        const reader = yield* RpcSockets.read(socket, () => link.onOpen(), (data) => connection.onFrame(data)).pipe(
          Effect.interruptible,
          Effect.exit,
          Effect.map(() => {
            isOver = true
            link.close(1000, "")
          }),
          Effect.forkDaemon
        )
        yield* Effect.exit(Effect.interruptible(link.ended.await))
        connections.delete(connection)
        yield* connection.release()
        if (isOver) return
        // this fiber may be interrupted, so another one writes the reason
        const farewell = Effect.exit(Effect.interruptible(Effect.timeout(write(link.end!), 1_000)))
        yield* Effect.flatMap(Effect.forkDaemon(farewell), Fibers.exitOf)
        Fibers.interrupt(reader)
      }).pipe(Effect.scoped, Effect.ensuring(Effect.sync(() => raw?.destroy())), Effect.uninterruptible)
  })
