/**
 * Bytes that a stranger, a damaged peer or an attacker may send, for everything that reads bytes before and after the
 * handshake. An input is a valid conversation with a few random changes, or noise. It arrives in pieces of any size.
 */
import type * as Choice from "../../src/core/Choice.js"
import * as NodeId from "../../src/core/NodeId.js"
import { CodecError } from "../../src/network/Bytes.js"
import { PeerSchemas } from "../../src/network/internal/channels/peerSchemas.js"
import { beat, frame, FrameError, FrameParser, headerBytes } from "../../src/network/internal/tcp/frame.js"
import * as Handshake from "../../src/network/internal/tcp/handshake.js"
import { inboundSession } from "../../src/network/internal/tcp/inbound.js"
import { text } from "../network/support.js"
import { messages, naming, said } from "../network/tcpSupport.js"
import { bent, split } from "./inputs.js"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]
const nonce = new Uint8Array(32).fill(7)
const identity = { cluster: "test", secret: "secret-0123456789abcdef", node: a }
const accept = () => Handshake.accept({ ...identity, node: b }, (node) => node === a, nonce)

const dialler = Handshake.dial(identity, b, nonce)
const challenge = accept().onFrame(dialler.hello)
if (challenge._tag !== "Continue") throw new Error("the handshake has changed: the fuzz must follow")
const proof = dialler.onFrame(challenge.reply)
if (proof._tag !== "Done" || proof.reply === undefined) {
  throw new Error("the handshake has changed: the fuzz must follow")
}

const hello = frame(dialler.hello)
const greeted = Buffer.concat([hello, frame(proof.reply)])
const session = Buffer.concat([messages(naming, said("one")), beat, messages(said("two"), said("three"))])
/** What is inside a frame of a session. */
const content = messages(naming, said("one"), said("two")).subarray(headerBytes)

/** The result of an input. Any other exception is a bug. */
type Verdict =
  | "waits"
  | "refused"
  | "malformed"
  | "oversized"
  | "corrupted"
  | "undecodable"
  | "established"
  | "delivered"

/** The part of a listener that reads bytes, as in `converse`, but without a socket. */
const listen = (chunks: Iterable<Uint8Array>, isGreeted: boolean): Verdict => {
  const parser = new FrameParser(10_000)
  const { onFrame } = accept()
  let delivered = 0
  const inbox = {
    options: { node: b, codec: text, receive: () => void delivered++ },
    queue: [],
    head: 0,
    isPaused: false,
    isOpen: true
  }
  const ledger = { received: 0, refuse: () => {}, unknownChannel: () => {} }
  const host = {
    deliveries: undefined,
    inboxes: new Map([["m", inbox]]),
    ledger,
    limits: { maxChannels: 4 },
    peerSchemas: new PeerSchemas()
  }
  // the members of the host and the socket that a session uses
  const open = () => inboundSession(host as never, { peer: a, process: "", port: 0 }, { destroyed: false } as never)
  let read = isGreeted ? open() : undefined
  let isRefused = false
  try {
    for (const chunk of chunks) {
      parser.push(chunk, (data, start, end) => {
        if (read !== undefined) return read(data, start, end)
        const step = onFrame(data.subarray(start, end))
        isRefused = step._tag === "Refused"
        if (step._tag === "Done") read = open()
        return !isRefused
      })
      if (isRefused) return "refused"
    }
  } catch (error) {
    if (error instanceof FrameError) return error.reason
    if (error instanceof CodecError) return "undecodable"
    throw error
  }
  return delivered > 0 ? "delivered" : read === undefined ? "waits" : "established"
}

/** The part of a dialler: it reads a challenge or a refusal. */
const answered = (bytes: Uint8Array): boolean => {
  try {
    return Handshake.dial(identity, b, nonce).onFrame(bytes)._tag === "Done"
  } catch (error) {
    if (error instanceof CodecError) return false
    throw error
  }
}

/** A frame with a correct checksum, so that its content is read. Damage in transit is detected before that. */
const sealed = (bytes: Uint8Array, choice: Choice.Choice): Uint8Array =>
  bytes.length === 0 ? frame(Uint8Array.of(choice.below(256, "byte"))) : frame(bytes)

/** The frame parser, the handshake and a session refuse what they cannot read, and believe no forged challenge. */
export const frames = (choice: Choice.Choice): Verdict => {
  let isGreeted = choice.below(2, "greeted") === 1
  let input: Uint8Array
  switch (choice.below(4, "kind")) {
    case 0: // on the way
      input = bent(isGreeted ? session : greeted, choice)
      break
    case 1: // changed before it was sent: the frame is complete
      input = isGreeted
        ? sealed(bent(content, choice), choice)
        : Buffer.concat([
          choice.below(2, "hello") === 0 ? hello : new Uint8Array(0),
          sealed(bent(dialler.hello, choice), choice)
        ])
      break
    case 2: // without a change
      input = Buffer.concat([greeted, session])
      isGreeted = false
      break
    default:
      input = bent(new Uint8Array(choice.below(200, "length")), choice)
  }
  const forged = bent(challenge.reply, choice)
  if (answered(forged) && Buffer.compare(forged, challenge.reply) !== 0) {
    throw new Error("a forged challenge was believed")
  }
  return listen(split(input, choice), isGreeted)
}
