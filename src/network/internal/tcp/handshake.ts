/**
 * The handshake. Both sides prove that they know the secret of the cluster, without sending it.
 *
 * ```
 * dialler  -> HELLO     version, cluster, from, to, port on which it listens, nonce, mac("hello")
 * listener -> CHALLENGE nonce, mac("listener")     or REFUSAL reason
 * dialler  -> PROOF     mac("dialler")             then frames, from the dialler only
 * ```
 * Every mac is an HMAC-SHA256 of a label and all earlier bytes in both directions. So the proof of one side cannot be
 * replayed to the other side or in another handshake. The mac of HELLO only lets the listener detect a wrong secret
 * immediately. TLS below the handshake keeps it and the later frames secret and intact.
 *
 * A listener refuses a HELLO with another version than its own, so such nodes exchange no frame. HELLO and REFUSAL must
 * keep their layout in every version, or the two nodes could not tell their operator why.
 *
 * A nonce begins with the id of its process, and random bytes follow.
 */
import { Buffer } from "node:buffer"
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto"
import { isNodeId, type NodeId } from "../../../core/NodeId.js"
import { Reader, Writer } from "../../Bytes.js"
import type { DropReason } from "../types.js"
import { ownVersion } from "../version.js"

/** Maximum size of a handshake frame. */
export const maxHandshakeBytes = 4_096

const magic = 0x53594e44 // "SYND"
const nonceBytes = 32
const macBytes = 32

const processBytes = 8
const timeDigits = 11

/** The id of a process in hexadecimal: the time of its start, then digits that no seed of `Random` repeats. */
export const makeProcess = (timeOfDay: number): string =>
  (Math.floor(Math.max(0, timeOfDay)).toString(16).padStart(timeDigits, "0") + randomBytes(3).toString("hex"))
    .slice(0, 2 * processBytes)

export const startOf = (process: string): string =>
  new Date(Number.parseInt(process.slice(0, timeDigits), 16)).toISOString()

const makeNonce = (process = ""): Uint8Array => {
  const nonce = randomBytes(nonceBytes)
  nonce.write(process, "hex")
  return nonce
}

const processOf = (nonce: Uint8Array): string => Buffer.from(nonce).toString("hex", 0, processBytes)

const enum Kind {
  Hello = 1,
  Challenge,
  Proof,
  Refusal
}

const refusals = ["wrong-version", "wrong-cluster", "unknown-peer", "wrong-secret", "malformed"] as const
type Refusal = typeof refusals[number]

export interface Identity {
  readonly cluster: string
  readonly secret: string
  readonly node: NodeId
  /** The port for connections back to this node. `undefined` if it does not listen. */
  readonly port?: number
  readonly process?: string
}

/** The other side of a connection after the handshake. */
export interface Established {
  readonly peer: NodeId
  readonly process: string
  /** For a dialler: the port on which it listens, or 0. */
  readonly port: number
}

/** The result of a handshake step: the bytes of the answer, and whether the handshake is complete. */
export type Step =
  | { readonly _tag: "Continue"; readonly reply: Uint8Array }
  | { readonly _tag: "Done"; readonly reply: Uint8Array | undefined } & Established
  | {
    readonly _tag: "Refused"
    readonly reply: Uint8Array | undefined
    readonly reason: DropReason
    readonly peer: string
  }

const mac = (secret: string, label: string, ...parts: ReadonlyArray<Uint8Array>): Uint8Array => {
  const hmac = createHmac("sha256", secret).update(`synod ${label}\0`)
  for (const part of parts) hmac.update(part)
  return hmac.digest()
}

const isMac = (expected: Uint8Array, actual: Uint8Array): boolean =>
  expected.length === actual.length && timingSafeEqual(expected, actual)

const refusal = (reason: Refusal, peer: string, answer: boolean): Step => ({
  _tag: "Refused",
  reason,
  peer,
  reply: answer ? Uint8Array.of(Kind.Refusal, refusals.indexOf(reason)) : undefined
})

/** The side of the dialler. `nonce` is a parameter for tests. */
export const dial = (self: Identity, to: NodeId, nonce = makeNonce(self.process)) => {
  const writer = new Writer()
  writer.u8(Kind.Hello)
  writer.u32(magic)
  writer.u16(ownVersion)
  writer.string(self.cluster)
  writer.string(self.node)
  writer.string(to)
  writer.u16(self.port ?? 0)
  writer.raw(nonce)
  writer.raw(mac(self.secret, "hello", writer.finish()))
  const hello = writer.finish()

  const onFrame = (bytes: Uint8Array): Step => {
    const reader = new Reader(bytes)
    const kind = reader.u8()
    if (kind === Kind.Refusal) return refusal(refusals[reader.u8()] ?? "malformed", to, false)
    if (kind !== Kind.Challenge || reader.remaining !== nonceBytes + macBytes) return refusal("malformed", to, false)
    const challenge = bytes.subarray(0, 1 + nonceBytes)
    if (!isMac(mac(self.secret, "listener", hello, challenge), bytes.subarray(1 + nonceBytes))) {
      return refusal("wrong-secret", to, false)
    }
    const proof = Buffer.concat([Uint8Array.of(Kind.Proof), mac(self.secret, "dialler", hello, bytes)])
    return { _tag: "Done", reply: proof, peer: to, process: processOf(challenge.subarray(1)), port: 0 }
  }
  return { hello, onFrame }
}

/** The side of the listener. It expects a HELLO, then a PROOF. Throws `CodecError` for other bytes. */
export const accept = (
  self: Identity,
  isPeer: (node: NodeId) => boolean,
  nonce = makeNonce(self.process)
) => {
  let awaiting: Established & { readonly proof: Uint8Array } | undefined

  const onHello = (bytes: Uint8Array): Step => {
    const reader = new Reader(bytes)
    if (reader.u8() !== Kind.Hello || reader.u32() !== magic) return refusal("malformed", "unknown", false)
    const version = reader.u16()
    const cluster = reader.string()
    const from = reader.string()
    const to = reader.string()
    const port = reader.u16()
    const process = processOf(reader.raw(nonceBytes))
    const isSigned = isMac(mac(self.secret, "hello", bytes.subarray(0, reader.offset)), bytes.subarray(reader.offset))
    if (version !== ownVersion) {
      // an inquiry comes under the name of this node
      return refusal("wrong-version", isSigned && isNodeId(from) && from !== self.node ? from : "unknown", true)
    }
    if (reader.remaining !== macBytes || !isNodeId(from)) return refusal("malformed", "unknown", true)
    if (cluster !== self.cluster) return refusal("wrong-cluster", "unknown", true)
    if (!isPeer(from) || to !== self.node) return refusal("unknown-peer", "unknown", true)
    if (!isSigned) return refusal("wrong-secret", from, true)
    const challenge = Buffer.concat([Uint8Array.of(Kind.Challenge), nonce])
    const reply = Buffer.concat([challenge, mac(self.secret, "listener", bytes, challenge)])
    awaiting = { peer: from, process, port, proof: mac(self.secret, "dialler", bytes, reply) }
    return { _tag: "Continue", reply }
  }

  return {
    onFrame: (bytes: Uint8Array): Step => {
      if (awaiting === undefined) return onHello(bytes)
      if (bytes[0] !== Kind.Proof) return refusal("malformed", awaiting.peer, false)
      const { proof, ...other } = awaiting
      return isMac(proof, bytes.subarray(1))
        ? { _tag: "Done", reply: undefined, ...other }
        : refusal("wrong-secret", other.peer, false)
    }
  }
}
