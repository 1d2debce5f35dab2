/**
 * The wire and disk format of two-phase commit, written by hand like that of Raft. The numbers of the kinds are part of
 * the format, so never reuse one.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import { isNodeId } from "../../../core/NodeId.js"
import type { Codec, Reader, Writer } from "../../../network/Codec.js"
import type { Decision, Durable, Heuristic, Peer, Record } from "../../../protocols/two-phase-commit/Durable.js"
import type { Position, TxId } from "../../../protocols/two-phase-commit/TxId.js"
import { isTxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { Message, Refusal, Status, Vote } from "../../../protocols/two-phase-commit/Types.js"
import { nameOf, parseName, type WrittenPayload } from "./payloads.js"

/** The work of a node for each participant. At the coordinator a payload is a value, and elsewhere it was encoded. */
export type Work = ReadonlyArray<Part>

export interface Part {
  readonly participant: string
  readonly payload: { readonly value: unknown } | WrittenPayload
}

export const decisions = ["commit", "abort"] as const satisfies ReadonlyArray<Decision>
const votes = ["yes", "no", "read-only"] as const satisfies ReadonlyArray<Vote>
export const statuses = ["pending", "committed", "aborted", "forgotten"] as const satisfies ReadonlyArray<Status>

/** The messages between nodes. A payload that was not encoded cannot be sent. */
export const messageCodec: Codec<Message<Work>> = {
  encode: (message, writer) => {
    writer.string(message.transaction)
    switch (message._tag) {
      case "Prepare":
        writer.u8(0)
        writePeers(message.peers, writer)
        writer.varint(message.lowest)
        return writeList(message.work, writer, writePart)
      case "Vote":
        writer.u8(1)
        writer.u8(votes.indexOf(message.vote))
        writer.varint(message.life)
        return writeOptional(message.refusal, writer, writeRefusal)
      case "Decision":
        writer.u8(2)
        return writer.u8(decisions.indexOf(message.decision))
      case "Ack":
        return writer.u8(3)
      case "Inquire":
        writer.u8(4)
        return writer.varint(message.life)
      case "Query":
        return writer.u8(5)
      case "Status":
        writer.u8(6)
        return writer.u8(statuses.indexOf(message.status))
    }
  },
  decode: (reader) => {
    const transaction = readTx(reader)
    const kind = reader.u8()
    switch (kind) {
      case 0:
        return {
          _tag: "Prepare",
          transaction,
          peers: readPeers(reader),
          lowest: reader.varint(),
          work: readList(reader, readPart)
        }
      case 1:
        return {
          _tag: "Vote",
          transaction,
          vote: oneOf(votes, reader),
          life: reader.varint(),
          refusal: readOptional(reader, readRefusal)
        }
      case 2:
        return { _tag: "Decision", transaction, decision: oneOf(decisions, reader) }
      case 3:
        return { _tag: "Ack", transaction }
      case 4:
        return { _tag: "Inquire", transaction, life: reader.varint() }
      case 5:
        return { _tag: "Query", transaction }
      case 6:
        return { _tag: "Status", transaction, status: oneOf(statuses, reader) }
      default:
        return reader.fail(`unknown kind of message: ${kind}`)
    }
  }
}

/** The records of the journal. */
export const recordCodec: Codec<Record> = {
  encode: (record, writer) => {
    switch (record._tag) {
      case "Epoch":
        writer.u8(0)
        return writer.varint(record.epoch)
      case "Prepared":
        writer.u8(1)
        writer.string(record.transaction)
        return writePeers(record.peers, writer)
      case "Outcome":
      case "Heuristic":
        writer.u8(record._tag === "Outcome" ? 2 : 3)
        writer.string(record.transaction)
        return writer.u8(decisions.indexOf(record.decision))
      case "Commit":
        writer.u8(4)
        writer.string(record.transaction)
        return writeList(record.participants, writer, writeText)
      case "End":
      case "Repaired":
        writer.u8(record._tag === "End" ? 5 : 6)
        return writer.string(record.transaction)
      case "Floor":
        writer.u8(7)
        writer.string(record.coordinator)
        return writePosition(record.floor, writer)
    }
  },
  decode: (reader) => {
    const kind = reader.u8()
    if (kind === 0) return { _tag: "Epoch", epoch: reader.varint() }
    if (kind === 7) return { _tag: "Floor", coordinator: readNode(reader), floor: readPosition(reader) }
    const transaction = readTx(reader)
    switch (kind) {
      case 1:
        return { _tag: "Prepared", transaction, peers: readPeers(reader) }
      case 2:
        return { _tag: "Outcome", transaction, decision: oneOf(decisions, reader) }
      case 3:
        return { _tag: "Heuristic", transaction, decision: oneOf(decisions, reader) }
      case 4:
        return { _tag: "Commit", transaction, participants: readList(reader, readNode) }
      case 5:
        return { _tag: "End", transaction }
      case 6:
        return { _tag: "Repaired", transaction }
      default:
        return reader.fail(`unknown kind of record: ${kind}`)
    }
  }
}

/** The content of a checkpoint. */
export const durableCodec: Codec<Durable> = {
  encode: (durable, writer) => {
    writer.varint(durable.epoch)
    writeMap(durable.prepared, writer, writePeers)
    writeMap(durable.outcomes, writer, writeDecision)
    writeMap(durable.heuristics, writer, writeHeuristic)
    writeMap(durable.floors, writer, writePosition)
    writeMap(durable.commits, writer, (nodes, writer) => writeList(nodes, writer, writeText))
    writeList(durable.ended, writer, writeText)
    writeOptional(durable.forgotten, writer, writePosition)
  },
  decode: (reader) => ({
    epoch: reader.varint(),
    prepared: readMap(reader, readTx, readPeers),
    outcomes: readMap(reader, readTx, readDecision),
    heuristics: readMap(reader, readTx, readHeuristic),
    floors: readMap(reader, readNode, readPosition),
    commits: readMap(reader, readTx, (reader) => readList(reader, readNode)),
    ended: readList(reader, readTx),
    forgotten: readOptional(reader, readPosition)
  })
}

type Write<A> = (value: A, writer: Writer) => void
type Read<A> = (reader: Reader) => A

export const oneOf = <const A>(all: ReadonlyArray<A>, reader: Reader): A => {
  const at = reader.u8()
  return at < all.length ? all[at]! : reader.fail(`a choice has ${all.length} values, got number ${at}`)
}

export const writeText: Write<string> = (text, writer) => writer.string(text)

export const readTx: Read<TxId> = (reader) => {
  const text = reader.string()
  return isTxId(text) ? text : reader.fail("no transaction id")
}

export const readNode: Read<NodeId> = (reader) => {
  const node = reader.string()
  return isNodeId(node) ? node : reader.fail("no node id")
}

export const writeDecision: Write<Decision> = (decision, writer) => writer.u8(decisions.indexOf(decision))
export const readDecision: Read<Decision> = (reader) => oneOf(decisions, reader)

const writePosition: Write<Position> = ({ epoch, sequence }, writer) => {
  writer.varint(epoch)
  writer.varint(sequence)
}
const readPosition: Read<Position> = (reader) => ({ epoch: reader.varint(), sequence: reader.varint() })

export const writeHeuristic: Write<Heuristic> = ({ decision, resolved }, writer) => {
  writeDecision(resolved, writer)
  writeOptional(decision, writer, writeDecision)
}
export const readHeuristic: Read<Heuristic> = (reader) => ({
  resolved: readDecision(reader),
  decision: readOptional(reader, readDecision)
})

const writePeers: Write<ReadonlyArray<Peer>> = (peers, writer) =>
  writeList(peers, writer, ({ life, node }) => {
    writer.string(node)
    writer.varint(life)
  })
const readPeers: Read<ReadonlyArray<Peer>> = (reader) =>
  readList(reader, () => ({ node: readNode(reader), life: reader.varint() }))

export const writeRefusal: Write<Refusal> = ({ detail, isDeadlock, participant }, writer) => {
  writeOptional(participant, writer, writeText)
  writeOptional(detail, writer, writeText)
  writer.boolean(isDeadlock === true)
}
export const readRefusal: Read<Refusal> = (reader) => ({
  participant: readOptional(reader, () => reader.string()),
  detail: readOptional(reader, () => reader.string()),
  isDeadlock: reader.boolean() ? true : undefined
})

export const writePart: Write<Part> = ({ participant, payload }, writer) => {
  if (!("bytes" in payload)) throw new TypeError(`the payload of ${participant} was not encoded`)
  writer.string(nameOf(participant, payload))
  writer.blob(payload.bytes)
}
export const readPart: Read<Part> = (reader) => {
  const { layout, participant } = parseName(reader.string())
  return { participant, payload: { bytes: reader.blob(), layout } }
}

export const writeOptional = <A>(value: A | undefined, writer: Writer, write: Write<A>): void => {
  writer.boolean(value !== undefined)
  if (value !== undefined) write(value, writer)
}
export const readOptional = <A>(reader: Reader, read: Read<A>): A | undefined =>
  reader.boolean() ? read(reader) : undefined

export const writeList = <A>(all: ReadonlyArray<A>, writer: Writer, write: Write<A>): void => {
  writer.varint(all.length)
  for (const one of all) write(one, writer)
}
export const readList = <A>(reader: Reader, read: Read<A>): ReadonlyArray<A> => {
  const all: Array<A> = []
  for (let count = reader.count(); count > 0; count--) all.push(read(reader))
  return all
}

const writeMap = <K extends string, A>(map: ReadonlyMap<K, A>, writer: Writer, write: Write<A>): void => {
  writer.varint(map.size)
  for (const [key, value] of map) {
    writer.string(key)
    write(value, writer)
  }
}
const readMap = <K extends string, A>(reader: Reader, key: Read<K>, read: Read<A>): ReadonlyMap<K, A> => {
  const map = new Map<K, A>()
  for (let count = reader.count(); count > 0; count--) map.set(key(reader), read(reader))
  return map
}
