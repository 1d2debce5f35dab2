/**
 * Sends a message in parts if the network cannot carry it whole. The size of a view change of PBFT depends on the
 * number of replicas and on the distance of checkpoints, so no limit on commands can bound it. Nor does such a limit
 * bound the signatures in a batch.
 *
 * The receiver collects parts by the digest of their message. So the repetitions of a message complete each other on
 * a lossy link.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import type { NodeId } from "../../../../../core/NodeId.js"
import { decodeSync, encodeSync } from "../../../../../network/Codec.js"
import { blob, varint } from "../../../../../network/codec/combinators.js"
import type { JoinOptions, NetworkService } from "../../../../../network/Network.js"
import { contentLimitOf } from "../limits.js"
import { sideKind, withSideMessages } from "../sideMessages.js"

export class MessagePart {
  constructor(readonly digest: number, readonly index: number, readonly count: number, readonly bytes: Uint8Array) {}
}

const partKind = sideKind(253, MessagePart, { digest: varint, index: varint, count: varint, bytes: blob })

/** The most bytes that the fields of a part need on the wire, and what a part costs in memory besides its content. */
const headBytes = 32
const upkeepBytes = 128

/** A sender repeats its view change and its last new view. */
const maxIncomplete = 2

interface Incomplete {
  readonly count: number
  readonly parts: Map<number, Uint8Array>
  bytes: number
}

/** The incomplete messages of one sender. A faulty one cannot fill the memory. */
class Assembly {
  private readonly messages = new Map<number, Incomplete>()

  constructor(private readonly maxBytes: number) {}

  /** Returns the message that this part completes. */
  add({ bytes, count, digest, index }: MessagePart): Uint8Array | undefined {
    const { messages } = this
    const message = messages.get(digest) ?? { count, parts: new Map<number, Uint8Array>(), bytes: 0 }
    if (index >= message.count || message.parts.has(index)) return undefined
    messages.delete(digest)
    message.bytes += bytes.length + upkeepBytes
    if (message.bytes > this.maxBytes) return undefined
    const { parts } = message
    parts.set(index, Uint8Array.from(bytes))
    if (parts.size === message.count) return Buffer.concat(Array.from(parts, (_, i) => parts.get(i)!))
    messages.set(digest, message)
    if (messages.size > maxIncomplete) messages.delete(messages.keys().next().value!)
    return undefined
  }
}

const partsOf = (whole: Uint8Array, size: number): ReadonlyArray<MessagePart> => {
  const digest = createHash("sha256").update(whole).digest().readUIntBE(0, 6)
  const count = Math.ceil(whole.length / size)
  return Array.from(
    { length: count },
    (_, index) => new MessagePart(digest, index, count, whole.subarray(index * size, (index + 1) * size))
  )
}

export interface PartOptions {
  /** The nodes whose parts are collected. */
  readonly nodes: ReadonlyArray<NodeId>
  /** Whether a message may be too long. Only these are measured. */
  readonly mayBeLong: (message: unknown) => boolean
  /** The most memory that one incomplete message may take. */
  readonly maxBytes: number
}

export const inParts = (network: NetworkService, { maxBytes, mayBeLong, nodes }: PartOptions): NetworkService => ({
  stats: network.stats,
  maxMessageBytes: network.maxMessageBytes,
  join: <M>(options: JoinOptions<M>) =>
    Effect.suspend(() => {
      const { codec } = options
      const { maxMessageBytes = Infinity } = network
      const assemblies = new Map(nodes.map((node) => [node, new Assembly(maxBytes)]))
      const receive = (from: NodeId, message: M): void => {
        if (!(message instanceof MessagePart)) return options.receive(from, message)
        const whole = assemblies.get(from)?.add(message)
        const decoded = whole && Result.try(() => decodeSync(codec, whole)) // a faulty node may send any bytes
        if (decoded !== undefined && Result.isSuccess(decoded)) options.receive(from, decoded.success)
      }
      const joining = network.join({ ...options, codec: withSideMessages(codec, [partKind]), receive })
      return Effect.map(joining, (endpoint) => ({
        ...endpoint,
        send: (to: NodeId, message: M) => {
          const whole = maxMessageBytes < Infinity && mayBeLong(message) ? encodeSync(codec, message) : undefined
          if (whole === undefined || whole.length <= maxMessageBytes) return endpoint.send(to, message)
          const size = Math.max(1, contentLimitOf(network).bytes - headBytes)
          for (const part of partsOf(whole, size)) endpoint.send(to, part as M) // the codec has this kind
        }
      }))
    })
})
