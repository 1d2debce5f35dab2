/**
 * The connections of an HTTP server. Their number is limited, and the end of each response is reported, whatever ends
 * it.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { Buffer } from "node:buffer"
import { readFileSync } from "node:fs"
import * as Http from "node:http"
import * as Https from "node:https"
import type * as Net from "node:net"
import process from "node:process"
import type { Certificates } from "../security/secrets.js"

// Responds to data that Node cannot read as an HTTP request. Node's own response has a status without a reason.

/** Returns the complete response. The connection is closed after it. */
const unreadable = (code: string | undefined): string => {
  const [status, message] = reasons[code ?? ""] ?? [400, `the request is not valid HTTP/1.1 (${code ?? "unknown"})`]
  const body = JSON.stringify({ _tag: "BadRequest", executed: false, message })
  return `HTTP/1.1 ${status} ${Http.STATUS_CODES[status]}\r\nConnection: close\r\nContent-Type: application/json\r\n` +
    `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`
}

const reasons: { readonly [code: string]: readonly [number, string] } = {
  HPE_HEADER_OVERFLOW: [431, `the path and the headers have at most ${Http.maxHeaderSize} bytes together`],
  HPE_INVALID_URL: [400, "the path has a character that must be percent-encoded"],
  ERR_HTTP_REQUEST_TIMEOUT: [408, "the request did not arrive in time"]
}

const toStandardError = Logger.replace(Logger.defaultLogger, Logger.withConsoleError(Logger.stringLogger))

/** Called with true if the response was sent, and with false if its connection was lost. */
type OnOver = (hasLeft: boolean) => void

/**
 * A response that reports its end. Node does not report it if the connection closed before the response was written, or
 * while it waited behind another one.
 */
export class Answer<Request extends Http.IncomingMessage = Http.IncomingMessage> extends Http.ServerResponse<Request> {
  private hasLeft: boolean | undefined
  private readonly waiting: Array<OnOver> = []

  /** Sets a callback that is called once. */
  whenOver(onOver: OnOver): void {
    if (this.hasLeft === undefined) this.waiting.push(onOver)
    else process.nextTick(onOver, this.hasLeft)
  }

  /** Reports the end. Only the first call counts. */
  over(hasLeft: boolean): void {
    if (this.hasLeft !== undefined) return
    this.hasLeft = hasLeft
    for (const onOver of this.waiting) onOver(hasLeft)
  }

  /** Returns a function that calls `f`. If `f` throws, only this response fails. */
  guard<Arguments extends ReadonlyArray<unknown>>(f: (...given: Arguments) => void): (...given: Arguments) => void {
    return (...given) => {
      try {
        f(...given)
      } catch (error) {
        this.fail(Cause.die(error))
      }
    }
  }

  /** Logs a defect, and answers 500. The defect is not shown to the client. */
  fail(cause: Cause.Cause<unknown>): void {
    Effect.runFork(Effect.logError("a request failed", cause).pipe(Effect.provide(toStandardError)))
    if (!this.headersSent) this.writeHead(500).end()
    else if (!this.writableEnded) this.destroy()
  }

  /**
   * Effect waits for the callback of `end` in a fiber that cannot be interrupted, and Node does not call it if the
   * client has left.
   */
  override end(chunk?: unknown, encoding?: unknown, callback?: unknown): this {
    const done = [chunk, encoding, callback].find((given) => typeof given === "function")
    const text = typeof encoding === "string" ? encoding as BufferEncoding : "utf8"
    super.end(typeof chunk === "function" ? undefined : chunk, text)
    if (done !== undefined) this.whenOver(() => done())
    return this
  }
}

/** Returns the maximum number of file descriptors of this process. Node raises the limit as far as it may. */
export const maxDescriptors = (): number => {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1] ?? Infinity)
  } catch {
    return Infinity // the system does not report it
  }
}

type AnswerServer =
  | Http.Server<typeof Http.IncomingMessage, typeof Answer>
  | Https.Server<typeof Http.IncomingMessage, typeof Answer>

interface Connection {
  /** The unfinished responses. An array, because a set would keep finished ones until the next major collection. */
  readonly answers: Array<Answer>
  /** The number of its last use, in the order of all uses. */
  lastUse: number
}

/** Returns the connection that has had no response for the longest time. There is at least the new one itself. */
const longestIdle = (connections: ReadonlyMap<Net.Socket, Connection>): Net.Socket => {
  let oldest: Net.Socket | undefined
  let lastUse = Infinity
  for (const [socket, connection] of connections) {
    if (connection.answers.length > 0 || connection.lastUse > lastUse) continue
    oldest = socket
    lastUse = connection.lastUse
  }
  return oldest!
}

/**
 * Creates a server whose responses report their end. Beyond `maxConnections`, a new connection closes the one that has
 * been idle longest.
 */
export const createServer = (maxConnections: number, certificates?: Certificates): AnswerServer => {
  const options = {
    requestTimeout: 60_000,
    headersTimeout: 10_000,
    keepAliveTimeout: 30_000,
    ServerResponse: Answer
  }
  const server = certificates === undefined
    ? Http.createServer(options)
    : Https.createServer({
      ...options,
      ...certificates,
      requestCert: certificates.ca !== undefined,
      handshakeTimeout: 10_000
    })
  const connections = new Map<Net.Socket, Connection>()
  let uses = 0
  server.on(certificates === undefined ? "connection" : "secureConnection", (socket: Net.Socket) => {
    const answers: Array<Answer> = []
    connections.set(socket, { answers, lastUse: ++uses })
    socket.once("close", () => {
      connections.delete(socket)
      for (const answer of answers.slice()) answer.over(false)
    })
    if (connections.size <= maxConnections) return
    const oldest = longestIdle(connections)
    connections.delete(oldest)
    oldest.destroy()
  })
  server.on("request", ({ socket }, answer) => {
    const connection = connections.get(socket)
    if (connection === undefined) return answer.over(false) // the connection closed before its last request was read
    const { answers } = connection
    answers.push(answer)
    answer.once("finish", () => answer.over(true))
    answer.whenOver(() => {
      answers.splice(answers.indexOf(answer), 1)
      connection.lastUse = ++uses
    })
  })
  server.on("error", () => {}) // a connection that cannot be accepted; without a listener it would end the process
  server.on("clientError", ({ code }: NodeJS.ErrnoException, socket: Net.Socket) => {
    const isAnswering = [...connections.get(socket)?.answers ?? []].some(({ headersSent }) => headersSent)
    if (code === "ECONNRESET" || isAnswering || !socket.writable) socket.destroy()
    else socket.end(unreadable(code), () => socket.destroy())
  })
  return server
}
