/**
 * Encrypts a connection with the secret of the cluster: TLS 1.3 of Node.js, with a pre-shared key. It runs over a TCP
 * socket, and over a link through a broker, whose other users can then neither read nor forge a message.
 *
 * Knowledge of the key is the only proof. A listener has no certificate, and a dialler accepts none.
 */
import { Buffer } from "node:buffer"
import { hkdfSync } from "node:crypto"
import process from "node:process"
import * as Tls from "node:tls"
import { weaknessOf } from "../../../core/internal/exposure.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Address, TcpOptions } from "../../TcpOptions.js"
import type { Link } from "./connection.js"
import type { Host } from "./wire.js"

type Choice = Pick<TcpOptions, "insecurePlainMessages" | "secret" | "tls">

/** The TLS libraries of these runtimes take no pre-shared key. */
export const lacksSharedKeys = (): boolean => ["bun", "deno", "electron"].some((name) => name in process.versions)

/** Whether the connections of a node are encrypted with its secret. Certificates replace it. */
export const usesSharedKey = ({ insecurePlainMessages, tls }: Choice): boolean =>
  tls === undefined && insecurePlainMessages !== true

/** Returns why a node cannot protect its connections as its options say. */
export const protectionProblem = (options: Choice): string | undefined => {
  const weakness = weaknessOf(options.secret)
  if (weakness !== undefined) return `the secret of the cluster ${weakness}`
  if (!usesSharedKey(options) || !lacksSharedKeys()) return undefined
  return "this runtime cannot encrypt with a secret. Use Node.js, or certificates on TCP. If nobody else can read or " +
    "write the traffic, give all nodes SYNOD_INSECURE_PLAIN_MESSAGES=true, or the option insecurePlainMessages"
}

const keyOf = (secret: string): Buffer => Buffer.from(hkdfSync("sha256", secret, "", "synod tls 1.3", 32))

/** OpenSSL binds a pre-shared key to SHA-256. The empty list replaces the authorities of the system. */
const settings = { minVersion: "TLSv1.3", ciphers: "TLS_AES_128_GCM_SHA256", ca: [] } satisfies Tls.SecureContextOptions

/** Calls `onOpen` when the dialler has proved that it has the key. */
export const acceptEncrypted = (host: Host, link: Link, onOpen: (socket: Tls.TLSSocket) => void): void => {
  const timer = setTimeout(() => {
    host.ledger.refuse("unknown", "handshake-timeout")
    link.destroy()
  }, host.limits.handshakeTimeoutMillis)
  link.once("close", () => clearTimeout(timer))

  let hasGreeted = false
  const pskCallback = (): Buffer => {
    hasGreeted = true
    return keyOf(host.options.secret)
  }
  const server = Tls.createServer({ ...settings, pskCallback }, (socket) => {
    clearTimeout(timer)
    socket.on("error", (error) => fail(host, "unknown", socket, error))
    onOpen(socket)
  })
  server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
    // a member abandons an attempt when another one has been faster
    if (hasGreeted && error.code === "ECONNRESET") host.ledger.drop("handshake-aborted")
    fail(host, "unknown", socket, error)
  })
  server.emit("connection", link)
}

/** What is written to the result waits until the listener has proved that it has the key. */
export const dialEncrypted = (host: Host, peer: NodeId, to: Address | { readonly socket: Link }): Tls.TLSSocket => {
  const socket = Tls.connect({
    ...to,
    ...settings,
    pskCallback: () => ({ identity: "synod", psk: keyOf(host.options.secret) }),
    rejectUnauthorized: true, // otherwise NODE_TLS_REJECT_UNAUTHORIZED=0 would disable it
    // Node.js calls this only if the listener has not used the key
    checkServerIdentity: () => new Error("the listener has a certificate instead of the secret")
  })
  socket.cork()
  socket.once("secureConnect", () => socket.uncork())
  socket.on("error", (error) => fail(host, peer, socket, error))
  return socket
}

const ofOtherKind = "the other side does not encrypt with the secret, and may run an earlier version of Synod. " +
  "Stop all nodes, and start them all with the same version, and the same settings for certificates and SYNOD_INSECURE_PLAIN_MESSAGES"

/** Ends a connection after an error, which TLS does not always do itself. Errors of the network are not reported. */
const fail = ({ ledger }: Host, peer: string, socket: Link, { code = "", syscall }: NodeJS.ErrnoException): void => {
  socket.destroy()
  if (syscall !== undefined || /^(E[A-Z]+|ERR_(STREAM|SOCKET)_\w+)$/.test(code)) return
  if (/BINDER|ILLEGAL_PARAMETER|DECRYPT_ERROR/.test(code)) ledger.refuse(peer, "wrong-secret")
  else if (code.includes("BAD_RECORD_MAC")) ledger.refuse(peer, "corrupted")
  else ledger.refuse(peer, "untrusted", ofOtherKind)
}
