/**
 * The notes that the nodes on a shared log exchange, in a separate log: which nodes run, their release and Schemas, the
 * leader, and digests of states.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import { CodecError, Reader, Writer } from "../../../network/Codec.js"
import { readSomeNode } from "../replica/algorithms/clientCodec.js"

/** A node reports that it runs. */
export interface Greeting {
  readonly _tag: "Greeting"
  readonly from: NodeId
  /** As in `PeerSpeech`. */
  readonly protocol: number
  readonly declaration: string
  /** The term in which the node leads, or 0. */
  readonly term: number
}

export type Note =
  | Greeting
  | { readonly _tag: "Farewell"; readonly from: NodeId }
  | { readonly _tag: "Mail"; readonly from: NodeId; readonly to: NodeId; readonly bytes: Uint8Array }

const GREETING = 1
const FAREWELL = 2
const MAIL = 3

export const encodeNote = (note: Note): Uint8Array => {
  const writer = new Writer(256)
  switch (note._tag) {
    case "Greeting":
      writer.u8(GREETING)
      writer.string(note.from)
      writer.varint(note.protocol)
      writer.string(note.declaration)
      writer.varint(note.term)
      break
    case "Farewell":
      writer.u8(FAREWELL)
      writer.string(note.from)
      break
    case "Mail":
      writer.u8(MAIL)
      writer.string(note.from)
      writer.string(note.to)
      writer.blob(note.bytes)
  }
  return writer.finish()
}

/** Returns `undefined` for a note that this release does not know. */
export const decodeNote = (bytes: Uint8Array): Note | undefined => {
  const reader = new Reader(bytes)
  try {
    switch (reader.u8()) {
      case GREETING:
        return {
          _tag: "Greeting",
          from: readSomeNode(reader),
          protocol: reader.varint(),
          declaration: reader.string(),
          term: reader.varint()
        }
      case FAREWELL:
        return { _tag: "Farewell", from: readSomeNode(reader) }
      case MAIL:
        return { _tag: "Mail", from: readSomeNode(reader), to: readSomeNode(reader), bytes: reader.blob() }
      default:
        return undefined
    }
  } catch (error) {
    if (error instanceof CodecError) return undefined
    throw error
  }
}
