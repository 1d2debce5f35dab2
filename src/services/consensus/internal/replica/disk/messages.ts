/**
 * The messages with which a member requests a copy of another one's state on disk. Only a member that keeps its state
 * on disk, too, receives them.
 *
 * @internal
 */
import type { Codec } from "../../../../../network/Codec.js"
import { blob, boolean, constant, convert, varint } from "../../../../../network/codec/combinators.js"
import { sideKind, withSideMessages } from "../sideMessages.js"

/** Requests a piece of copy `id`. The first one is 0, and begins the copy. */
export class PieceWanted {
  constructor(readonly id: number, readonly piece: number) {}
}

/** The answer. It has no bytes if the copy no longer exists. The bytes of the end are a summary of the copy. */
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

const none = new Uint8Array(0)

const place = { id: varint, piece: varint }
const sent = {
  ...place,
  isEnd: boolean,
  bytes: convert(blob, (bytes) => bytes.length === 0 ? undefined : bytes, (bytes) => bytes ?? none)
}

const kinds = [
  sideKind(245, PieceSent, { ...sent, isPart: constant(true) }, ({ isPart }) => isPart),
  sideKind(248, PieceWanted, place),
  sideKind(249, PieceSent, { ...sent, isPart: constant(false) })
]

/** Adds these messages to the codec of a replica's messages. */
export const withPieces = <M>(messages: Codec<M>): Codec<M> => withSideMessages(messages, kinds)
