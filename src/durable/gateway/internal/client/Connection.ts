/** A session on a WebSocket. `rpc/group.ts` describes its frames. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { Socket } from "effect/socket/Socket"
import type * as Stream from "effect/Stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { marks, mismatchOf, type Payload, protocolVersion, type Reply, windowLength } from "../rpc/group.js"
import { readFrames } from "../rpc/readFrames.js"
import { type Attending, inTime, type Place, type Session, tickMillis } from "./Dialer.js"
import { Inbox, isReply, type PresenceUpdate, type Subscription, type Update } from "./Inbox.js"
import { isLimit, lost, type Setback } from "./setbacks.js"
import { bytesOf } from "./values.js"

/** What the sockets of one client share. */
export interface Sockets {
  readonly make: (url: string) => Effect.Effect<Socket>
  readonly scope: Scope
  readonly now: () => number
  readonly report: (status?: "Idle" | "Disconnected") => void
  /** Sockets that take no more requests, but keep their streams. */
  readonly retired: Set<Connection>
  /** The number of sockets in a row that have fallen silent. */
  silences: number
  /** The number of sockets in a row that have opened, and then have ended before they had served all requests. */
  letdowns: number
}

/** A stream, or the function that takes the result of a call. */
type Open = Inbox<Update | PresenceUpdate> | ((result: Reply | Setback) => void)

const pingMillis = 15_000
export const idleMillis = 30_000
const heldUpMillis = 8_000
const maxRetired = 2

/** A link that carries more than this in a tick may have a backlog. */
const busyLength = 1_024

/** The gateway closes a socket for a frame that exceeds its limit for messages by a little more than this. */
const maxNameBytes = 65_536

export class Connection implements Session {
  user = ""
  #maxBytes = 0
  #state: "Opening" | "Open" | "Retired" | "Ended" = "Opening"
  #detail = "was closed"
  readonly #opened = new Microtask.Latch()
  readonly #ended = new Microtask.Latch()
  /** The requests that have left, and have not ended. */
  readonly #requests = new Map<string, Open>()
  /** The calls and watches to which the gateway has not said anything yet. */
  readonly #unserved = new Set<string>()
  #count = 0
  #frames = 0
  #heardAt = 0
  #sentAt = 0
  #usedAt = 0
  #lengthInTick = 0
  /** When a large frame has last advanced, in either direction. */
  #progressAt = -Infinity
  /** The large frame that is arriving. The calls that have left since it began are held up: it is not their answer. */
  #large: { text: string; readonly since: number; readonly heldUp: Array<string> } | undefined
  #ticksSincePing: number | undefined
  readonly #unwritten: Array<string> = []
  readonly #hasUnwritten = new Microtask.Latch()

  constructor(private readonly sockets: Sockets, private readonly url: string) {}

  open(token: string | undefined): Effect.Effect<Connection, Setback> {
    return Effect.gen({ self: this }, function*() {
      yield* Microtask.forkIn(this.#run(yield* this.sockets.make(this.url)), this.sockets.scope)
      yield* this.#opened.await
      const welcome = yield* this.#ask("Hello", { token }, { version: protocolVersion })
      if (isLimit(welcome)) this.sockets.retired.forEach((one) => one.vacate())
      if (welcome._tag !== "Welcome") return yield* Effect.fail(welcome as Setback) // a gateway has no other answer
      const mismatch = mismatchOf(protocolVersion, welcome.version)
      if (mismatch !== undefined) return yield* Effect.fail(mismatch)
      if (this.#state !== "Opening") return yield* Effect.fail(lost(this.#fate))
      this.user = welcome.user
      this.#maxBytes = welcome.maxBytes
      this.#state = "Open"
      return this
    }).pipe(Effect.onError(() => Effect.sync(() => this.#end("was not opened"))))
  }

  isOpen(): boolean {
    return this.#state === "Open"
  }

  call(call: Payload<"Call">, { follows, onSent }: Place): Effect.Effect<string, Setback> {
    const { now } = this.sockets
    const answer = this.#ask("Call", call, { follows }, onSent)
    return Effect.flatMap(
      inTime(answer, call, () => now() < this.#progressAt + (call.timeout ?? 0)),
      (reply) => reply._tag === "Answer" ? Effect.succeed(reply.json) : Effect.fail(reply as Setback)
    )
  }

  follow(request: Subscription): Stream.Stream<Update, Setback> {
    return this.#subscribe(String(this.#count++), "tag" in request ? "Watch" : "Events", request)
  }

  attend(request: Payload<"Presence">): Attending {
    const requestId = String(this.#count++)
    return {
      updates: this.#subscribe(requestId, "Presence", request),
      send: (version, json) => this.#send({ _tag: "Set", requestId, version, json })
    }
  }

  #subscribe<U extends Update | PresenceUpdate>(
    requestId: string,
    tag: string,
    request: Subscription
  ): Stream.Stream<U, Setback> {
    const inbox = new Inbox<U>(request)
    let length = 0
    const acknowledge = (taken: number) => {
      length += taken
      if (length < windowLength / 4) return
      this.#send({ _tag: "Ack", requestId, length })
      length = 0
    }
    const start = () => this.#request(requestId, inbox, tag, request)
    return inbox.stream(start, acknowledge, () => this.#abandon(requestId))
  }

  /** The trouble of one request restarts no other stream, unless too many sockets would stay. */
  retire(): void {
    if (this.#state !== "Open") return
    this.#state = "Retired"
    const { report, retired } = this.sockets
    if (this.#streams > 0) retired.add(this)
    report("Disconnected")
    if (this.#streams === 0) this.vacate()
    else if (retired.size > maxRetired) [...retired].reduce((a, b) => b.#streams < a.#streams ? b : a).vacate()
  }

  get #streams(): number {
    return [...this.#requests.values()].filter((one) => one instanceof Inbox).length
  }

  /** Ends the streams, which continue on another socket. */
  vacate(): void {
    if (this.sockets.retired.delete(this)) this.sockets.report()
    for (const [id, one] of this.#requests) if (one instanceof Inbox) this.#abandon(id)
    if (this.#requests.size === 0) this.#end()
  }

  get #fate(): string {
    return `the socket to ${this.url} ${this.#detail}`
  }

  #run(socket: Socket): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      this.#heardAt = this.#usedAt = this.sockets.now()
      const { write } = yield* socket.writer
      const flush = this.#hasUnwritten.whenOpen(Effect.suspend(() => {
        this.#hasUnwritten.closeUnsafe()
        return Effect.forEach(this.#unwritten.splice(0), (frame) => write(frame), { discard: true })
      }))
      const read = readFrames(socket, () => this.#opened.openUnsafe(), (data) => this.#onMessage(data))
      const why = () =>
        this.#state === "Opening" ? "did not open: the gateway is out of reach, or refuses this origin" : undefined
      const tick = Effect.map(Durations.sleep(tickMillis), () => this.#tick())
      for (const task of [read, Microtask.forever(flush), Microtask.forever(tick)]) {
        yield* Microtask.forkScoped(Effect.map(Effect.exit(task), () => this.#end(why())))
      }
      yield* this.#ended.await
    }).pipe(Effect.ensuring(Effect.sync(() => this.#end())), Effect.scoped)
  }

  /**
   * It counts ticks, because the timers of a hidden page are late. On a very slow link even one piece of a frame can look
   * like silence, so the next socket waits longer.
   */
  #tick(): void {
    const [requests, sockets, state, large] = [this.#requests, this.sockets, this.#state, this.#large]
    const [now, isBusy] = [sockets.now(), this.#lengthInTick > busyLength]
    this.#lengthInTick = 0
    if (state === "Opening") return
    if (requests.size > 0) this.#usedAt = now
    else if (state === "Retired" || now - this.#usedAt >= idleMillis) return this.#end()
    if (large?.heldUp.length && now - large.since >= heldUpMillis) {
      this.retire()
      return large.heldUp.splice(0).forEach((id) => this.#abandon(id))
    }
    // a ping of the gateway may wait behind what is arriving, so the gateway must hear of this client unasked
    if (isBusy) return this.#send({ _tag: "Ping" })
    if (this.#ticksSincePing !== undefined) {
      if (++this.#ticksSincePing < 3 * 2 ** Math.min(sockets.silences, 4)) return
      sockets.silences++
      return this.#end("has fallen silent")
    }
    const patience = requests.size > this.#streams ? tickMillis : pingMillis
    if (now - this.#heardAt < patience && now - this.#sentAt < idleMillis) return
    this.#ticksSincePing = 0
    this.#send({ _tag: "Ping" })
  }

  #ask(tag: string, payload: object, more?: object, onSent?: (id: string) => void): Effect.Effect<Reply | Setback> {
    return Microtask.callback<Reply | Setback>((resume) => {
      const id = String(this.#count++)
      this.#request(id, (result) => resume(Effect.succeed(result)), tag, payload, more)
      if (this.#requests.has(id)) {
        this.#large?.heldUp.push(id)
        onSent?.(id)
      }
      return Effect.sync(() => this.#cancel(id))
    })
  }

  #request(id: string, open: Open, tag: string, payload: object, more?: object): void {
    const obstacle = this.#obstacleTo(payload)
    this.#requests.set(id, open)
    if (obstacle !== undefined) return this.#finish(id, obstacle)
    this.#usedAt = this.sockets.now()
    if ("tag" in payload) this.#unserved.add(id)
    this.#send({ _tag: "Request", id, tag, payload, headers: [], ...more })
  }

  #obstacleTo({ json = "", ...names }: { readonly json?: string }): Setback | undefined {
    if (this.#state === "Ended" || this.#state === "Retired") return { _tag: "Unsent", detail: this.#fate }
    const excess = (what: string, text: string, most: number): Setback | undefined =>
      text.length * 3 > most && bytesOf(text) > most
        ? { _tag: "GatewayRefused", reason: "TooLarge", detail: `${what} has more than ${most} bytes` }
        : undefined
    return excess("the message", json, this.#maxBytes) ??
      excess("the id, the key or the token", JSON.stringify(names), maxNameBytes)
  }

  #onMessage(data: string | Uint8Array): void {
    const now = this.#heardAt = this.sockets.now()
    let text = typeof data === "string" ? data : new TextDecoder().decode(data)
    const [mark] = text
    this.#ticksSincePing = undefined
    this.#lengthInTick += text.length
    if (mark === marks.more || mark === marks.last) {
      this.#progressAt = now
      text = (this.#large ??= { text: "", since: now, heldUp: [] }).text += text.slice(1)
      if (mark === marks.more) return
    }
    try {
      this.#onFrame(text, now)
    } catch {
      this.#end("has sent a frame that this client cannot read")
    }
  }

  #onFrame(text: string, now: number): void {
    const { _tag, exit, isReceiving, requestId, values } = JSON.parse(text)
    const open = this.#requests.get(requestId)
    this.#large = undefined
    this.#frames++
    this.#unserved.delete(requestId)
    // a request that its caller has given up counts only if nothing has arrived since
    if (this.#unserved.size > this.#requests.size) {
      this.#unserved.forEach((id) => this.#requests.has(id) || this.#unserved.delete(id))
    }
    if (isReceiving) this.#progressAt = now
    if (_tag === "Pong") this.sockets.silences = 0
    if (_tag === "Ping") this.#send({ _tag })
    // a stream has given its failure before its end
    if (_tag === "Exit") this.#finish(requestId, isReply(exit.value) ? exit.value : undefined)
    else if (open instanceof Inbox) open.push(values, text.length)
  }

  /** One fiber writes all frames, because a write to a Socket that has just closed never returns. */
  #send(frame: object): void {
    if (this.#state !== "Ended") this.#unwritten.push(JSON.stringify(frame))
    this.#sentAt = this.sockets.now()
    this.#hasUnwritten.openUnsafe()
  }

  #finish(id: string, result: Reply | Setback = lost(this.#fate)): void {
    const open = this.#requests.get(id)
    this.#requests.delete(id)
    if (open instanceof Inbox) open.fail(result as Setback) // only a call ends with a value
    else open?.(result)
  }

  #cancel(requestId: string): void {
    if (this.#requests.delete(requestId)) this.#send({ _tag: "Interrupt", requestId })
  }

  #abandon(requestId: string): void {
    if (this.#requests.has(requestId)) this.#send({ _tag: "Interrupt", requestId })
    this.#finish(requestId)
  }

  #end(detail = "was closed"): void {
    if (this.#state === "Ended") return
    const wasOpen = this.isOpen()
    // a reader of events may get no frame for long, so a socket that has only those is judged by its pings
    const hasFailed = this.#unserved.size > 0 || this.#requests.size > 0 && this.#frames < 2
    if (this.#state !== "Opening") this.sockets.letdowns = hasFailed ? this.sockets.letdowns + 1 : 0
    this.#state = "Ended"
    this.#detail = detail
    if (this.sockets.retired.delete(this)) this.sockets.report()
    if (wasOpen) this.sockets.report(this.#requests.size === 0 ? "Idle" : "Disconnected")
    this.#opened.openUnsafe()
    this.#ended.openUnsafe()
    for (const id of this.#requests.keys()) this.#finish(id)
  }
}
