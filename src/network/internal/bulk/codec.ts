/** The packets for large arrays, and their encoding: a raw typed array after a small header. */
import type { Codec, Elements, Reader } from "../../Codec.js"

/** A session numbers the frames from a sender to one peer. A later session has a larger number. */
export type Packet<H> =
  | {
    readonly _tag: "Frame"
    readonly session: number
    readonly sequence: number
    readonly header: H
    readonly data: Elements
  }
  | { readonly _tag: "Probe"; readonly session: number }
  /** All frames below `consumed` are finished. `missing` answers a probe with the first frame that has not arrived. */
  | {
    readonly _tag: "Ack"
    readonly session: number
    readonly consumed: number
    readonly missing: number | undefined
  }
  | { readonly _tag: "Forgot"; readonly session: number }

const enum Kind {
  Probe,
  Ack,
  Answer,
  Forgot,
  /** The kind is followed by the position of the class in `classes`. */
  Frame
}

const classes = [Uint8Array, Int32Array, Uint32Array, Float64Array, BigInt64Array, BigUint64Array] as const

/** Frames of a host with the other byte order have kinds that are unknown here. */
const isLittleEndian = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1
const firstFrame = Kind.Frame + (isLittleEndian ? 0 : classes.length)

export const codecOf = <H>(header: Pick<Codec<H>, "encode" | "decode">): Codec<Packet<H>> => ({
  bulk: {
    of: (packet) => packet._tag === "Frame" ? packet.data : undefined,
    with: (packet, data) => packet._tag === "Frame" ? { ...packet, data } : packet
  },
  encode: (packet, writer) => {
    if (packet._tag !== "Frame") {
      writer.u8(
        packet._tag === "Probe"
          ? Kind.Probe
          : packet._tag === "Forgot"
          ? Kind.Forgot
          : packet.missing === undefined
          ? Kind.Ack
          : Kind.Answer
      )
      writer.varint(packet.session)
      if (packet._tag !== "Ack") return
      writer.varint(packet.consumed)
      if (packet.missing !== undefined) writer.varint(packet.missing)
      return
    }
    const { data } = packet
    writer.u8(firstFrame + classes.findIndex((array) => data instanceof array))
    writer.varint(packet.session)
    writer.varint(packet.sequence)
    header.encode(packet.header, writer)
    writer.raw(new Uint8Array(data.buffer, data.byteOffset, data.byteLength))
  },
  decode: (reader) => {
    const kind = reader.u8()
    const session = reader.varint()
    switch (kind) {
      case Kind.Probe:
        return { _tag: "Probe", session }
      case Kind.Forgot:
        return { _tag: "Forgot", session }
      case Kind.Ack:
        return { _tag: "Ack", session, consumed: reader.varint(), missing: undefined }
      case Kind.Answer:
        return { _tag: "Ack", session, consumed: reader.varint(), missing: reader.varint() }
      default: {
        const sequence = reader.varint()
        return { _tag: "Frame", session, sequence, header: header.decode(reader), data: elements(kind, reader) }
      }
    }
  }
})

/** The rest of the message, copied to a position where a receiver can view it as elements of any width. */
const elements = (kind: number, reader: Reader): Elements => {
  const array = classes[kind - firstFrame] ?? reader.fail("elements of an unknown kind or byte order")
  const bytes = reader.raw(reader.remaining)
  const width = array.BYTES_PER_ELEMENT
  if (bytes.length % width !== 0) reader.fail(`half an element of ${width} bytes`)
  const { buffer, byteOffset } = bytes.byteOffset % 8 === 0 ? bytes : bytes.slice()
  return new array(buffer as ArrayBuffer, byteOffset, bytes.length / width) // the reader copies into its own buffers
}
