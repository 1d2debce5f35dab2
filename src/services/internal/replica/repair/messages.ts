/**
 * The messages by which a node that has lost its state gets the snapshot of another member.
 *
 * @internal
 */
import type { Codec, Reader } from "../../../../network/Codec.js"

/** Requests a part of the latest snapshot. The member takes a new one if that ends before the log index `least`. */
export class SnapshotWanted {
  constructor(readonly least: number, readonly offset: number) {}
}

/** A part of a snapshot. `head` is the record of the snapshot without its data. */
export interface Part {
  readonly head: Uint8Array
  readonly size: number
  readonly digest: string
  readonly offset: number
  readonly data: Uint8Array
}

/** The answer: a part, or why the member has none. */
export class SnapshotOffered {
  constructor(readonly offer: Part | "damaged" | "none") {}
}

/** The first version of the network protocol that has these messages. */
export const firstRepairing = 5

/** No other message of a replica starts with these numbers. */
const WANTED = 240
const OFFERED = 241

const readOffer = (reader: Reader): SnapshotOffered["offer"] => {
  const kind = reader.u8()
  if (kind < 2) return kind === 0 ? "none" : "damaged"
  return {
    head: reader.blob(),
    size: reader.varint(),
    digest: reader.string(),
    offset: reader.varint(),
    data: reader.blob()
  }
}

/** Adds these messages to the codec of a replica's messages. The node handles them before the protocol sees them. */
export const withRepairs = <M>(messages: Codec<M>): Codec<M> => {
  const reading = (decode: (reader: Reader) => M) => (reader: Reader): M => {
    const kind = reader.bytes[reader.offset]
    if (kind !== WANTED && kind !== OFFERED) return decode(reader)
    reader.u8()
    const message = kind === WANTED
      ? new SnapshotWanted(reader.varint(), reader.varint())
      : new SnapshotOffered(readOffer(reader))
    return message as M // see above
  }
  const { under } = messages
  return {
    ...messages,
    encode: (message, writer) => {
      if (message instanceof SnapshotWanted) {
        writer.u8(WANTED)
        writer.varint(message.least)
        writer.varint(message.offset)
      } else if (message instanceof SnapshotOffered) {
        const { offer } = message
        writer.u8(OFFERED)
        if (typeof offer === "string") return writer.u8(offer === "none" ? 0 : 1)
        writer.u8(2)
        writer.blob(offer.head)
        writer.varint(offer.size)
        writer.string(offer.digest)
        writer.varint(offer.offset)
        writer.blob(offer.data)
      } else messages.encode(message, writer)
    },
    decode: reading((reader) => messages.decode(reader)),
    ...(under !== undefined && { under: (text) => reading(under(text)) })
  }
}
