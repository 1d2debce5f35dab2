/**
 * Sends transactions over gRPC to the endpoints that serve it. The gateway costs etcd much more processor time.
 *
 * An endpoint gets transactions only on a connection that has answered an empty one. Until then, and after that
 * connection has ended, they go through the gateway. So a proxy that knows only HTTP/1.1 needs no setting.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Runtime from "effect/Runtime"
import type * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import { type ClientHttp2Session, connect, constants, type IncomingHttpHeaders } from "node:http2"
import { unescape } from "node:querystring"
import type { Tls } from "../../EtcdLog.js"
import { decodeResult, encodeTxn } from "./protobuf.js"
import type { Txn } from "./requests.js"
import { type Answer, Late, type Start, txnPath } from "./transport.js"

/** The pause after a failed attempt to use gRPC doubles from the first to the longest one. */
const firstPauseMillis = 250
const longestPauseMillis = 60_000

/** Room for the largest answers, so that etcd does not wait for window updates. */
const windowBytes = 16 * 1024 * 1024

/** The HTTP status that the gateway has for a gRPC status. All others mean that the outcome is unknown. */
const statuses: { readonly [code: string]: number } = { 3: 400, 5: 404, 7: 403, 8: 429, 9: 400, 11: 400, 16: 401 }

const answerOf = (ending: IncomingHttpHeaders | undefined, pieces: ReadonlyArray<Buffer>): Answer => {
  const code = ending?.["grpc-status"]
  if (typeof code !== "string") throw new Error("the answer is incomplete")
  if (code !== "0") return { status: statuses[code] ?? 503, text: unescape(String(ending?.["grpc-message"] ?? code)) }
  return { status: 200, text: "", result: decodeResult(pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)) }
}

/** One call. If it gets no answer, its connection is ended: that may be dead, or have used all its stream ids. */
const call = (
  session: ClientHttp2Session,
  txn: Txn,
  token: string | undefined,
  timeoutMillis: number,
  onDone: Parameters<Start>[2]
): () => void => {
  const stream = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.KV/Txn",
    "content-type": "application/grpc",
    te: "trailers",
    token
  })
  const pieces: Array<Buffer> = []
  let isOver = false
  let ending: IncomingHttpHeaders | undefined
  const end = (exit: Exit.Exit<Answer, unknown>): void => {
    if (isOver) return
    isOver = true
    clearTimeout(timer)
    onDone(exit)
  }
  /** The error loses its code, which could say that nothing was sent. */
  const fail = ({ message }: Error): void => {
    if (isOver) return
    session.destroy()
    end(Exit.fail(new Error(message)))
  }
  const onEnd = (): void => {
    if (isOver) return
    let answer: Answer
    try {
      answer = answerOf(ending, pieces)
    } catch (error) {
      return fail(error as Error)
    }
    end(Exit.succeed(answer))
  }
  // a refusal has its status in the first headers
  const onHeaders = (headers: IncomingHttpHeaders): void => void (ending = headers)
  stream.on("response", onHeaders).on("trailers", onHeaders).on("data", (piece: Buffer) => void pieces.push(piece))
  stream.on("error", fail).on("end", onEnd).on("close", onEnd)
  stream.end(encodeTxn(txn))
  const timer = setTimeout(() => fail(new Late()), timeoutMillis)
  return () => {
    end(Exit.fail(new Late()))
    stream.close(constants.NGHTTP2_CANCEL)
  }
}

const reasonOf = (cause: Cause.Cause<unknown>): string => Cause.prettyErrors(cause)[0]?.message ?? "no answer"

/** The gRPC connection to one endpoint. */
class Channel {
  private session: ClientHttp2Session | undefined
  private isProven = false
  private pause: NodeJS.Timeout | undefined
  private pauseMillis = firstPauseMillis
  private isReported = false

  /** `report` is called for a failed attempt, and again only after an attempt has succeeded. */
  constructor(
    private readonly origin: string,
    private readonly tls: Tls | undefined,
    private readonly report: (reason: string) => void
  ) {}

  /** Returns the connection if it can be used. Otherwise it may begin to open one. */
  usable(token: string | undefined, timeoutMillis: number): ClientHttp2Session | undefined {
    const { session } = this
    if (session !== undefined && !session.closed && !session.destroyed) return this.isProven ? session : undefined
    if (this.pause === undefined) this.open(token, timeoutMillis)
    return undefined
  }

  close(): void {
    this.session?.destroy()
    clearTimeout(this.pause)
  }

  private open(token: string | undefined, timeoutMillis: number): void {
    const settings = { enablePush: false, initialWindowSize: windowBytes }
    const session = connect(this.origin, { ...this.tls, settings, maxSessionMemory: 1_024 })
    session.on("error", () => {}) // its streams report it
    session.on("connect", () => session.destroyed || session.setLocalWindowSize(windowBytes))
    this.session = session
    this.isProven = false
    this.pause = setTimeout(() => void (this.pause = undefined), this.pauseMillis).unref()
    this.pauseMillis = Math.min(2 * this.pauseMillis, longestPauseMillis)
    call(session, { success: [] }, token, timeoutMillis, (exit) => {
      const hasFailed = Exit.isFailure(exit) || exit.value.status !== 200
      if (hasFailed && !this.isReported) this.report(Exit.isFailure(exit) ? reasonOf(exit.cause) : exit.value.text)
      this.isReported = hasFailed
      if (hasFailed) return session.destroy()
      this.isProven = this.session === session
      this.pauseMillis = firstPauseMillis
    })
  }
}

/** Returns a function that sends transactions over gRPC where it can, and all other requests by `otherwise`. */
export const overGrpc = (tls: Tls | undefined, otherwise: Start): Effect.Effect<Start, never, Scope.Scope> =>
  Effect.gen(function*() {
    const channels = new Map<string, Channel | undefined>()
    let isClosed = false
    const fork = Runtime.runFork(yield* Effect.runtime<never>())
    const report = (origin: string) => (reason: string) => {
      if (!isClosed) fork(Effect.logInfo(`shared log: no gRPC at ${origin} (${reason}); transactions use the gateway`))
    }
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        isClosed = true
        for (const channel of channels.values()) channel?.close()
      })
    )
    /** An endpoint with a path or a user is a proxy of the gateway. */
    const channelOf = (url: string): Channel | undefined => {
      if (!channels.has(url)) {
        const { href, origin } = new URL(url)
        channels.set(url, href === origin + txnPath ? new Channel(origin, tls, report(origin)) : undefined)
      }
      return channels.get(url)
    }
    return (request, timeoutMillis, onDone) => {
      const { body, token, url } = request
      if (typeof body === "string" || isClosed) return otherwise(request, timeoutMillis, onDone)
      const session = channelOf(url)?.usable(token, timeoutMillis)
      return session === undefined
        ? otherwise(request, timeoutMillis, onDone)
        : call(session, body, token, timeoutMillis, onDone)
    }
  })
