/**
 * The messages about the network itself that a node sends to the peers that it has dialled: its heartbeat interval, its
 * own address, and the addresses of the nodes that it is connected to. Its last message says that it leaves.
 *
 * Such a message uses a channel that no endpoint can join. Its text is JSON.
 *
 * A node passes on only the addresses of connected nodes. So an outdated address is no longer sent, and no clock or
 * counter has to decide which of two is newer.
 */
import * as Schema from "effect/Schema"
import type { NodeId } from "../../../core/NodeId.js"
import { Reader } from "../../Bytes.js"
import type { Codec } from "../../Codec.js"
import type { Address } from "../../TcpOptions.js"
import { PeerAddress } from "./addressBook.js"

/** Node ids, and so the names of channels, have no control characters. */
export const controlChannel = "\0network"

/** The number of heartbeats within the time after which a silent connection is closed. */
export const beats = 3

const ControlMessage = Schema.fromJsonString(Schema.Struct({
  /** The milliseconds between two heartbeats. */
  beatMillis: Schema.Number.check(Schema.isGreaterThan(0, { identifier: "Positive" })),
  /** Contains the sender's own address. */
  nodes: Schema.Record(Schema.String, PeerAddress),
  /** The sender closes its network. */
  isLeaving: Schema.optional(Schema.Boolean),
  /** The sender's `equalLimits` on a channel. They are text, because JSON has no infinity. */
  limits: Schema.optional(Schema.Struct({
    channel: Schema.String,
    values: Schema.Record(Schema.String, Schema.String)
  }))
}))
export type ControlMessage = typeof ControlMessage.Type

const encode = Schema.encodeSync(ControlMessage)
const decode = Schema.decodeSync(ControlMessage)

export const controlCodec: Pick<Codec<ControlMessage>, "encode"> = {
  encode: (message, writer) => writer.string(encode(message))
}

/** Throws for any other text. */
export const readControl = (data: Uint8Array, start: number, end: number): ControlMessage =>
  decode(new Reader(data, start, end).string())

const isLoopback = (host: string): boolean => host === "localhost" || host === "::1" || /^(::ffff:)?127\./.test(host)
export const isAnywhere = (host: string): boolean => host === "0.0.0.0" || host === "::"
export const isLinkLocal = (host: string): boolean => /^fe[89ab][0-9a-f]:/i.test(host)

/**
 * The addresses in a form that a peer at the host `to` can use. A loopback address and the zone of an IPv6 address are
 * valid only on their own machine. `own` is always included, because the peer sees where the connection comes from.
 */
export const forPeer = (
  nodes: Iterable<readonly [NodeId, Address]>,
  own: NodeId,
  to: string
): ControlMessage["nodes"] =>
  Object.fromEntries(
    [...nodes]
      .filter(([node, { host }]) => node === own || isLoopback(to) || !isLoopback(host))
      .map(([node, { host, port }]) => [node, { host: host.replace(/%.*$/, ""), port }])
  )

/** An address that a peer at the host `from` sent. `isOwn` says whether it is the peer's own address. */
export const fromPeer = ({ host, port }: Address, from: string, isOwn: boolean): Address => {
  const isElsewhere = isAnywhere(host) || (isLoopback(host) && !isLoopback(from))
  if (isOwn && isElsewhere) return { host: from, port }
  const zone = isLinkLocal(host) ? /%.*$/.exec(from)?.[0] ?? "" : ""
  return { host: host + zone, port }
}
