/** One WebSocket of a gateway. It counts for its user, or as one of a limited number of strangers. */
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { References } from "../../../../actor/internal/fiber.js"
import { type Frame, Link, type Outlet } from "../links/Link.js"
import type { Peer } from "../links/Pump.js"
import { refusal } from "../server/failures.js"
import { excessOf } from "../server/Place.js"
import type { Gateway } from "../server/Server.js"
import type { Failure, Session } from "../server/types.js"
import * as frames from "./frames.js"
import { marks, mismatchOf, type Payload, protocolVersion, windowLength } from "./group.js"
import { Requests } from "./Requests.js"

/** A WebSocket. */
export interface Transport extends Pick<Outlet, "close"> {
  /** Returns false if the link must now wait for `onDrain`. */
  send(message: string): boolean
  /** Sends the ping of the WebSocket protocol, which every client answers. */
  ping?(): void
}

const strangerMillis = 10_000

/** A browser runs the timers of a hidden page once a minute. */
const silentMillis = 150_000

/** The time in which a client must answer a ping. */
const probeMillis = 6_000

/** A socket with presence is pinged after this silence, so that a client that has vanished leaves its rooms. */
const presentMillis = 15_000

/** While a frame arrives, its client hears of the progress at this interval. */
const receiptMillis = 1_000

const maxFailedHellos = 8

export class Connection implements Peer, Outlet {
  readonly link: Link
  readonly window = windowLength
  private readonly requests: Requests
  private session: Session | undefined = undefined
  private failedHellos = 0
  private heardAt: number
  private probedAt: number | undefined = undefined
  private receiptAt = 0
  /** The bytes of the frame that is arriving. */
  private arriving = 0
  /** True between the first and the last piece of a large frame that is leaving. */
  private isWithinFrame = false

  constructor(
    private readonly transport: Transport,
    private readonly request: HttpServerRequest,
    readonly references: References,
    private readonly server: Gateway,
    /** Since when each connection has had no user, the oldest first. */
    private readonly strangers: Map<Connection, number>
  ) {
    this.link = new Link(this, server.holdings)
    this.requests = new Requests(server, this)
    this.heardAt = server.now()
    server.connections.add(this)
    this.becomeStranger()
  }

  send(frame: Frame): void {
    this.link.send(frame)
  }

  write(piece: string, isLast: boolean): boolean {
    const mark = !isLast ? marks.more : this.isWithinFrame ? marks.last : ""
    this.isWithinFrame = !isLast
    return this.transport.send(mark + piece)
  }

  close(code: number, reason: string): void {
    if (code > 1001) this.server.counts.dropped++
    this.server.connections.delete(this)
    this.strangers.delete(this)
    this.signOut()
    this.requests.close()
    this.transport.close(code, reason)
  }

  stop(): void {
    this.link.close(1001, "the gateway has stopped")
  }

  /**
   * Bytes have arrived, and `incomplete` are held for an unfinished frame. A browser cannot see how far its upload has
   * come, and its pings wait behind that, so without receipts it would take a slow link for a dead one.
   */
  onBytes(incomplete: number): void {
    const [now, before] = [this.hear(), this.arriving]
    this.arriving = incomplete
    this.link.hold(incomplete - before)
    if (before === 0 || incomplete === 0 || now - this.receiptAt < receiptMillis) return
    this.receiptAt = now
    this.send(frames.receipt)
  }

  onFrame(data: string | Uint8Array): void {
    const { link, requests, server: { limits } } = this
    const maxBytes = frames.maxFrameBytes(limits.maxMessageBytes)
    if (data.length > maxBytes) link.close(1009, `a frame has at most ${maxBytes} bytes`)
    if (link.isClosed) return
    this.hear()
    const frame = frames.frameOf(data)
    switch (frame?._tag) {
      case "Request":
        return this.onRequest(frame)
      case "Ack":
        return requests.open.get(frame.requestId)?.pump?.acknowledge(frame.length)
      case "Interrupt":
        return requests.cancel(frame.requestId)
      case "Set":
        if (requests.open.get(frame.requestId)?.seat?.offer(frame.version, frame.json) !== false) return
        return link.close(1008, "the client sends too many updates of presence")
      case "Ping":
        return this.send(frames.pong)
      case "Eof":
        return
      case undefined:
        return link.close(1007, "a frame is one message of Effect's RPC, in JSON")
    }
  }

  sweep(now: number): void {
    const { link, requests, server: { limits, quotas }, session } = this
    const withoutUser = session === undefined ? now - (this.strangers.get(this) ?? now) : -session.expiresIn()
    const grace = requests.open.size > 0 ? limits.accessTimeout : 0
    if (withoutUser > strangerMillis + grace) return link.close(1008, "the socket has no valid credentials")
    if (now - this.heardAt > silentMillis || now - (this.probedAt ?? now) >= probeMillis) {
      return link.close(1008, "the client is silent")
    }
    if (now - this.heardAt > probeMillis) requests.forgetSettled()
    if (this.probedAt !== undefined) return
    // after a change of network the old socket of a user looks open, and holds the places that the new one needs
    const isSuspect = session !== undefined && quotas.short.has(session.user.id)
    if (isSuspect || (now - this.heardAt >= presentMillis && requests.seats > 0)) this.probe(now)
  }

  private probe(now: number): void {
    this.probedAt = now
    if (this.transport.ping === undefined) this.send(frames.ping)
    else this.transport.ping()
  }

  private hear(): number {
    this.probedAt = undefined
    return this.heardAt = this.server.now()
  }

  private onRequest(frame: frames.Request): void {
    const { link, requests, session } = this
    const { id, payload, tag, version } = frame
    if (requests.open.has(id)) return link.close(1008, "two open requests have the same id")
    if (tag === "Hello" && ++this.failedHellos > maxFailedHellos) {
      return link.close(1008, "too many attempts to authenticate")
    }
    const mismatch = tag === "Hello" ? mismatchOf(version, protocolVersion) : undefined
    const fault = mismatch ?? frames.faultOf(tag, payload)
    if (fault !== undefined) return requests.refuse(id, tag, fault)
    if (tag === "Hello") return requests.answer(id, this.hello(payload as Payload<"Hello">)) // its shape has been checked
    if (session !== undefined) return requests.start(session, frame)
    requests.refuse(id, tag, refusal("Unauthenticated", "the socket has no user: send Hello first"))
  }

  private hello({ token }: Payload<"Hello">): Effect.Effect<unknown, Failure> {
    const { server: { limits: { maxMessageBytes: maxBytes }, quotas } } = this
    const welcome = (session: Session) => {
      if (this.link.isClosed) return Effect.void
      const [user, expiresIn] = [session.user.id, session.expiresIn()]
      this.signOut()
      const failure = quotas.take("Sockets", user)
      if (failure !== undefined) {
        this.becomeStranger()
        return this.server.failures.refuse(user, failure)
      }
      this.session = session
      this.link.user = user
      this.failedHellos = 0
      this.strangers.delete(this)
      this.link.hold(excessOf(token))
      const expiry = expiresIn < Infinity && { expiresIn }
      return Effect.succeed({ _tag: "Welcome", user, maxBytes, version: protocolVersion, ...expiry })
    }
    const reject = (failure: Failure) => {
      this.becomeStranger()
      return Effect.fail(failure)
    }
    const verdict = Effect.acquireUseRelease(
      Effect.sync(() => this.link.hold(excessOf(token))),
      () => this.server.authenticate(token, this.request),
      () => Effect.sync(() => this.link.hold(-excessOf(token)))
    )
    return Effect.matchEffect(verdict, { onSuccess: welcome, onFailure: reject })
  }

  private signOut(): void {
    if (this.session === undefined) return
    this.server.quotas.release("Sockets", this.session.user.id)
    this.link.hold(-excessOf(this.session.credentials.token))
    this.session = undefined
  }

  /** A stranger that has had a second gives way, so that idle sockets keep nobody out. */
  private becomeStranger(): void {
    const { server: { limits, now }, strangers } = this
    this.signOut()
    if (strangers.has(this) || this.link.isClosed) return
    strangers.set(this, now())
    if (strangers.size <= limits.maxUnauthenticated) return
    const [oldest, since] = strangers.entries().next().value!
    const leaver = now() - since >= 1_000 ? oldest : this
    leaver.link.close(1013, "too many sockets have no user (maxUnauthenticated)")
  }
}
