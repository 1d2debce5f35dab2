/**
 * The wire and disk format of Paxos Commit. The numbers of the kinds are part of the format, so never reuse one.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import type { Codec, Reader, Writer } from "../../../network/Codec.js"
import type { Ballot } from "../../../protocols/paxos-commit/Ballot.js"
import type { Durable, Instances, Proposal, Record, Roster } from "../../../protocols/paxos-commit/Durable.js"
import type { Message } from "../../../protocols/paxos-commit/Words.js"
import type { Work } from "./codec.js"
import {
  oneOf,
  readDecision,
  readHeuristic,
  readList,
  readNode,
  readOptional,
  readPart,
  readRefusal,
  readTx,
  statuses,
  writeDecision,
  writeHeuristic,
  writeList,
  writeOptional,
  writePart,
  writeRefusal,
  writeText
} from "./codec.js"

/** The number of a kind is its position. */
const kinds = [
  "Prepare",
  "Refuse",
  "Ack",
  "Decision",
  "Yes",
  "Lead",
  "Promise",
  "Propose",
  "Accepted",
  "Outbid",
  "Query",
  "Status"
] as const satisfies ReadonlyArray<Message["_tag"]>

/** The messages between nodes. */
export const messageCodec: Codec<Message<Work>> = {
  encode: (message, writer) => {
    writer.u8(kinds.indexOf(message._tag))
    writer.string(message.transaction)
    switch (message._tag) {
      case "Prepare":
        writeNodes(message.participants, writer)
        writeOptional(message.voteTimeout, writer, writeNumber)
        return writeList(message.work ?? [], writer, writePart)
      case "Refuse":
        return writeOptional(message.refusal, writer, writeRefusal)
      case "Decision":
        writeDecision(message.decision, writer)
        return writer.boolean(message.isOver)
      case "Yes":
        return writeRoster(message.roster, writer)
      case "Lead":
        writeRoster(message.roster, writer)
        return writeBallot(message.ballot, writer)
      case "Promise":
        writeBallot(message.ballot, writer)
        writeNodes(message.yes, writer)
        return writeOptional(message.accepted, writer, writeProposal)
      case "Propose":
        writeRoster(message.roster, writer)
        return writeProposal(message, writer)
      case "Accepted":
      case "Outbid":
        return writeBallot(message.ballot, writer)
      case "Status":
        return writer.u8(statuses.indexOf(message.status))
      case "Ack":
      case "Query":
        return
    }
  },
  decode: (reader) => {
    const _tag = oneOf(kinds, reader)
    const transaction = readTx(reader)
    switch (_tag) {
      case "Prepare":
        return {
          _tag,
          transaction,
          participants: readNodes(reader),
          voteTimeout: readOptional(reader, readNumber),
          work: readList(reader, readPart)
        }
      case "Refuse":
        return { _tag, transaction, refusal: readOptional(reader, readRefusal) }
      case "Decision":
        return { _tag, transaction, decision: readDecision(reader), isOver: reader.boolean() }
      case "Yes":
        return { _tag, transaction, roster: readRoster(reader) }
      case "Lead":
        return { _tag, transaction, roster: readRoster(reader), ballot: readBallot(reader) }
      case "Promise":
        return {
          _tag,
          transaction,
          ballot: readBallot(reader),
          yes: readNodes(reader),
          accepted: readOptional(reader, readProposal)
        }
      case "Propose":
        return { _tag, transaction, roster: readRoster(reader), ...readProposal(reader) }
      case "Accepted":
      case "Outbid":
        return { _tag, transaction, ballot: readBallot(reader) }
      case "Status":
        return { _tag, transaction, status: oneOf(statuses, reader) }
      case "Ack":
      case "Query":
        return { _tag, transaction }
    }
  }
}

const records = [
  "Prepared",
  "Accepted",
  "Outcome",
  "Owed",
  "Done",
  "Repaired",
  "Heuristic"
] as const satisfies ReadonlyArray<Record["_tag"]>

/** The records of the journal. */
export const recordCodec: Codec<Record> = {
  encode: (record, writer) => {
    writer.u8(records.indexOf(record._tag))
    writer.string(record.transaction)
    switch (record._tag) {
      case "Prepared":
        return writeRoster(record.roster, writer)
      case "Accepted":
        return writeInstances(record.instances, writer)
      case "Outcome":
        writeDecision(record.decision, writer)
        return writer.boolean(record.isOver)
      case "Owed":
        return writer.string(record.coordinator)
      case "Heuristic":
        return writeDecision(record.decision, writer)
      case "Done":
      case "Repaired":
        return
    }
  },
  decode: (reader) => {
    const _tag = oneOf(records, reader)
    const transaction = readTx(reader)
    switch (_tag) {
      case "Prepared":
        return { _tag, transaction, roster: readRoster(reader) }
      case "Accepted":
        return { _tag, transaction, instances: readInstances(reader) }
      case "Outcome":
        return { _tag, transaction, decision: readDecision(reader), isOver: reader.boolean() }
      case "Owed":
        return { _tag, transaction, coordinator: readNode(reader) }
      case "Heuristic":
        return { _tag, transaction, decision: readDecision(reader) }
      case "Done":
      case "Repaired":
        return { _tag, transaction }
    }
  }
}

/** The content of a checkpoint. */
export const durableCodec: Codec<Durable> = {
  encode: (durable, writer) => {
    writeMap(durable.prepared, writer, writeRoster)
    writeMap(durable.instances, writer, writeInstances)
    writeMap(durable.recent, writer, writeDecision)
    writeMap(durable.older, writer, writeDecision)
    writeMap(durable.owed, writer, writeText)
    writeMap(durable.heuristics, writer, writeHeuristic)
  },
  decode: (reader) => ({
    prepared: readMap(reader, readRoster),
    instances: readMap(reader, readInstances),
    recent: readMap(reader, readDecision),
    older: readMap(reader, readDecision),
    owed: readMap(reader, readNode),
    heuristics: readMap(reader, readHeuristic)
  })
}

const writeNumber = (value: number, writer: Writer): void => writer.varint(value)
const readNumber = (reader: Reader): number => reader.varint()

const writeNodes = (nodes: ReadonlyArray<NodeId>, writer: Writer): void => writeList(nodes, writer, writeText)
const readNodes = (reader: Reader): ReadonlyArray<NodeId> => readList(reader, readNode)

const writeRoster = ({ coordinator, participants, voteTimeout }: Roster, writer: Writer): void => {
  writer.string(coordinator)
  writeNodes(participants, writer)
  writeOptional(voteTimeout, writer, writeNumber)
}
const readRoster = (reader: Reader): Roster => ({
  coordinator: readNode(reader),
  participants: readNodes(reader),
  voteTimeout: readOptional(reader, readNumber)
})

const writeBallot = ({ leader, round }: Ballot, writer: Writer): void => {
  writer.varint(round)
  writer.string(leader)
}
const readBallot = (reader: Reader): Ballot => ({ round: reader.varint(), leader: readNode(reader) })

const writeProposal = ({ ballot, decision }: Proposal, writer: Writer): void => {
  writeBallot(ballot, writer)
  writeDecision(decision, writer)
}
const readProposal = (reader: Reader): Proposal => ({ ballot: readBallot(reader), decision: readDecision(reader) })

const writeInstances = ({ accepted, promised, roster, yes }: Instances, writer: Writer): void => {
  writeRoster(roster, writer)
  writeBallot(promised, writer)
  writeNodes(yes, writer)
  writeOptional(accepted, writer, writeProposal)
}
const readInstances = (reader: Reader): Instances => ({
  roster: readRoster(reader),
  promised: readBallot(reader),
  yes: readNodes(reader),
  accepted: readOptional(reader, readProposal)
})

const writeMap = <A>(map: PersistentMap<A>, writer: Writer, write: (value: A, writer: Writer) => void): void =>
  writeList([...map], writer, ([key, value], writer) => {
    writer.string(key)
    write(value, writer)
  })
const readMap = <A>(reader: Reader, read: (reader: Reader) => A): PersistentMap<A> =>
  PersistentMap.from(readList(reader, (reader) => [readTx(reader), read(reader)] as const))
