/**
 * The codecs of requests and answers of clients, which every consensus algorithm forwards between its nodes.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import { isNodeId } from "../../../../../core/NodeId.js"
import type { RequestId } from "../../../../../core/Protocol.js"
import { requestId } from "../../../../../core/Protocol.js"
import type { Layout } from "../../../../../network/codec/combinators.js"
import { constant, convert, refine, string, union, varint } from "../../../../../network/codec/combinators.js"
import type { Operation, Reply, Request } from "../../../../../protocols/replication/Types.js"
import { noteReplyBytes } from "./payload.js"

/** No node has an empty id. */
export const nodeOrNone = refine(
  convert<string | undefined, string>(string, (text) => text || undefined, (node) => node ?? ""),
  (node): node is NodeId | undefined => node === undefined || isNodeId(node),
  "no node id"
)

export const id: Layout<RequestId> = convert(
  varint,
  (both) => requestId(Math.floor(both / 0x100000000), both % 0x100000000),
  (both) => both
)

/** A command, and its place in a session. */
export const commandFields = <C>(command: Layout<C>) => ({ session: varint, sequence: varint, lowest: varint, command })

const byLease = constant(true)

/** The requests of clients. */
export const requestCodec = <C>(command: Layout<C>): Layout<Request<C>> =>
  union<Request<C>>("request", {
    OpenSession: [0, {}],
    Propose: [1, commandFields(command)],
    Read: { any: [[3, { byLease }, (read) => read.byLease === true], [2, {}]] }
  })

/**
 * The answers to clients. A result of more than `maxBytes`, which no message could carry, is left out: the node of the
 * client then answers from its own replica, which keeps the result for retries (`../client/Client.ts`).
 */
export const replyCodec = <R>(result: Layout<R>, maxBytes = Infinity): Layout<Reply<R>> => {
  const whole = union<Reply<R>>("reply", {
    SessionOpened: [0, { session: varint }],
    Applied: [1, { index: varint, result }],
    SessionExpired: [2, {}],
    SessionSuperseded: [3, {}],
    Readable: { any: [[8, { index: varint, byLease }, (reply) => reply.byLease === true], [4, { index: varint }]] },
    NotLeader: [5, { leader: nodeOrNone }],
    Overloaded: [6, {}],
    LeadershipLost: [7, {}]
  })
  return {
    encode: (reply, writer) => {
      const start = writer.length
      whole.encode(reply, writer)
      if (reply._tag !== "Applied") return
      if (writer.length - start <= maxBytes) return noteReplyBytes(reply, writer.length - start)
      writer.truncate(start)
      whole.encode({ _tag: "Readable", index: reply.index }, writer)
    },
    decode: (reader) => {
      const start = reader.offset
      const reply = whole.decode(reader)
      noteReplyBytes(reply, reader.offset - start)
      return reply
    }
  }
}

/** The kinds of log entries that come from clients. */
export const operationKinds = <C>(command: Layout<C>) =>
  ({ OpenSession: [1, { term: varint }], Command: [2, { term: varint, ...commandFields(command) }] }) as const

/** These entries in a log that has no others. */
export const operationCodec = <C>(command: Layout<C>) =>
  union<Operation<C> & { readonly term: number }>("entry", operationKinds(command))
