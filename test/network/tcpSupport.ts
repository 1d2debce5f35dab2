/** Raw sockets that take the place of a peer in tests of the TCP network. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { hkdfSync } from "node:crypto"
import type * as Net from "node:net"
import * as Tls from "node:tls"
import * as Codec from "../../src/network/Codec.js"
import { frame, FrameParser, headerBytes } from "../../src/network/internal/tcp/frame.js"
import * as Handshake from "../../src/network/internal/tcp/handshake.js"
import type * as Network from "../../src/network/Network.js"
import { a, at, b, freePort, serviceOf, tcp, text } from "./support.js"

export const identity = { cluster: "test", secret: "secret-0123456789abcdef", node: a }
export const quick = { reconnect: Schedule.spaced("5 millis") }

const psk = Buffer.from(hkdfSync("sha256", identity.secret, "", "synod tls 1.3", 32))
const ciphers = "TLS_AES_128_GCM_SHA256"

/** A connection with the key of the cluster, ready for the handshake of the nodes. */
export const connect = (port: number, onOpen?: () => void): Net.Socket =>
  Tls.connect({ ...at(port), ciphers, pskCallback: () => ({ identity: "synod", psk }) }, onOpen).setNoDelay(true)

/** A listener with the key of the cluster. */
export const createServer = (onSocket: (socket: Net.Socket) => void): Net.Server =>
  Tls.createServer({ ciphers, noDelay: true, pskCallback: () => psk }, onSocket)

/** A single node b, whose peer a is a raw socket of the test. */
export const listener = (options: Partial<Network.TcpOptions> = {}) =>
  Effect.gen(function*() {
    // there is no listener on port 1, but another test may use a free port a moment later
    const ports = { a: 1, b: yield* freePort }
    const network = yield* serviceOf(tcp(b, ports, { reconnect: Schedule.spaced("1 hour"), ...options }))
    return { network, port: ports.b }
  })

/** Opens a raw socket, writes, and returns everything that it receives until the other side closes. */
export const raw = (port: number, ...writes: ReadonlyArray<Uint8Array>): Effect.Effect<Buffer> =>
  Effect.callback((resume) => {
    const chunks: Array<Buffer> = []
    const socket = connect(port, () => {
      for (const bytes of writes) socket.write(bytes)
    })
    socket.on("data", (chunk) => chunks.push(chunk))
    socket.on("error", () => {})
    socket.on("close", () => resume(Effect.succeed(Buffer.concat(chunks))))
  })

/** Connects like a real peer, writes the given frames, and waits until the connection is closed. */
export const impostor = (port: number, ...afterwards: ReadonlyArray<Uint8Array>): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const { hello, onFrame } = Handshake.dial(identity, b)
    const socket = connect(port, () => socket.write(frame(hello)))
    socket.once("data", (chunk) => {
      const step = onFrame(chunk.subarray(headerBytes))
      if (step._tag !== "Refused" && step.reply !== undefined) socket.write(frame(step.reply))
      for (const bytes of afterwards) socket.write(bytes)
    })
    socket.on("error", () => {})
    socket.on("close", () => resume(Effect.void))
  })

/** Listens as node b, completes each handshake like a member, and passes the socket to the test. */
export const impostorListener = (port: number, onMember: (socket: Net.Socket) => void) =>
  Effect.acquireRelease(
    Effect.callback<Net.Server>((resume) => {
      const server = createServer((socket) => {
        socket.on("error", () => {})
        const { onFrame } = Handshake.accept({ ...identity, node: b }, () => true)
        const parser = new FrameParser(10_000)
        let isDone = false
        socket.on("data", (chunk) =>
          parser.push(chunk, (data, start, end) => {
            if (isDone) return true
            const step = onFrame(data.subarray(start, end))
            if (step._tag === "Continue") socket.write(frame(step.reply))
            isDone = step._tag === "Done"
            if (isDone) onMember(socket)
            return true
          }))
      })
      server.listen(port, "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => void server.close())
  )

/** A frame of these messages. */
export const messages = (...bodies: ReadonlyArray<Uint8Array>): Uint8Array =>
  frame(Buffer.concat(bodies.flatMap((body) => [Uint8Array.of(0, 0, 0, body.length), body])))

/** Names channel 1 "m", without a declaration. */
export const naming = Uint8Array.of(0, 1, 2, 109, 0)
export const said = (message: string): Uint8Array => Uint8Array.of(1, ...Codec.encodeSync(text, message))

export const damaged = (bytes: Uint8Array): Uint8Array =>
  bytes.map((byte, i) => i === bytes.length - 1 ? byte ^ 4 : byte)

export const fail = (message: string): never => {
  throw new Error(message)
}

export const hello = (changes: Partial<Handshake.Identity>) => Handshake.dial({ ...identity, ...changes }, b).hello
