/**
 * The codecs of Multi-Paxos for messages and the disk. They are written by hand, because every node encodes and decodes
 * each command several times. A property test checks that `decode(encode(x)) = x`, and that any other bytes give a
 * `CodecError`. The number of a kind is the format: never reuse one.
 *
 * @internal
 */
import { finished } from "../../../../codec/pages/content.js"
import type { Codec, Reader, Writer } from "../../../../network/Codec.js"
import type { Durable, Entry, Epoch, Message, Record, Snapshot } from "../../../../protocols/multi-paxos/Types.js"
import type { Reply, Request } from "../../../../protocols/replication/Types.js"
import { operationCodec, readId, readSomeNode, replyCodec, requestCodec } from "./clientCodec.js"
import { imageSteps, logSteps, readEntries, readImage, readLog, writeEntries } from "./logCodec.js"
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
        case "Seal":
          writer.u8(0)
          return writer.varint(entry.term)
        case "StopSign":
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
          return { _tag: "Seal", term }
        case 3:
          return { _tag: "StopSign", term, ...readConfiguration(reader) }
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
      case "Promise":
        writer.u8(0)
        return writer.varint(record.ballot)
      case "Accept":
        writer.u8(1)
        writer.varint(record.index)
        return writeEntries(entry, record.entries, writer)
      case "Snapshot":
        writer.u8(3)
        for (const _ of snapshotSteps(record.snapshot, writer)) continue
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
        return { _tag: "Promise", ballot: reader.varint() }
      case 1:
        return { _tag: "Accept", index: reader.varint(), entries: readEntries(entry, reader) }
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
  const promised = reader.varint()
  const snapshot = reader.boolean() ? readSnapshot(reader) : undefined
  const log = yield* readLog(entry, reader)
  const disks = reader.remaining === 0 ? undefined : readDisks(reader) // checkpoints may end with the log
  return { promised, snapshot, log, disks }
}

function* durableSteps<C>(
  entry: Codec<Entry<C>>,
  { disks, log, promised, snapshot }: Durable<C>,
  writer: Writer
): Iterable<void> {
  writer.varint(promised)
  writer.boolean(snapshot !== undefined)
  if (snapshot !== undefined) yield* snapshotSteps(snapshot, writer)
  yield* logSteps(entry, log, writer)
  if (disks !== undefined) writeDisks(disks, writer)
}

function* snapshotSteps(snapshot: Snapshot, writer: Writer): Iterable<void> {
  writeEpoch(snapshot.epoch, writer)
  yield* imageSteps(snapshot, writer)
}

const readSnapshot = (reader: Reader): Snapshot => ({ epoch: readEpoch(reader), ...readImage(reader) })

const writeEpoch = (epoch: Epoch, writer: Writer): void => {
  writer.varint(epoch.number)
  writePlaced(epoch, writer)
}

const readEpoch = (reader: Reader): Epoch => ({ number: reader.varint(), ...readPlaced(reader) })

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
    case "Beat":
      writer.u8(13)
      writer.varint(message.ballot)
      return writer.varint(message.beat)
    case "Alive":
      writer.u8(14)
      writer.varint(message.beat)
      writer.varint(message.own)
      writer.varint(message.leader)
      writer.boolean(message.isServed)
      return writer.varint(message.decided)
    case "Prepare":
      writer.u8(2)
      return writer.varint(message.ballot)
    case "Promise":
      writer.u8(3)
      writer.varint(message.ballot)
      writer.varint(message.accepted)
      writer.varint(message.last)
      return writer.varint(message.decided)
    case "Refused":
      writer.u8(4)
      return writer.varint(message.promised)
    case "Pull":
      writer.u8(5)
      writer.varint(message.ballot)
      writer.varint(message.index)
      return writer.varint(message.offset)
    case "Suffix":
      writer.u8(6)
      writer.varint(message.ballot)
      writer.varint(message.prevIndex)
      return writeEntries(entry, message.entries, writer)
    case "Accept":
      writer.u8(7)
      writer.varint(message.ballot)
      writer.varint(message.prevIndex)
      writer.varint(message.decided)
      writer.varint(message.position)
      return writeEntries(entry, message.entries, writer)
    case "Accepted":
      writer.u8(8)
      writer.varint(message.ballot)
      writer.varint(message.match)
      return writer.varint(message.position)
    case "Missing":
      writer.u8(9)
      writer.varint(message.ballot)
      writer.varint(message.prevIndex)
      return writer.varint(message.match)
    case "Image":
      writer.u8(15)
      writer.varint(message.ballot)
      writer.varint(message.index)
      writer.varint(message.term)
      writeEpoch(message.epoch, writer)
      writer.varint(message.size)
      writer.string(message.digest)
      writer.varint(message.offset)
      return writer.blob(message.data)
    case "Stand":
      writer.u8(16)
      return writer.varint(message.ballot)
    case "Hello":
      writer.u8(19)
      return writeGreeting(message, writer)
    case "Known":
      writer.u8(20)
      return writeGreeting(message, writer)
    case "Welcome":
      writer.u8(21)
      writer.varint(message.disk)
      return writer.varint(message.ballot)
    case "Forward":
      if (message.request._tag === "ChangeMembership" || message.request._tag === "TransferLeadership") {
        writer.u8(17)
        writer.varint(message.id)
        return administrationCodec.encode(message.request, writer)
      }
      writer.u8(11)
      writer.varint(message.id)
      return request.encode(message.request, writer)
    case "Forwarded":
      if (isAdministered(message.reply)) {
        writer.u8(18)
        writer.varint(message.id)
        return administeredCodec.encode(message.reply, writer)
      }
      writer.u8(12)
      writer.varint(message.id)
      return reply.encode(message.reply, writer)
  }
}

const readMessage = <C, R>({ entry, layout, reply, request }: Parts<C, R>, reader: Reader): Message<C, R> => {
  const kind = reader.u8()
  switch (kind) {
    case 2:
      return { _tag: "Prepare", ballot: reader.varint() }
    case 3:
      return {
        _tag: "Promise",
        ballot: reader.varint(),
        accepted: reader.varint(),
        last: reader.varint(),
        decided: reader.varint()
      }
    case 4:
      return { _tag: "Refused", promised: reader.varint() }
    case 5:
      return { _tag: "Pull", ballot: reader.varint(), index: reader.varint(), offset: reader.varint() }
    case 6:
      return {
        _tag: "Suffix",
        ballot: reader.varint(),
        prevIndex: reader.varint(),
        entries: readEntries(entry, reader)
      }
    case 7:
      return {
        _tag: "Accept",
        ballot: reader.varint(),
        prevIndex: reader.varint(),
        decided: reader.varint(),
        position: reader.varint(),
        entries: readEntries(entry, reader)
      }
    case 8:
      return { _tag: "Accepted", ballot: reader.varint(), match: reader.varint(), position: reader.varint() }
    case 9:
      return { _tag: "Missing", ballot: reader.varint(), prevIndex: reader.varint(), match: reader.varint() }
    case 13:
      return { _tag: "Beat", ballot: reader.varint(), beat: reader.varint() }
    case 14:
      return {
        _tag: "Alive",
        beat: reader.varint(),
        own: reader.varint(),
        leader: reader.varint(),
        isServed: reader.boolean(),
        decided: reader.varint()
      }
    case 15:
      return {
        _tag: "Image",
        ballot: reader.varint(),
        index: reader.varint(),
        term: reader.varint(),
        epoch: readEpoch(reader),
        size: reader.varint(),
        digest: reader.string(),
        offset: reader.varint(),
        data: reader.blob(),
        ...(layout !== undefined && { layout })
      }
    case 11:
      return { _tag: "Forward", id: readId(reader), request: request.decode(reader) }
    case 12:
      return { _tag: "Forwarded", id: readId(reader), reply: reply.decode(reader) }
    case 16:
      return { _tag: "Stand", ballot: reader.varint() }
    case 17:
      return { _tag: "Forward", id: readId(reader), request: administrationCodec.decode(reader) }
    case 18:
      return { _tag: "Forwarded", id: readId(reader), reply: administeredCodec.decode(reader) }
    case 19:
      return readHello(reader)
    case 20:
      return readKnown(reader)
    case 21:
      return { _tag: "Welcome", disk: reader.varint(), ballot: reader.varint() }
    default:
      return reader.fail(`unknown kind of message: ${kind}`)
  }
}
