/**
 * One socket, from its first byte to its last: the handshake with a time limit, then the frames of a session. An error
 * in the bytes is counted and logged once. It ends only this connection.
 */
import type * as Net from "node:net"
import type { Duplex } from "node:stream"
import { CodecError } from "../../Bytes.js"
import type { TcpLimits } from "../../TcpOptions.js"
import type { Ledger } from "../channels/counters.js"
import type { DropReason } from "../types.js"
import { otherVersionAt } from "../version.js"
import { beats } from "./controlMessages.js"
import { beat, frame, FrameError, FrameParser, isBeat } from "./frame.js"
import { type Established, maxHandshakeBytes, type Step } from "./handshake.js"

/** A connection. The remote address and port identify its other end. */
export type Link = Duplex & Pick<Net.Socket, "remoteAddress" | "remotePort">

/** Handles a frame of an authenticated connection. Returning false ends the connection. */
export type OnFrame = (data: Uint8Array, start: number, end: number) => boolean

export interface Conversation {
  readonly limits: TcpLimits
  readonly ledger: Ledger
  /** The known name of the other side: the peer that was dialled, or "unknown". */
  readonly peer: string
  readonly step: (bytes: Uint8Array) => Step
  readonly onEstablished: (other: Established) => OnFrame
  /** `refusal` is the reason why one of the two sides has refused the handshake or a frame. */
  readonly onClose: (wasEstablished: boolean, refusal: DropReason | undefined) => void
  /** Whether any endpoint has paused. */
  readonly isPaused: () => boolean
  readonly isClosing: () => boolean
  /** The time in milliseconds for which the other side may send nothing after the handshake. */
  readonly patienceMillis: (peer: string) => number
}

const ofUnknownPeer = "a connection was refused, because the node that opened it expected another node at that " +
  "address, or is not among the peers of the node there. This is harmless in a deploy in which a new node takes the " +
  "address of an old one. Otherwise, compare the names and addresses in the settings of the nodes"

const explain = (reason: DropReason, peer: string): string | undefined => {
  if (reason === "wrong-version") return otherVersionAt([peer === "unknown" ? "a node that has connected" : peer])
  return reason === "unknown-peer" ? ofUnknownPeer : undefined
}

/** A socket that has ended its side is still sending a refusal, and closes afterwards. */
const stop = (socket: Link): void => {
  if (!socket.writableEnded) socket.destroy()
}

/**
 * `hasGreeted` says that the other side has sent a HELLO that only a member can compute. A healthy member abandons such
 * a handshake when it stops, or when another of its attempts has been faster, so that is only counted. If the member had
 * a reason to distrust this node, it logs that itself.
 */
const noteAbort = (ledger: Ledger, peer: string, hasGreeted: boolean): void =>
  hasGreeted ? ledger.drop("handshake-aborted") : ledger.refuse(peer, "handshake-aborted")

export const converse = (socket: Link, conversation: Conversation): void => {
  const { ledger, limits } = conversation
  const parser = new FrameParser(Math.min(maxHandshakeBytes, limits.maxFrameBytes))
  let peer = conversation.peer
  let session: OnFrame | undefined
  let hasSpoken = false
  let hasGreeted = false
  let refusal: DropReason | undefined
  let readThisTurn = 0

  const refuse = (reason: DropReason, detail?: string): false => {
    refusal = reason
    ledger.refuse(peer, reason, detail)
    return false
  }

  const timer = setTimeout(() => {
    refuse("handshake-timeout")
    socket.destroy()
  }, limits.handshakeTimeoutMillis)

  const pulseMillis = limits.silenceTimeoutMillis / beats
  /**
   * The number of own heartbeats without received data. A process that was suspended therefore does not count the time
   * in which it could not read.
   */
  let silence = 0
  let pulse: NodeJS.Timeout | undefined
  const onPulse = (): void => {
    if (!socket.isPaused() && ++silence > Math.round(conversation.patienceMillis(peer) / pulseMillis)) {
      refuse("silent")
      socket.destroy()
    } else if (!socket.writableNeedDrain && !socket.writableEnded) socket.write(beat)
  }

  const onStep = (step: Step): boolean => {
    if (step._tag === "Refused") {
      peer = step.peer
      refuse(step.reason, explain(step.reason, peer))
      if (step.reply !== undefined) socket.end(frame(step.reply), () => socket.destroy())
      return false
    }
    hasGreeted = true
    if (step.reply !== undefined) socket.write(frame(step.reply))
    if (step._tag === "Done") {
      clearTimeout(timer)
      peer = step.peer
      parser.maxFrameBytes = limits.maxFrameBytes
      ledger.connections++
      pulse = setInterval(onPulse, pulseMillis)
      session = conversation.onEstablished(step)
    }
    return true
  }

  const onFrame: OnFrame = (data, start, end) => {
    if (session === undefined) return onStep(conversation.step(data.subarray(start, end)))
    return isBeat(data, start, end) || session(data, start, end)
  }

  const nextTurn = (): void => {
    readThisTurn = 0
    if (!socket.destroyed && socket.isPaused() && !conversation.isPaused()) socket.resume()
  }

  let isLive = true
  socket.on("data", (chunk: Uint8Array) => {
    if (!isLive) return
    hasSpoken = true
    silence = 0
    if (readThisTurn === 0) setImmediate(nextTurn)
    readThisTurn += chunk.length
    if (session !== undefined) ledger.bytesReceived += chunk.length
    try {
      parser.push(chunk, (data, start, end) => {
        isLive = onFrame(data, start, end)
        return isLive
      })
    } catch (error) {
      isLive = false
      if (error instanceof FrameError) refuse(error.reason, error.message)
      else refuse("malformed", error instanceof CodecError ? error.message : String(error))
    }
    if (!isLive) stop(socket)
    else if (readThisTurn > limits.maxReadBytesPerTurn || (session !== undefined && conversation.isPaused())) {
      socket.pause()
    }
  })
  socket.on("error", () => {}) // "close" follows with all that is needed
  socket.on("close", () => {
    clearTimeout(timer)
    clearInterval(pulse)
    isLive = false
    if (session !== undefined) ledger.connections--
    else if (hasSpoken && refusal === undefined && !conversation.isClosing()) noteAbort(ledger, peer, hasGreeted)
    conversation.onClose(session !== undefined, refusal)
  })
}
