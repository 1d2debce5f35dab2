/**
 * The codecs of configurations, and of the requests of operators and their answers. The number of a kind is the format:
 * never reuse one.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Codec, Reader, Writer } from "../../../../network/Codec.js"
import type { Configuration } from "../../../../protocols/raft/Configuration.js"
import type { Disks, Greeting, Placed, Wish } from "../../../../protocols/raft/Types.js"
import type {
  Administered,
  Administration,
  Answered,
  Change,
  Refusal,
  Reply
} from "../../../../protocols/replication/Types.js"
import { readNode, readSomeNode, writeNode } from "./clientCodec.js"

const refusals: ReadonlyArray<Refusal> = ["NotReady", "Busy", "NoVoters", "NotAVoter", "Abandoned", "TooMany"]

/** The requests of operators. */
export const administrationCodec: Codec<Administration> = {
  encode: (request, writer) => {
    if (request._tag === "TransferLeadership") {
      writer.u8(0)
      return writeNode(request.to, writer)
    }
    writer.u8(1)
    writer.string(request.id)
    writer.varint(request.changes.length)
    for (const change of request.changes) {
      writer.u8(change._tag === "AddVoter" ? 0 : change._tag === "Remove" ? 1 : change.promote === true ? 3 : 2)
      writer.string(change.id)
    }
  },
  decode: (reader) => {
    const kind = reader.u8()
    if (kind === 0) return { _tag: "TransferLeadership", to: readNode(reader) }
    if (kind !== 1) return reader.fail(`unknown kind of administration: ${kind}`)
    const id = reader.string()
    const changes: Array<Change> = []
    for (let count = reader.count(); count > 0; count--) changes.push(readChange(reader))
    return { _tag: "ChangeMembership", id, changes }
  }
}

const readChange = (reader: Reader): Change => {
  const kind = reader.u8()
  const id = readSomeNode(reader)
  switch (kind) {
    case 0:
      return { _tag: "AddVoter", id }
    case 1:
      return { _tag: "Remove", id }
    case 2:
      return { _tag: "AddLearner", id }
    case 3:
      return { _tag: "AddLearner", id, promote: true }
    default:
      return reader.fail(`unknown kind of change: ${kind}`)
  }
}

/** The answers to operators. */
export const administeredCodec: Codec<Administered> = {
  encode: (reply, writer) => {
    switch (reply._tag) {
      case "MembershipChanged":
        writer.u8(0)
        return writer.varint(reply.index)
      case "LeadershipTransferred":
        return writer.u8(1)
      case "Refused":
        writer.u8(2)
        return writer.u8(refusals.indexOf(reply.refusal))
    }
  },
  decode: (reader) => {
    const kind = reader.u8()
    switch (kind) {
      case 0:
        return { _tag: "MembershipChanged", index: reader.varint() }
      case 1:
        return { _tag: "LeadershipTransferred" }
      case 2:
        return { _tag: "Refused", refusal: refusals[reader.u8()] ?? reader.fail("no such refusal") }
      default:
        return reader.fail(`unknown kind of answer to an operator: ${kind}`)
    }
  }
}

/** Whether an answer is for an operator or for the application, and not for a client. */
export const isAdministered = <R>(reply: Answered<R>): reply is Exclude<Answered<R>, Reply<R>> =>
  reply._tag === "MembershipChanged" || reply._tag === "LeadershipTransferred" || reply._tag === "Refused" ||
  reply._tag === "SnapshotKept" || reply._tag === "SnapshotUnwanted" || reply._tag === "SnapshotAwaited"

/** A configuration and the changes that led to it. */
export const writeConfiguration = (
  { changes, configuration }: Pick<Placed, "changes" | "configuration">,
  writer: Writer
): void => {
  for (const list of lists) writeAll(configuration[list], writer)
  writer.boolean(configuration.autoLeave)
  writeAll(changes, writer)
}

const lists = ["voters", "outgoing", "learners", "learnersNext", "promotable"] as const

export const readConfiguration = (reader: Reader): Pick<Placed, "changes" | "configuration"> => {
  const configuration: Configuration = {
    voters: readAll(reader, readSomeNode),
    outgoing: readAll(reader, readSomeNode),
    learners: readAll(reader, readSomeNode),
    learnersNext: readAll(reader, readSomeNode),
    promotable: readAll(reader, readSomeNode),
    autoLeave: reader.boolean()
  }
  return { configuration, changes: readAll(reader, (of) => of.string()) }
}

export const writePlaced = (placed: Placed, writer: Writer): void => {
  writer.varint(placed.index)
  writeConfiguration(placed, writer)
}

export const readPlaced = (reader: Reader): Placed => ({ index: reader.varint(), ...readConfiguration(reader) })

const wishes: ReadonlyArray<Wish> = ["begin", "return", "join"]

/** The greetings of nodes with blank disks, without the number of their kind. */
export const writeGreeting = (greeting: Greeting, writer: Writer): void => {
  if (greeting._tag === "Hello") {
    writer.string(greeting.node)
    writer.varint(greeting.disk)
    return writer.u8(wishes.indexOf(greeting.wish))
  }
  writer.varint(greeting.disk)
  writer.varint(greeting.own)
  writer.boolean(greeting.isKnown)
}

export const readHello = (reader: Reader): Greeting => {
  const [node, disk] = [readSomeNode(reader), reader.varint()]
  return { _tag: "Hello", node, disk, wish: wishes[reader.u8()] ?? reader.fail("no such wish") }
}

export const readKnown = (reader: Reader): Greeting => ({
  _tag: "Known",
  disk: reader.varint(),
  own: reader.varint(),
  isKnown: reader.boolean()
})

export const writeDisks = (disks: Disks, writer: Writer): void => {
  writer.varint(disks.length)
  for (const [node, disk] of disks) {
    writer.string(node)
    writer.varint(disk)
  }
}

export const readDisks = (reader: Reader): Disks | undefined => {
  const disks = readAll(reader, (of) => [readSomeNode(of), of.varint()] as const)
  return disks.length === 0 ? undefined : disks
}

const writeAll = (words: ReadonlyArray<NodeId | string>, writer: Writer): void => {
  writer.varint(words.length)
  for (const word of words) writer.string(word)
}

const readAll = <A>(reader: Reader, read: (reader: Reader) => A): ReadonlyArray<A> => {
  const all: Array<A> = []
  for (let count = reader.count(); count > 0; count--) all.push(read(reader))
  return all
}
