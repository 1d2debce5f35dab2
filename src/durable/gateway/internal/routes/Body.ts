/**
 * The body of one request. It is read once, when `authenticate` or the route first needs it, so the same limits hold for
 * both: a size, a minimal speed, and the room of the whole gateway.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer, isUtf8 } from "node:buffer"
import { Readable } from "node:stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { type Holder, requestBytes, tooMuch } from "../links/Holdings.js"
import { overLimit, refusal } from "../server/failures.js"
import type { Gateway } from "../server/Server.js"
import type { Failure, Upload } from "../server/types.js"
import { NodeRequest } from "./NodeRequest.js"
import { parsedBody } from "./parsedBody.js"

/** A body begins with this much time, earns more with each byte, and can never save up more than this. */
const patienceMillis = 30_000
const minBytesPerSecond = 100

/** To stop reading a stream can close its connection, so a refusal gets this head start. */
const lingerMillis = 1_000

const nothing: Buffer = Buffer.alloc(0)

const stalled = refusal(
  "Invalid",
  `the body has paused for ${patienceMillis / 1_000} seconds, or is slower than ${minBytesPerSecond} bytes a second`
)
const cut = refusal("Invalid", "the body has not arrived completely")
const taken = refusal("Invalid", "the server has read the body before the gateway, and not with request.text")
const unparsed = refusal(
  "Invalid",
  "the server has read the body, and left no JSON in request.body; send application/json, or mount the gateway first"
)
const spent = refusal("Invalid", "the gateway keeps a body only if authenticate has read it")

export class Body implements Holder, Upload {
  user: string | undefined = undefined
  failure: Failure | undefined = undefined
  private state: "unread" | "arriving" | "whole" | "gone" = "unread"
  private buffer = nothing
  private size = 0
  private heldBytes = 0
  /** A rule that has read the body will read it again at each later check of a stream. */
  private isKept = false
  private ended: Microtask.Latch | undefined = undefined
  private begunAt = 0
  private endedAt = 0
  private deadline = 0
  /** NaN if the request does not announce it. */
  private readonly length: number

  constructor(
    private readonly server: Gateway,
    private readonly request: HttpServerRequest,
    private readonly context: Context.Context<Scope.Scope>,
    private readonly maxBytes: number
  ) {
    this.length = Number(request.headers["content-length"])
    if (this.length > maxBytes) this.refuseSize()
  }

  /** Reads the body for the route. An empty body is an empty object. */
  text(): Effect.Effect<string, Failure> {
    const { length, request: { source } } = this
    // Node.js announces a request before it parses the rest of the packet
    const isEarly = source instanceof Readable && source.readableLength < length
    return Effect.flatMap(isEarly ? Microtask.yieldNow : Effect.void, () => {
      if (
        this.state !== "unread" || !(source instanceof Readable) || length === 0 || source.readableLength !== length
      ) {
        return Effect.flatMap(this.read(), (bytes) => this.handOver(bytes))
      }
      const bytes: Buffer = source.read()
      source.resume()
      return this.handOver(bytes)
    })
  }

  /** Reads the body for a rule. */
  bytes(): Effect.Effect<Buffer, Failure> {
    return Effect.suspend(() => {
      this.isKept = true
      return this.read()
    })
  }

  millis(): number {
    return (this.state === "arriving" ? this.server.now() : this.endedAt) - this.begunAt
  }

  sweep(now: number): void {
    if (now >= this.deadline) this.drop(stalled)
  }

  evict(): void {
    this.server.counts.limited++
    this.drop(overLimit(tooMuch, 1_000, true))
  }

  private handOver(bytes: Buffer): Effect.Effect<string, Failure> {
    if (!this.isKept && bytes.length > 0) this.drop()
    return isUtf8(bytes)
      ? Effect.succeed(bytes.toString() || "{}")
      : Effect.fail(refusal("Invalid", "the body is not UTF-8"))
  }

  private read(): Effect.Effect<Buffer, Failure> {
    if (this.state === "whole") return Effect.succeed(this.buffer.subarray(0, this.size))
    if (this.state === "gone") return Effect.fail(this.failure ?? spent)
    const step = this.ended?.await ?? Effect.uninterruptible(Effect.suspend(() => this.begin()))
    return Effect.flatMap(step, () => this.read())
  }

  private begin(): Effect.Effect<void> {
    if (this.state !== "unread") return Effect.void
    const { context, server } = this
    this.state = "arriving"
    this.ended = new Microtask.Latch()
    this.begunAt = server.now()
    this.deadline = this.begunAt + patienceMillis
    server.connections.add(this)
    if (this.user === undefined) server.access.uploads.add(this)
    const reading = this.startReading()
    this.recount()
    return Effect.andThen(
      Scope.addFinalizer(Context.get(context, Scope.Scope), Effect.sync(() => this.drop())),
      reading
    )
  }

  private startReading(): Effect.Effect<void> {
    const { length, request, request: { headers, source } } = this
    const isWeb = source instanceof Request
    const isNode = source instanceof Readable
    if (length === 0 || (isWeb ? source.body === null : isNode && source.readableEnded && !source.readableDidRead)) {
      this.complete()
    } else if (request instanceof NodeRequest && isNode && source.readableDidRead) {
      const bytes = parsedBody(source, headers["content-type"])
      if (bytes === undefined) this.abort(unparsed)
      else if (this.add(bytes)) this.complete()
    } else if (isWeb ? source.bodyUsed : isNode && source.readableDidRead) {
      // a middleware reads it to check the signature of a webhook
      return this.consume(Stream.fromEffect(Effect.map(request.text, (text) => Buffer.from(text))), taken, 1)
    } else if (!isNode || ("expect" in headers && !(request instanceof NodeRequest))) {
      // Effect answers the header Expect only when its own stream is read
      return this.consume(request.stream, cut, 0)
    } else {
      source.on("data", (piece: Buffer) => this.add(piece)).on("end", () => this.complete())
        .on("close", () => this.abort(cut)).resume()
    }
    return Effect.void
  }

  private consume(stream: Stream.Stream<Uint8Array, unknown>, failure: Failure, minSize: number): Effect.Effect<void> {
    return Stream.runForEach(stream, (piece) => this.add(piece) ? Effect.void : Effect.never).pipe(
      Effect.exit,
      Effect.map((exit) => exit._tag === "Success" && this.size >= minSize ? this.complete() : this.abort(failure)),
      Effect.raceFirst(this.ended!.whenOpen(Durations.sleep(lingerMillis))),
      Effect.interruptible,
      Microtask.forkDetach,
      Effect.asVoid
    )
  }

  /** Returns whether more is wanted. A piece is copied, because it can be a small view of a large buffer. */
  private add(piece: Uint8Array): boolean {
    if (this.state !== "arriving") return false
    const size = this.size + piece.length
    if (size > this.maxBytes) {
      this.refuseSize()
      return false
    }
    if (size > this.buffer.length) {
      this.buffer = Buffer.concat([this.buffer], Math.min(Math.max(size, 2 * this.size), this.maxBytes))
    }
    this.buffer.set(piece, this.size)
    this.size = size
    const earned = piece.length * 1_000 / minBytesPerSecond
    this.deadline = Math.min(this.deadline + earned, this.server.now() + patienceMillis)
    this.recount()
    return true
  }

  private refuseSize(): void {
    this.drop(refusal("TooLarge", `a message has at most ${this.maxBytes} bytes (maxMessageBytes)`))
  }

  private complete(): void {
    if (this.state === "arriving") this.become("whole")
  }

  private abort(failure: Failure): void {
    if (this.state === "arriving") this.drop(failure)
  }

  private drop(failure?: Failure): void {
    this.failure ??= failure
    this.buffer = nothing
    this.become("gone")
  }

  private become(state: "whole" | "gone"): void {
    const { ended, server } = this
    if (this.state === "arriving") {
      this.endedAt = server.now()
      server.connections.delete(this)
      server.access.uploads.delete(this)
    }
    this.state = state
    this.recount()
    ended?.openUnsafe()
  }

  /** No quota limits the uploads of strangers, so their requests count too. */
  private recount(): void {
    const isStranger = this.state === "arriving" && this.user === undefined
    const change = this.buffer.length + (isStranger ? requestBytes : 0) - this.heldBytes
    this.heldBytes += change
    if (change > 0) this.server.holdings.take(this, change)
    else this.server.holdings.release(this, -change)
  }
}
