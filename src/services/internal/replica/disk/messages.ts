/**
 * The messages with which a member requests a copy of another one's state on disk. Only a member that keeps its state
 * on disk, too, receives them.
 *
 * @internal
 */
import type { Codec, Reader } from "../../../../network/Codec.js"

/** Requests a piece of copy `id`. The first one is 0, and begins the copy. */
export class PieceWanted {
  constructor(readonly id: number, readonly piece: number) {}
}

/**
 * The answer. It has no bytes if the copy no longer exists. The bytes of the end are a summary of the copy, which
 * release 0.2.0 neither sends nor reads.
 */
export class PieceSent {
  constructor(
    readonly id: number,
    readonly piece: number,
    readonly bytes: Uint8Array | undefined,
    readonly isEnd: boolean,
    /** Whether the next answer continues these bytes. Only a piece that does not fit into a message has parts. */
    readonly isPart = false
  ) {}
}

/** No message of a protocol and no other message of a replica starts with these numbers. */
const PART = 245
const WANTED = 248
const SENT = 249

const none = new Uint8Array(0)

const read = (kind: number, reader: Reader): PieceWanted | PieceSent => {
  const id = reader.varint()
  const piece = reader.varint()
  if (kind === WANTED) return new PieceWanted(id, piece)
  const isEnd = reader.boolean()
  const bytes = reader.blob()
  return new PieceSent(id, piece, bytes.length === 0 ? undefined : bytes, isEnd, kind === PART)
}

/** Adds these messages to the codec of a replica's messages. */
export const withPieces = <M>(messages: Codec<M>): Codec<M> => {
  const reading = (decode: (reader: Reader) => M) => (reader: Reader): M => {
    const kind = reader.bytes[reader.offset]
    if (kind !== WANTED && kind !== SENT && kind !== PART) return decode(reader)
    reader.u8()
    return read(kind, reader) as M // the replica takes them before the protocol sees them
  }
  const { under } = messages
  return {
    ...messages,
    encode: (message, writer) => {
      if (message instanceof PieceSent) {
        writer.u8(message.isPart ? PART : SENT)
        writer.varint(message.id)
        writer.varint(message.piece)
        writer.boolean(message.isEnd)
        writer.blob(message.bytes ?? none)
      } else if (message instanceof PieceWanted) {
        writer.u8(WANTED)
        writer.varint(message.id)
        writer.varint(message.piece)
      } else messages.encode(message, writer)
    },
    decode: reading((reader) => messages.decode(reader)),
    ...(under !== undefined && { under: (text) => reading(under(text)) })
  }
}
