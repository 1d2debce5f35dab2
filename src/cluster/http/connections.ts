/** The connections of an HTTP server. Their number is limited, and so is the time that a client may take. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import { readFileSync } from "node:fs"
import * as Http from "node:http"
import * as Https from "node:https"
import type * as Net from "node:net"
import { performance } from "node:perf_hooks"
import * as Microtask from "../../fibers/Microtask.js"
import type { Address } from "../../network/Network.js"
import { cannotListen } from "../input/address.js"
import { BadInput } from "../input/BadInput.js"
import { Answer } from "./answer.js"
import type { Certificates } from "./secrets.js"

// Responds to data that Node cannot read as an HTTP request. Node's own response has a status without a reason.

/** Returns the complete response. The connection is closed after it. */
const unreadable = (code: string | undefined, maxHeaderSize: number): string => {
  const [status, message] = reasonsOf(maxHeaderSize)[code ?? ""] ??
    [400, `the request is not valid HTTP/1.1 (${code ?? "unknown"})`]
  const body = JSON.stringify({ _tag: "BadRequest", executed: false, message })
  return `HTTP/1.1 ${status} ${Http.STATUS_CODES[status]}\r\nConnection: close\r\nContent-Type: application/json\r\n` +
    `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`
}

const reasonsOf = (maxHeaderSize: number): { readonly [code: string]: readonly [number, string] } => ({
  HPE_HEADER_OVERFLOW: [431, `the path and the headers have at most ${maxHeaderSize} bytes together`],
  HPE_INVALID_URL: [400, "the path has a character that must be percent-encoded"],
  ERR_HTTP_REQUEST_TIMEOUT: [408, "the request did not arrive in time"]
})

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

/** The times after which a connection is closed, in milliseconds. */
export interface Timeouts {
  /** From the connection to the end of its TLS handshake. */
  readonly handshake: number
  /** For the headers of a request. */
  readonly headers: number
  /** For a whole request. */
  readonly request: number
  /** Between a response and the next request. */
  readonly idle: number
  /** For a response of which the client reads nothing. */
  readonly stall: number
  /** Between two checks of the others. */
  readonly check: number
}

const defaultTimeouts: Timeouts = {
  handshake: 10_000,
  headers: 10_000,
  request: 60_000,
  idle: 30_000,
  stall: 30_000,
  check: 250
}

interface Connection {
  readonly tcp: Net.Socket
  /** The unfinished responses. An array, because a set would keep finished ones until the next major collection. */
  readonly answers: Array<Answer>
  /** Whether its TLS handshake is incomplete. */
  isGreeting: boolean
  /** Whether it has sent something that is no request. */
  isBroken: boolean
  /** The number of its last use, in the order of all uses. */
  lastUse: number
  /** What the last check found it waiting for, and since when. */
  wait: Wait | undefined
  since: number
}

/** What a connection waits for. `progress` changes when the client does its part. */
interface Wait {
  readonly timeout: "handshake" | "stall" | "nextRequest"
  readonly progress: number
}

/** The counters of libuv. A socket itself tells only when a write is complete, and one write may have megabytes. */
interface Counted {
  readonly _handle?: { readonly bytesWritten: number; readonly writeQueueSize: number } | null
}

const waitOf = ({ answers, isGreeting, lastUse, tcp }: Connection): Wait | undefined => {
  if (isGreeting) return { timeout: "handshake", progress: 0 }
  const { bytesWritten = 0, writeQueueSize = 0 } = (tcp as Counted)._handle ?? {}
  if (writeQueueSize > 0) return { timeout: "stall", progress: bytesWritten - writeQueueSize }
  // an empty line renews the idle timeout of Node, and begins no request
  if (answers.length === 0) return { timeout: "nextRequest", progress: lastUse }
  // a response behind a watch would wait forever
  const isQueued = answers.some(({ headersSent, isInTurn }, i) => i > 0 && (headersSent || isInTurn))
  return isQueued ? { timeout: "stall", progress: -lastUse } : undefined
}

/** Closes the connections whose clients are late with a handshake, a request, or reading. Node checks the other timeouts. */
const closeLate = (connections: Iterable<Connection>, timeouts: Timeouts): void => {
  const now = performance.now()
  const limits = { ...timeouts, nextRequest: timeouts.idle + timeouts.headers + 2 * timeouts.check }
  for (const connection of connections) {
    const [before, wait] = [connection.wait, waitOf(connection)]
    connection.wait = wait
    if (wait === undefined) continue
    if (wait.timeout !== before?.timeout || wait.progress !== before.progress) connection.since = now
    else if (now - connection.since >= limits[wait.timeout]) connection.tcp.destroy()
  }
}

/** Returns the connection that has had no response for the longest time. There is at least the new one itself. */
const longestIdle = (connections: Iterable<Connection>): Connection => {
  let oldest: Connection | undefined
  for (const connection of connections) {
    if (connection.answers.length === 0 && connection.lastUse < (oldest?.lastUse ?? Infinity)) oldest = connection
  }
  return oldest!
}

/** Identifies a connection. Its TCP socket and its TLS socket have the same ends. */
const endsOf = ({ localAddress, remoteAddress, remotePort }: Net.Socket): string =>
  `${localAddress} ${remoteAddress} ${remotePort}`

/** Only pipelined reads may run in parallel (RFC 9112, 9.3.2). */
const isParallel = ({ isInTurn, req: { method } }: Answer): boolean =>
  !isInTurn && (method === "GET" || method === "HEAD")

/** Answers data that is no request, and closes the connection. */
const refuse = (
  socket: Net.Socket,
  connection: Connection | undefined,
  code: string | undefined,
  maxHeaderSize: number
): void => {
  if (connection?.isBroken === true) return
  if (connection === undefined || code === "ECONNRESET" || !socket.writable) return void socket.destroy()
  connection.isBroken = true
  const { answers } = connection
  const isAnswering = () => answers.some(({ headersSent }) => headersSent)
  const send = () =>
    isAnswering() || !socket.writable
      ? socket.destroy()
      : socket.end(unreadable(code, maxHeaderSize), () => socket.destroy())
  // a complete request is executed, and its client must not take this refusal for the response
  const executing = answers.findLast(({ req }) => req.complete)
  if (executing === undefined || isAnswering()) send()
  else executing.whenOver(send)
}

/**
 * Creates a server whose responses report their end. Beyond `maxConnections`, a new connection closes the one that has
 * been idle longest. A connection counts from the moment it is accepted, also before its TLS handshake.
 */
export const createServer = (
  maxConnections: number,
  certificates?: Certificates,
  timeouts: Timeouts = defaultTimeouts,
  maxHeaderSize = Http.maxHeaderSize
): AnswerServer => {
  const options = {
    requestTimeout: timeouts.request,
    headersTimeout: timeouts.headers,
    keepAliveTimeout: timeouts.idle,
    connectionsCheckingInterval: timeouts.check,
    maxHeaderSize,
    ServerResponse: Answer
  }
  const server = certificates === undefined
    ? Http.createServer(options)
    : Https.createServer({ ...options, ...certificates, requestCert: certificates.ca !== undefined })
  const connections = new Set<Connection>()
  const greeting = new Map<string, Connection>()
  /** By the socket that carries HTTP. */
  const bySocket = new WeakMap<Net.Socket, Connection>()
  let uses = 0
  server.prependListener("connection", (tcp: Net.Socket) => {
    const isGreeting = certificates !== undefined
    const connection: Connection = {
      tcp,
      answers: [],
      isGreeting,
      isBroken: false,
      lastUse: ++uses,
      wait: undefined,
      since: 0
    }
    const ends = isGreeting ? endsOf(tcp) : ""
    connections.add(connection)
    if (isGreeting) greeting.set(ends, connection)
    else bySocket.set(tcp, connection)
    tcp.once("close", () => {
      connections.delete(connection)
      if (greeting.get(ends) === connection) greeting.delete(ends)
      for (const answer of connection.answers.slice()) answer.over(false)
    })
  })
  server.on("connection", () => {
    if (connections.size <= maxConnections) return
    const oldest = longestIdle(connections)
    connections.delete(oldest)
    oldest.tcp.destroy()
  })
  server.prependListener("secureConnection", (socket: Net.Socket) => {
    const connection = greeting.get(endsOf(socket))
    if (connection === undefined) return void socket.destroy()
    connection.isGreeting = false
    bySocket.set(socket, connection)
  })
  server.on("request", ({ socket }, answer) => {
    const connection = bySocket.get(socket)
    // the connection may have closed before its last request was read
    if (connection === undefined || !connections.has(connection)) return answer.over(false)
    const { answers } = connection
    if (answers.length > 0) answer.isInTurn = !isParallel(answers.at(-1)!) || !isParallel(answer)
    answers.push(answer)
    answer.once("finish", () => answer.over(true))
    answer.whenOver(() => {
      answers.splice(answers.indexOf(answer), 1)
      connection.lastUse = ++uses
    })
  })
  server.on("error", () => {}) // a connection that cannot be accepted; without a listener it would end the process
  server.on(
    "clientError",
    ({ code }: NodeJS.ErrnoException, socket: Net.Socket) => refuse(socket, bySocket.get(socket), code, maxHeaderSize)
  )
  server.once("listening", () => {
    const timer = setInterval(() => closeLate(connections, timeouts), timeouts.check).unref()
    server.once("close", () => clearInterval(timer))
  })
  // that of Node knows only the connections that have completed their handshake
  server.closeAllConnections = () => connections.forEach(({ tcp }) => tcp.destroy())
  return server
}

/** Closes the server and every connection with the Scope. */
export const listen = (
  server: Net.Server & Pick<Http.Server, "closeAllConnections">,
  { host, port }: Address,
  option = "http"
): Effect.Effect<Address, BadInput, Scope.Scope> =>
  Effect.acquireRelease(
    Microtask.callback<Address, BadInput>((resume) => {
      server.once(
        "error",
        (error: NodeJS.ErrnoException) =>
          resume(new BadInput({ message: cannotListen(option, { host, port }, error.code ?? error.message) }))
      )
      server.listen({ host, port }, () => {
        const bound = server.address() as Net.AddressInfo // a listening TCP server has an address
        resume(Effect.succeed({ host, port: bound.port }))
      })
    }),
    () =>
      Microtask.callback<void>((resume) => {
        server.close(() => resume(Effect.void))
        server.closeAllConnections()
      })
  )
