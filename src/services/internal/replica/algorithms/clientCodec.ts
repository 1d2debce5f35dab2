/**
 * The codecs of requests and answers of clients, which every consensus algorithm forwards between its nodes. The number
 * of a kind is the format: never reuse one.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import { isNodeId } from "../../../../core/NodeId.js"
import type { RequestId } from "../../../../core/Protocol.js"
import { requestId } from "../../../../core/Protocol.js"
import type { Codec, Reader, Writer } from "../../../../network/Codec.js"
import type { Operation, Reply, Request } from "../../../../protocols/replication/Types.js"

/** The requests of clients. */
export const requestCodec = <C>(command: Codec<C>): Codec<Request<C>> => ({
  encode: (request, writer) => {
    switch (request._tag) {
      case "OpenSession":
        return writer.u8(0)
      case "Propose":
        writer.u8(1)
        writer.varint(request.session)
        writer.varint(request.sequence)
        writer.varint(request.lowest)
        return command.encode(request.command, writer)
      case "Read":
        return writer.u8(request.byLease === true ? 3 : 2)
    }
  },
  decode: (reader) => {
    const kind = reader.u8()
    switch (kind) {
      case 0:
        return { _tag: "OpenSession" }
      case 1:
        return {
          _tag: "Propose",
          session: reader.varint(),
          sequence: reader.varint(),
          lowest: reader.varint(),
          command: command.decode(reader)
        }
      case 2:
        return { _tag: "Read" }
      case 3:
        return { _tag: "Read", byLease: true }
      default:
        return reader.fail(`unknown kind of request: ${kind}`)
    }
  }
})

/**
 * The answers to clients. A result of more than `maxBytes`, which no message could carry, is left out: the node of the
 * client then answers from its own replica, which keeps the result for retries (`../client/Client.ts`).
 */
export const replyCodec = <R>(result: Codec<R>, maxBytes = Infinity): Codec<Reply<R>> => ({
  encode: (reply, writer) => {
    switch (reply._tag) {
      case "SessionOpened":
        writer.u8(0)
        return writer.varint(reply.session)
      case "Applied": {
        const start = writer.length
        writer.u8(1)
        writer.varint(reply.index)
        result.encode(reply.result, writer)
        if (writer.length - start <= maxBytes) return
        writer.truncate(start)
        writer.u8(4)
        return writer.varint(reply.index)
      }
      case "SessionExpired":
        return writer.u8(2)
      case "SessionSuperseded":
        return writer.u8(3)
      case "Readable":
        writer.u8(reply.byLease === true ? 8 : 4)
        return writer.varint(reply.index)
      case "NotLeader":
        writer.u8(5)
        return writeNode(reply.leader, writer)
      case "Overloaded":
        return writer.u8(6)
      case "LeadershipLost":
        return writer.u8(7)
    }
  },
  decode: (reader) => {
    const kind = reader.u8()
    switch (kind) {
      case 0:
        return { _tag: "SessionOpened", session: reader.varint() }
      case 1:
        return { _tag: "Applied", index: reader.varint(), result: result.decode(reader) }
      case 2:
        return { _tag: "SessionExpired" }
      case 3:
        return { _tag: "SessionSuperseded" }
      case 4:
        return { _tag: "Readable", index: reader.varint() }
      case 5:
        return { _tag: "NotLeader", leader: readNode(reader) }
      case 6:
        return { _tag: "Overloaded" }
      case 7:
        return { _tag: "LeadershipLost" }
      case 8:
        return { _tag: "Readable", index: reader.varint(), byLease: true }
      default:
        return reader.fail(`unknown kind of reply: ${kind}`)
    }
  }
})

/** The part of a log entry about clients, after the kind of the entry: 1 opens a session, 2 has a command. */
export const operationCodec = <C>(command: Codec<C>) => ({
  encode: (entry: Operation<C> & { readonly term: number }, writer: Writer): void => {
    writer.u8(entry._tag === "OpenSession" ? 1 : 2)
    writer.varint(entry.term)
    if (entry._tag === "OpenSession") return
    writer.varint(entry.session)
    writer.varint(entry.sequence)
    writer.varint(entry.lowest)
    command.encode(entry.command, writer)
  },
  decode: (kind: number, term: number, reader: Reader): Operation<C> & { readonly term: number } =>
    kind === 1
      ? { _tag: "OpenSession", term }
      : kind === 2
      ? {
        _tag: "Command",
        term,
        session: reader.varint(),
        sequence: reader.varint(),
        lowest: reader.varint(),
        command: command.decode(reader)
      }
      : reader.fail(`unknown kind of entry: ${kind}`)
})

/** No node has an empty id. */
export const writeNode = (node: NodeId | undefined, writer: Writer): void => writer.string(node ?? "")

export const readNode = (reader: Reader): NodeId | undefined => {
  const node = reader.string()
  return node === "" ? undefined : isNodeId(node) ? node : reader.fail("no node id")
}

export const readSomeNode = (reader: Reader): NodeId => readNode(reader) ?? reader.fail("no node id")

export const readId = (reader: Reader): RequestId => {
  const id = reader.varint()
  return requestId(Math.floor(id / 0x100000000), id % 0x100000000)
}
