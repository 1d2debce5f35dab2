/**
 * Effect's `RpcClient` on one socket. `makeProtocolSocket` does not fit: in Effect 4 one slow stream stops all answers
 * of its socket. Here the reader of a stream acknowledges a chunk, so a frame never waits.
 */
import type { Socket } from "@effect/platform/Socket"
import * as RpcClient from "@effect/rpc/RpcClient"
import type * as RpcGroup from "@effect/rpc/RpcGroup"
import { type FromClient, type FromServer, RequestId } from "@effect/rpc/RpcMessage"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as RpcSockets from "../../../edition/RpcSockets.js"
import * as Durations from "../../../time/Durations.js"
import { group, type Payload, reply } from "../rpc/group.js"
import { inTime, type Session } from "./Dialer.js"
import { isLimit, lost, type Setback } from "./setbacks.js"

type Rpcs = RpcGroup.Rpcs<typeof group>

export type Update = Extract<typeof reply.Type, { readonly _tag: "View" | "Events" }>

/** What the sockets of one client share. */
export interface Sockets {
  readonly make: (url: string) => Effect.Effect<Socket>
  readonly scope: Scope.Scope
  readonly now: () => number
  readonly report: (status?: "Idle" | "Disconnected") => void
  /** Sockets that take no more requests, but keep their streams. */
  readonly retired: Set<Connection>
  /** The number of sockets in a row that have fallen silent. */
  silences: number
}

const tickMillis = 2_000
const pingMillis = 15_000
const idleMillis = 30_000
const heldUpMillis = 8_000
const maxRetired = 2

/** The slowest link on which a large frame arrives at the first attempt. */
const bytesPerMilli = 5

/** The gateway closes a socket for a frame that exceeds its limit for messages by a little more than this. */
const maxNameBytes = 65_536

const isReply = Schema.is(reply)

const bytesOf = (text: string): number => new TextEncoder().encode(text).length

export class Connection implements Session {
  user = ""
  #maxBytes = 0
  #state: "Opening" | "Open" | "Retired" | "Ended" = "Opening"
  #detail = "was closed"
  readonly #opened = Effect.unsafeMakeLatch()
  readonly #ended = Effect.unsafeMakeLatch()
  /** The tag of each request that has left, and has not ended. */
  readonly #requests = new Map<string, string>()
  /** The request of the last value of each chunk. */
  readonly #acknowledgements = new WeakMap<object, string>()
  #heardAt = 0
  /** Until when the large frame that the gateway has announced may take. */
  #arrivesBy = 0
  /** The calls that have left since that announcement. The frame is not their answer. */
  #heldUp: Array<string> = []
  #usedAt = 0
  #ticksSincePing: number | undefined
  readonly #unwritten: Array<string> = []
  readonly #hasUnwritten = Effect.unsafeMakeLatch()
  #rpc!: {
    readonly client: RpcClient.RpcClient<Rpcs, Setback>
    readonly write: (message: FromServer<Rpcs>) => Effect.Effect<void>
  }

  constructor(private readonly sockets: Sockets, private readonly url: string) {}

  open(token: string | undefined): Effect.Effect<Connection, Setback> {
    return Effect.gen(this, function*() {
      let count = 0
      // this scope holds no resource, and its end would interrupt the callers
      this.#rpc = yield* Scope.extend(
        RpcClient.makeNoSerialization(group, {
          supportsAck: false,
          disableTracing: true,
          generateRequestId: () => RequestId(String(count++)),
          onFromClient: ({ message }) => Effect.suspend(() => this.#onRequest(message))
        }),
        yield* Scope.make()
      )
      yield* Effect.forkIn(this.#run(yield* this.sockets.make(this.url)), this.sockets.scope)
      yield* this.#opened.await
      const welcome = yield* this.#rpc.client.Hello(token === undefined ? {} : { token })
      if (isLimit(welcome)) yield* Effect.forEach([...this.sockets.retired], (one) => one.#vacate)
      if (welcome._tag !== "Welcome") return yield* Effect.fail(welcome)
      if (this.#state !== "Opening") return yield* Effect.fail(lost(this.#fate))
      this.user = welcome.user
      this.#maxBytes = welcome.maxBytes
      this.#state = "Open"
      return this
    }).pipe(Effect.onError(() => this.#end("was not opened")))
  }

  isOpen(): boolean {
    return this.#state === "Open"
  }

  call(call: Payload<"Call">): Effect.Effect<string, Setback> {
    return Effect.flatMap(
      inTime(this.#rpc.client.Call(call), call, () => this.sockets.now() < this.#arrivesBy),
      (answer) => answer._tag === "Answer" ? Effect.succeed(answer.json) : Effect.fail(answer)
    )
  }

  follow(request: Payload<"Events"> | Payload<"Watch">): Stream.Stream<Update, Setback> {
    const [{ client }, options] = [this.#rpc, { streamBufferSize: Infinity }]
    const values = "tag" in request ? client.Watch(request, options) : client.Events(request, options)
    return Stream.mapEffect(values, (value): Effect.Effect<Update, Setback> => {
      if (value._tag !== "View" && value._tag !== "Events") return Effect.fail(value)
      const requestId = this.#acknowledgements.get(value)
      return Effect.as(requestId === undefined ? Effect.void : this.#send({ _tag: "Ack", requestId }), value)
    })
  }

  /** The trouble of one request restarts no other stream, unless too many sockets would stay. */
  readonly retire: Effect.Effect<void> = Effect.suspend(() => {
    if (this.#state !== "Open") return Effect.void
    this.#state = "Retired"
    const { report, retired } = this.sockets
    if (this.#streams > 0) retired.add(this)
    report("Disconnected")
    if (this.#streams === 0) return this.#vacate
    return retired.size > maxRetired
      ? [...retired].reduce((a, b) => b.#streams < a.#streams ? b : a).#vacate
      : Effect.void
  })

  get #streams(): number {
    return [...this.#requests.values()].filter((tag) => tag !== "Call").length
  }

  /** Ends the streams, which continue on another socket. */
  readonly #vacate: Effect.Effect<void> = Effect.suspend(() => {
    if (this.sockets.retired.delete(this)) this.sockets.report()
    return Effect.flatMap(
      Effect.forEach([...this.#requests], ([id, tag]) => tag === "Call" ? Effect.void : this.#abandon(id)),
      () => this.#requests.size === 0 ? this.#end("was closed") : Effect.void
    )
  }).pipe(Effect.uninterruptible)

  get #fate(): string {
    return `the socket to ${this.url} ${this.#detail}`
  }

  #run(socket: Socket): Effect.Effect<void> {
    return Effect.gen(this, function*() {
      this.#heardAt = this.#usedAt = this.sockets.now()
      const write = yield* RpcSockets.writerOf(socket)
      const flush = this.#hasUnwritten.whenOpen(Effect.suspend(() => {
        this.#hasUnwritten.unsafeClose()
        return Effect.forEach(this.#unwritten.splice(0), (frame) => write(frame), { discard: true })
      }))
      const read = RpcSockets.read(socket, () => this.#opened.unsafeOpen(), (frame) => this.#onFrame(frame))
      const why = () =>
        this.#state === "Opening" ? "did not open: the gateway is out of reach, or refuses this origin" : "was closed"
      const tick = Effect.flatMap(Durations.sleep(tickMillis), () => this.#tick())
      for (const task of [read, Effect.forever(flush), Effect.forever(tick)]) {
        yield* Effect.forkScoped(Effect.flatMap(Effect.exit(task), () => this.#end(why())))
      }
      yield* this.#ended.await
    }).pipe(Effect.ensuring(this.#end("was closed")), Effect.scoped)
  }

  /**
   * It counts ticks, because the timers of a hidden page are late. A large view can hold a pong up on a slow link, so
   * the next socket waits longer.
   */
  #tick(): Effect.Effect<void> {
    const [requests, sockets, state] = [this.#requests, this.sockets, this.#state]
    const now = sockets.now()
    if (state === "Opening") return Effect.void
    if (requests.size > 0) this.#usedAt = now
    else if (state === "Retired" || now - this.#usedAt >= idleMillis) return this.#end("was closed")
    // a socket shows no progress within a frame, so it may be dead
    if (this.#heldUp.length > 0 && now - this.#heardAt >= heldUpMillis) {
      const calls = this.#heldUp.splice(0)
      return Effect.zipRight(this.retire, Effect.forEach(calls, (id) => this.#abandon(id), { discard: true }))
    }
    // the gateway must hear of this client meanwhile
    if (now < this.#arrivesBy) return this.#send({ _tag: "Ping" })
    if (this.#ticksSincePing !== undefined) {
      if (++this.#ticksSincePing < 3 * 2 ** Math.min(sockets.silences, 4)) return Effect.void
      sockets.silences++
      return this.#end("has fallen silent")
    }
    if (now - this.#heardAt < ([...requests.values()].includes("Call") ? tickMillis : pingMillis)) return Effect.void
    this.#ticksSincePing = 0
    return this.#send({ _tag: "Ping" })
  }

  #onRequest(message: FromClient<Rpcs>): Effect.Effect<void, Setback> {
    if (message._tag === "Interrupt") {
      const requestId = String(message.requestId)
      return this.#requests.delete(requestId) ? this.#send({ _tag: "Interrupt", requestId }) : Effect.void
    }
    if (message._tag !== "Request") return Effect.void
    const [id, { payload, tag }] = [String(message.id), message]
    const obstacle = this.#obstacleTo(payload)
    if (obstacle !== undefined) return this.#finish(id, Exit.fail(obstacle))
    this.#requests.set(id, tag)
    this.#usedAt = this.sockets.now()
    if (tag === "Call" && this.#usedAt < this.#arrivesBy) this.#heldUp.push(id)
    return this.#send({ _tag: "Request", id, tag, payload, headers: [] })
  }

  #obstacleTo({ json = "", ...names }: Partial<Payload<"Call"> & Payload<"Hello">>): Setback | undefined {
    if (this.#state === "Ended" || this.#state === "Retired") return { _tag: "Unsent", detail: this.#fate }
    const excess = (what: string, text: string, most: number): Setback | undefined =>
      text.length * 3 > most && bytesOf(text) > most
        ? { _tag: "GatewayRefused", reason: "TooLarge", detail: `${what} has more than ${most} bytes` }
        : undefined
    return excess("the message", json, this.#maxBytes) ??
      excess("the id, the key or the token", JSON.stringify(names), maxNameBytes)
  }

  #onFrame(data: string | Uint8Array): Effect.Effect<void> {
    this.#heardAt = this.sockets.now()
    this.#ticksSincePing = undefined
    this.#heldUp = []
    try {
      const { _tag, bytes = 0, exit, requestId, values } = JSON.parse(
        typeof data === "string" ? data : new TextDecoder().decode(data)
      )
      this.#arrivesBy = this.#heardAt + bytes / bytesPerMilli
      if (_tag === "Pong" && bytes === 0) this.sockets.silences = 0
      if (!this.#requests.has(requestId)) return Effect.void
      // a stream has given its failure before its end
      if (_tag === "Exit") {
        return isReply(exit.value)
          ? this.#finish(requestId, Exit.succeed(exit.value))
          : this.#lose(requestId)
      }
      if (values.every((value: unknown) => isReply(value))) {
        this.#acknowledgements.set(values.at(-1), requestId)
        return this.#rpc.write({ _tag: "Chunk", clientId: 0, requestId: RequestId(requestId), values })
      }
    } catch {
      // it is no frame of a gateway
    }
    return this.#end("has sent a frame that this client cannot read")
  }

  /** One fiber writes all frames, because a write to a Socket that has just closed never returns. */
  #send(frame: object): Effect.Effect<void> {
    return Effect.sync(() => {
      if (this.#state !== "Ended") this.#unwritten.push(JSON.stringify(frame))
      this.#hasUnwritten.unsafeOpen()
    })
  }

  #finish(id: string, exit: Exit.Exit<unknown, Setback>): Effect.Effect<void> {
    this.#requests.delete(id)
    // RpcClient passes on the errors of its transport, which the type of this message omits
    return this.#rpc.write({ _tag: "Exit", clientId: 0, requestId: RequestId(id), exit: exit as Exit.Exit<never> })
  }

  #abandon(requestId: string): Effect.Effect<void> {
    if (!this.#requests.has(requestId)) return Effect.void
    return Effect.zipRight(this.#send({ _tag: "Interrupt", requestId }), this.#lose(requestId))
  }

  #lose(id: string): Effect.Effect<void> {
    return this.#finish(id, Exit.fail(lost(this.#fate)))
  }

  #end(detail: string): Effect.Effect<void> {
    return Effect.uninterruptible(Effect.suspend(() => {
      if (this.#state === "Ended") return Effect.void
      const wasOpen = this.isOpen()
      this.#state = "Ended"
      this.#detail = detail
      if (this.sockets.retired.delete(this)) this.sockets.report()
      if (wasOpen) this.sockets.report(this.#requests.size === 0 ? "Idle" : "Disconnected")
      this.#opened.unsafeOpen()
      this.#ended.unsafeOpen()
      return Effect.forEach([...this.#requests.keys()], (id) => this.#lose(id), { discard: true })
    }))
  }
}
