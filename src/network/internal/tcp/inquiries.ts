/**
 * One question to the process at an address, on a connection of its own. The asker does not give its name, so it takes the
 * connection of no other process with that name, and it can ask such a process too.
 *
 * The asker names the listener as both ends of the handshake. The listener then sends an invitation, the asker its question,
 * and the listener its answer.
 */
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import type { NodeId } from "../../../core/NodeId.js"
import type { Address } from "../../TcpOptions.js"
import { converse, type Link, type OnFrame } from "./connection.js"
import { frame } from "./frame.js"
import * as Handshake from "./handshake.js"
import type { Host } from "./wire.js"

const invitation = "ask"

const decodeQuestion = Schema.decodeSync(
  Schema.fromJsonString(Schema.Struct({ channel: Schema.String, text: Schema.String }))
)

const frameOf = (text: string) => frame(Buffer.from(text))
const textOf = (data: Uint8Array, start: number, end: number) => Buffer.from(data.subarray(start, end)).toString()

/** The side of the listener, after the handshake. */
export const answerInquiry = ({ inboxes }: Host, socket: Link): OnFrame => {
  socket.write(frameOf(invitation))
  return (...bytes) => {
    const { channel, text } = decodeQuestion(textOf(...bytes))
    const answer = inboxes.get(channel)?.options.onInquiry?.(text)
    if (answer !== undefined) socket.end(frameOf(answer), () => socket.destroy())
    return false
  }
}

/** Calls `onEnd` once, within the time limit of a handshake. */
export const inquire = (
  host: Host,
  { address, channel, node, text }: { address: Address; channel: string; node: NodeId; text: string },
  onEnd: (answer: string | undefined) => void
): void => {
  const { ledger, limits, options, sockets } = host
  const { hello, onFrame } = Handshake.dial({ cluster: options.cluster, secret: options.secret, node }, node)
  const socket = host.connect(host, node, address, () => socket.write(frame(hello)), true)
  const timer = setTimeout(() => socket.destroy(), limits.handshakeTimeoutMillis)
  let answer: string | undefined
  sockets.add(socket)
  converse(socket, {
    limits,
    ledger,
    peer: node,
    isPaused: () => false,
    isClosing: () => host.isClosing,
    patienceMillis: () => Infinity,
    step: onFrame,
    onEstablished: ({ process }) => (...bytes) => {
      if (process === host.process) return false // a restart often has the address of its predecessor
      const heard = textOf(...bytes)
      if (heard === invitation) socket.write(frameOf(JSON.stringify({ channel, text })))
      else answer = heard
      return answer === undefined
    },
    onClose: () => {
      clearTimeout(timer)
      sockets.delete(socket)
      onEnd(answer)
    }
  })
}
