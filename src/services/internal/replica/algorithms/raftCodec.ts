/**
 * The codecs of Raft for messages and the disk. They are written by hand, because every node encodes and decodes each
 * command several times. A property test checks that `decode(encode(x)) = x`, and that any other bytes give a
 * `CodecError`. The number of a kind is the format: never reuse one.
 *
 * @internal
 */
import { finished } from "../../../../codec/pages/content.js"
import type { Codec, Reader, Writer } from "../../../../network/Codec.js"
import type { Durable, Entry, Message, Record, Snapshot } from "../../../../protocols/raft/Types.js"
import type { Reply, Request } from "../../../../protocols/replication/Types.js"
import { operationCodec, readId, readNode, readSomeNode, replyCodec, requestCodec, writeNode } from "./clientCodec.js"
import { logSteps, readEntries, readLog, writeEntries } from "./logCodec.js"
import {
  administeredCodec,
  administrationCodec,
  isAdministered,
  readConfiguration,
  readDisks,
  readHello,
  readKnown,
  readPlaced,
  writeConfiguration,
  writeDisks,
  writeGreeting,
  writePlaced
} from "./membershipCodec.js"

/** A codec of entries, based on one of commands. */
export const entryCodec = <C>(command: Codec<C>): Codec<Entry<C>> => {
  const operation = operationCodec(command)
  return {
    encode: (entry, writer) => {
      switch (entry._tag) {
        case "NoOp":
          writer.u8(0)
          return writer.varint(entry.term)
        case "Configuration":
          writer.u8(3)
          writer.varint(entry.term)
          return writeConfiguration(entry, writer)
        default:
          return operation.encode(entry, writer)
      }
    },
    decode: (reader) => {
      const kind = reader.u8()
      const term = reader.varint()
      switch (kind) {
        case 0:
          return { _tag: "NoOp", term }
        case 3:
          return { _tag: "Configuration", term, ...readConfiguration(reader) }
        default:
          return operation.decode(kind, term, reader)
      }
    }
  }
}

/** The records of the journal. */
export const recordCodec = <C>(entry: Codec<Entry<C>>): Codec<Record<C>> => ({
  encode: (record, writer) => {
    switch (record._tag) {
      case "Term":
        writer.u8(0)
        writer.varint(record.term)
        return writeNode(record.votedFor, writer)
      case "Append":
        writer.u8(1)
        writer.varint(record.index)
        return writeEntries(entry, record.entries, writer)
      case "Snapshot":
        writer.u8(3)
        writeSnapshot(record.snapshot, writer)
        return writer.varint(record.floor)
      case "Disk":
        writer.u8(4)
        writer.string(record.node)
        return writer.varint(record.disk)
    }
  },
  decode: (reader) => {
    const kind = reader.u8()
    switch (kind) {
      case 0:
        return { _tag: "Term", term: reader.varint(), votedFor: readNode(reader) }
      case 1:
        return { _tag: "Append", index: reader.varint(), entries: readEntries(entry, reader) }
      case 3:
        return { _tag: "Snapshot", snapshot: readSnapshot(reader), floor: reader.varint() }
      case 4:
        return { _tag: "Disk", node: readSomeNode(reader), disk: reader.varint() }
      default:
        return reader.fail(`unknown kind of record: ${kind}`)
    }
  }
})

/** The content of a checkpoint. */
export const durableCodec = <C>(
  entry: Codec<Entry<C>>
): Codec<Durable<C>> & Pick<Required<Codec<Durable<C>>>, "decodeSteps" | "steps"> => ({
  steps: (durable, writer) => durableSteps(entry, durable, writer),
  encode: (durable, writer) => {
    for (const _ of durableSteps(entry, durable, writer)) continue
  },
  decodeSteps: (reader) => readDurable(entry, reader),
  decode: (reader) => finished(readDurable(entry, reader))
})

function* readDurable<C>(entry: Codec<Entry<C>>, reader: Reader): Generator<void, Durable<C>> {
  const term = reader.varint()
  const votedFor = readNode(reader)
  const snapshot = reader.boolean() ? readSnapshot(reader) : undefined
  const log = yield* readLog(entry, reader)
  return { term, votedFor, log, snapshot, disks: readDisks(reader) }
}

/** What messages contain, for the types of an application. */
interface Parts<C, R> {
  readonly entry: Codec<Entry<C>>
  readonly request: Codec<Request<C>>
  readonly reply: Codec<Reply<R>>
  /** The layout of the sender's images, if it differs from that of this node. */
  readonly layout: string | undefined
}

/**
 * The messages between nodes. `layout` is that of the images of a sender whose layout differs from this node. Results
 * of more than `maxResultBytes` are left out.
 */
export const messageCodec = <C, R>(
  command: Codec<C>,
  result: Codec<R>,
  layout?: string,
  maxResultBytes?: number
): Codec<Message<C, R>> => {
  const parts: Parts<C, R> = {
    entry: entryCodec(command),
    request: requestCodec(command),
    reply: replyCodec(result, maxResultBytes),
    layout
  }
  return {
    encode: (message, writer) => writeMessage(parts, message, writer),
    decode: (reader) => readMessage(parts, reader)
  }
}

const writeMessage = <C, R>({ entry, reply, request }: Parts<C, R>, message: Message<C, R>, writer: Writer): void => {
  switch (message._tag) {
    case "RequestVote":
      writer.u8(0)
      writer.varint(message.term)
      writer.varint(message.lastIndex)
      writer.varint(message.lastTerm)
      return writer.u8(message.preVote ? 1 : message.isTransfer === true ? 2 : 0)
    case "Vote":
      writer.u8(1)
      writer.varint(message.term)
      writer.boolean(message.granted)
      return writer.boolean(message.preVote)
    case "Append":
      writer.u8(2)
      writer.varint(message.term)
      writer.varint(message.prevIndex)
      writer.varint(message.prevTerm)
      writer.varint(message.commit)
      return writeEntries(entry, message.entries, writer)
    case "Appended":
      writer.u8(3)
      writer.varint(message.term)
      return writer.varint(message.match)
    case "Rejected":
      writer.u8(4)
      writer.varint(message.term)
      writer.varint(message.prevIndex)
      writer.varint(message.hintIndex)
      return writer.varint(message.hintTerm)
    case "Heartbeat":
      writer.u8(5)
      writer.varint(message.term)
      writer.varint(message.commit)
      return writer.varint(message.position)
    case "Alive":
      writer.u8(6)
      writer.varint(message.term)
      return writer.varint(message.position)
    case "SnapshotChunk":
      writer.u8(11)
      writer.varint(message.term)
      writer.varint(message.index)
      writer.varint(message.snapshotTerm)
      writePlaced(message.placed, writer)
      writer.varint(message.size)
      writer.string(message.digest)
      writer.varint(message.offset)
      return writer.blob(message.data)
    case "SnapshotReceived":
      writer.u8(8)
      writer.varint(message.term)
      writer.varint(message.index)
      return writer.varint(message.offset)
    case "Forward":
      if (message.request._tag === "ChangeMembership" || message.request._tag === "TransferLeadership") {
        writer.u8(13)
        writer.varint(message.id)
        return administrationCodec.encode(message.request, writer)
      }
      writer.u8(9)
      writer.varint(message.id)
      return request.encode(message.request, writer)
    case "Forwarded":
      if (isAdministered(message.reply)) {
        writer.u8(14)
        writer.varint(message.id)
        return administeredCodec.encode(message.reply, writer)
      }
      writer.u8(10)
      writer.varint(message.id)
      return reply.encode(message.reply, writer)
    case "TimeoutNow":
      writer.u8(12)
      return writer.varint(message.term)
    case "Hello":
      writer.u8(15)
      return writeGreeting(message, writer)
    case "Known":
      writer.u8(17)
      return writeGreeting(message, writer)
    case "Welcome":
      writer.u8(16)
      writer.varint(message.term)
      return writer.varint(message.disk)
  }
}

const readMessage = <C, R>({ entry, layout, reply, request }: Parts<C, R>, reader: Reader): Message<C, R> => {
  const kind = reader.u8()
  if (kind === 9) return { _tag: "Forward", id: readId(reader), request: request.decode(reader) }
  if (kind === 10) return { _tag: "Forwarded", id: readId(reader), reply: reply.decode(reader) }
  if (kind === 13) return { _tag: "Forward", id: readId(reader), request: administrationCodec.decode(reader) }
  if (kind === 14) return { _tag: "Forwarded", id: readId(reader), reply: administeredCodec.decode(reader) }
  if (kind === 15) return readHello(reader)
  if (kind === 17) return readKnown(reader)
  const term = reader.varint()
  switch (kind) {
    case 0: {
      const ballot = { _tag: "RequestVote", term, lastIndex: reader.varint(), lastTerm: reader.varint() } as const
      const way = reader.u8()
      if (way > 2) return reader.fail(`unknown kind of vote request: ${way}`)
      return way === 2 ? { ...ballot, preVote: false, isTransfer: true } : { ...ballot, preVote: way === 1 }
    }
    case 1:
      return { _tag: "Vote", term, granted: reader.boolean(), preVote: reader.boolean() }
    case 2: {
      const prevIndex = reader.varint()
      const prevTerm = reader.varint()
      const commit = reader.varint()
      return { _tag: "Append", term, prevIndex, prevTerm, entries: readEntries(entry, reader), commit }
    }
    case 3:
      return { _tag: "Appended", term, match: reader.varint() }
    case 4:
      return {
        _tag: "Rejected",
        term,
        prevIndex: reader.varint(),
        hintIndex: reader.varint(),
        hintTerm: reader.varint()
      }
    case 5:
      return { _tag: "Heartbeat", term, commit: reader.varint(), position: reader.varint() }
    case 6:
      return { _tag: "Alive", term, position: reader.varint() }
    case 11:
      return {
        _tag: "SnapshotChunk",
        term,
        index: reader.varint(),
        snapshotTerm: reader.varint(),
        placed: readPlaced(reader),
        size: reader.varint(),
        digest: reader.string(),
        offset: reader.varint(),
        data: reader.blob(),
        ...(layout !== undefined && { layout })
      }
    case 8:
      return { _tag: "SnapshotReceived", term, index: reader.varint(), offset: reader.varint() }
    case 12:
      return { _tag: "TimeoutNow", term }
    case 16:
      return { _tag: "Welcome", term, disk: reader.varint() }
    default:
      return reader.fail(`unknown kind of message: ${kind}`)
  }
}

/** The number of snapshot bytes that are written in one step. */
const snapshotStepBytes = 65_536

function* durableSteps<C>(
  entry: Codec<Entry<C>>,
  { disks = [], log, snapshot, term, votedFor }: Durable<C>,
  writer: Writer
): Iterable<void> {
  writer.varint(term)
  writeNode(votedFor, writer)
  writer.boolean(snapshot !== undefined)
  if (snapshot !== undefined) {
    const { data } = snapshot
    writeSnapshotHead(snapshot, writer)
    for (let at = 0; at < data.length; at += snapshotStepBytes) {
      writer.raw(data.subarray(at, at + snapshotStepBytes))
      yield
    }
  }
  yield* logSteps(entry, log, writer)
  writeDisks(disks, writer)
}

const writeSnapshot = (snapshot: Snapshot, writer: Writer): void => {
  writeSnapshotHead(snapshot, writer)
  writer.raw(snapshot.data)
}

const writeSnapshotHead = ({ data, index, placed, term }: Snapshot, writer: Writer): void => {
  writer.varint(index)
  writer.varint(term)
  writePlaced(placed, writer)
  writer.varint(data.length)
}

const readSnapshot = (reader: Reader): Snapshot => ({
  index: reader.varint(),
  term: reader.varint(),
  placed: readPlaced(reader),
  data: reader.blob()
})
