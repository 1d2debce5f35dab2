/**
 * The notes that the nodes on a shared log exchange, in a separate log: which nodes run, their release and Schemas, the
 * leader, and digests of states.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import { CodecError, encodeSync, Reader } from "../../../../network/Codec.js"
import { blob, nodeId, string, union, varint } from "../../../../network/codec/combinators.js"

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

const codec = union<Note>("note", {
  Greeting: [1, { from: nodeId, protocol: varint, declaration: string, term: varint }],
  Farewell: [2, { from: nodeId }],
  Mail: [3, { from: nodeId, to: nodeId, bytes: blob }]
})

export const encodeNote = (note: Note): Uint8Array => encodeSync(codec, note)

/** Returns `undefined` for a note that this release does not know. */
export const decodeNote = (bytes: Uint8Array): Note | undefined => {
  try {
    return codec.decode(new Reader(bytes))
  } catch (error) {
    if (error instanceof CodecError) return undefined
    throw error
  }
}
