/**
 * The messages by which a node that has lost its state gets the snapshot of another member.
 *
 * @internal
 */
import type { Codec } from "../../../../../network/Codec.js"
import type { Layout } from "../../../../../network/codec/combinators.js"
import { blob, oneOf, string, struct, varint } from "../../../../../network/codec/combinators.js"
import { sideKind, withSideMessages } from "../sideMessages.js"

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

const part = struct<Part>({ head: blob, size: varint, digest: string, offset: varint, data: blob })
const answer = oneOf("offer", ["none", "damaged", "part"])

const offer: Layout<SnapshotOffered["offer"]> = {
  encode: (value, writer) => {
    answer.encode(typeof value === "string" ? value : "part", writer)
    if (typeof value !== "string") part.encode(value, writer)
  },
  decode: (reader) => {
    const value = answer.decode(reader)
    return value === "part" ? part.decode(reader) : value
  }
}

const kinds = [
  sideKind(240, SnapshotWanted, { least: varint, offset: varint }),
  sideKind(241, SnapshotOffered, { offer })
]

/** Adds these messages to the codec of a replica's messages. */
export const withRepairs = <M>(messages: Codec<M>): Codec<M> => withSideMessages(messages, kinds)
