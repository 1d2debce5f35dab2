/**
 * The frames of an authenticated peer. A frame contains messages: u32 length, varint channel, body. Channel 0 names a
 * channel (varint id, string) before its first use, with the declaration of the channel's bytes (string, empty if it
 * has none). A peer names a channel again when the declaration changes.
 *
 * A message that should be readable but is not ends the connection, because the following bytes could be misread. A
 * message of another Schema that has no meaning here is dropped alone.
 */
import { CodecError, Reader } from "../../Bytes.js"
import { maxDeclarationLength } from "../channels/declarations.js"
import { receive } from "../channels/inbox.js"
import { Incompatible, Line } from "../channels/peerChannel.js"
import type { Link, OnFrame } from "./connection.js"
import { controlChannel, readControl } from "./controlMessages.js"
import { FrameError } from "./frame.js"
import type { Established } from "./handshake.js"
import type { Host } from "./wire.js"

export const inboundSession = (host: Host, { peer: from }: Established, socket: Link): OnFrame => {
  const { contacts, deliveries, inboxes, ledger, limits, peerSchemas } = host
  /** By the number that the peer assigned, starting with 1. */
  const lines: Array<Line | undefined> = [undefined]

  const deliver = (line: Line, data: Uint8Array, start: number, end: number): void => {
    const inbox = inboxes.get(line.channel)
    if (inbox === undefined) {
      if (host.isClosing) return // the peer cannot know yet that the endpoints have left
      return line.channel === controlChannel
        ? contacts.hear(from, readControl(data, start, end))
        : ledger.unknownChannel(from, line.channel)
    }
    let message: unknown
    try {
      message = line.read(inbox, data, start, end)
    } catch (error) {
      if (error instanceof Incompatible) return ledger.incompatible(from, line.channel, error.message)
      throw undecodable(line, error, start)
    }
    if (inbox.isPaused || inbox.queue.length > inbox.head) deliveries.offer(inbox, from, message)
    else receive(inbox, from, message, ledger)
  }

  const name = (reader: Reader, end: number): void => {
    const id = reader.varint()
    const channel = reader.string()
    const declaration = reader.string() || undefined
    const isAgain = lines[id]?.channel === channel
    if (!isAgain && (id !== lines.length || id > limits.maxChannels)) {
      malformed("a channel number that is not the next one")
    }
    if (reader.offset !== end) malformed("a channel name whose length is wrong")
    if ((declaration?.length ?? 0) > maxDeclarationLength) malformed("a declaration that is too long")
    const line = lines[id] = new Line(channel, declaration)
    peerSchemas.hear(from, channel, declaration)
    const inbox = inboxes.get(channel)
    const refusal = inbox === undefined ? undefined : line.open(inbox)
    if (refusal !== undefined) ledger.differ(from, channel, refusal)
  }

  const onMessage = (data: Uint8Array, reader: Reader, end: number): void => {
    const id = reader.varint()
    if (id === 0) return name(reader, end)
    deliver(lines[id] ?? malformed("a message on a channel that was not named"), data, reader.offset, end)
  }

  return (data, start, end) => {
    const reader = new Reader(data, start, end)
    while (reader.offset < end) {
      const size = reader.u32()
      const next = reader.offset + size
      if (size === 0 || next > end) malformed("a message whose length is wrong")
      onMessage(data, reader, next)
      reader.offset = next
      if (socket.destroyed) return false
    }
    return true
  }
}

const malformed = (message: string): never => {
  throw new FrameError("malformed", message)
}

/** The error of the codec, or of user code in it, with the channel and the position in the message. */
const undecodable = ({ channel }: Line, error: unknown, start: number): CodecError => {
  const reason = error instanceof CodecError ? error.reason : String(error)
  const offset = error instanceof CodecError ? error.offset - start : 0
  return new CodecError({ reason: `channel ${channel}: ${reason}`, offset })
}
