/**
 * The wire and disk format of Paxos Commit.
 *
 * @internal
 */
import * as NodeIds from "../../../core/NodeId.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import type { Layout } from "../../../network/codec/combinators.js"
import {
  boolean,
  convert,
  list,
  map,
  nodeId,
  optional,
  pair,
  string,
  struct,
  union,
  varint
} from "../../../network/codec/combinators.js"
import type { Ballot } from "../../../protocols/paxos-commit/Ballot.js"
import type { Durable, Instances, Proposal, Record, Roster } from "../../../protocols/paxos-commit/Durable.js"
import type { Message } from "../../../protocols/paxos-commit/Words.js"
import * as TxIds from "../../../protocols/two-phase-commit/TxId.js"
import type { Work } from "./codec.js"
import { decision, heuristic, part, position, refusal, status, transaction } from "./codec.js"

const nodes = list(nodeId)

/** Stands in the place of the coordinator of a partial roster. No cluster has a member of this name. */
const nobody = NodeIds.make("\u{FFFF}partial roster")

/** A partial roster is written with the coordinator `nobody`, and with its real coordinator before its participants. */
const roster = convert(
  struct<Omit<Roster, "isPartial">>({ coordinator: nodeId, participants: nodes, voteTimeout: optional(varint) }),
  (written): Roster => {
    if (written.coordinator !== nobody) return written
    const [coordinator = nobody, ...participants] = written.participants
    return { coordinator, participants, isPartial: true }
  },
  (one) => one.isPartial === true ? { coordinator: nobody, participants: [one.coordinator, ...one.participants] } : one
)
const ballot = struct<Ballot>({ round: varint, leader: nodeId })
const accepted = optional(struct<Proposal>({ ballot, decision }))
const instances = struct<Instances>({ roster, promised: ballot, yes: nodes, accepted })
const work = convert<Work | undefined, Work>(list(part), (parts) => parts, (parts) => parts ?? [])

/** The messages between nodes. */
export const messageCodec = union<Message<Work>>("message", {
  Prepare: [0, { transaction, participants: nodes, voteTimeout: optional(varint), work }],
  Refuse: [1, { transaction, refusal: optional(refusal) }],
  Ack: [2, { transaction }],
  Decision: [3, { transaction, decision, isOver: boolean }],
  Yes: [4, { transaction, roster }],
  Lead: [5, { transaction, roster, ballot }],
  Promise: [6, { transaction, ballot, yes: nodes, accepted }],
  Propose: [7, { transaction, roster, ballot, decision }],
  Accepted: [8, { transaction, ballot }],
  Outbid: [9, { transaction, ballot }],
  Query: [10, { transaction }],
  Status: [11, { transaction, status }]
})

type Written = Exclude<Record, { readonly _tag: "Began" | "Floor" }>

const writtenRecord = union<Written>("record", {
  Prepared: [0, { transaction, roster }],
  Accepted: [1, { transaction, instances }],
  Outcome: [2, { transaction, decision, isOver: boolean }],
  Owed: [3, { transaction, coordinator: nodeId }],
  Done: [4, { transaction }],
  Repaired: [5, { transaction }],
  Heuristic: [6, { transaction, decision }]
})

/** No transaction has a sequence from here on. */
const unused = 9 * TxIds.firstAlone

const shifted = (name: string, by: number): string => name.replace(/\d+$/, (sequence) => `${Number(sequence) + by}`)

/** The records of the journal. `Began` and `Floor` are written as `Done` and `Repaired` of an unused sequence. */
export const recordCodec = convert(writtenRecord, (record): Record => {
  const parts = TxIds.parse(record.transaction)
  if (parts === undefined || parts.sequence < unused) return record
  if (record._tag === "Done") return { _tag: "Began", base: parts.epoch }
  return record._tag === "Repaired" ? { _tag: "Floor", transaction: shifted(record.transaction, -unused) } : record
}, (record): Written => {
  if (record._tag === "Began") return { _tag: "Done", transaction: `base:${record.base}:${unused}` }
  return record._tag === "Floor" ? { _tag: "Repaired", transaction: shifted(record.transaction, unused) } : record
})

const byTransaction = <A>(value: Layout<A>): Layout<PersistentMap<A>> =>
  convert(list(pair<string, A>(transaction, value)), (pairs) => PersistentMap.from(pairs), (all) => [...all])

const required = struct<Durable>({
  prepared: byTransaction(roster),
  instances: byTransaction(instances),
  recent: byTransaction(decision),
  older: byTransaction(decision),
  owed: byTransaction(nodeId),
  heuristics: byTransaction(heuristic)
})

const trailer = struct<Pick<Durable, "base" | "floors">>({
  base: optional(varint),
  floors: optional(map(string, position))
})

/** The content of a checkpoint. It ends before `base` and `floors` if it has neither. */
export const durableCodec: Layout<Durable> = {
  encode: (durable, writer) => {
    required.encode(durable, writer)
    if (durable.base !== undefined || durable.floors !== undefined) trailer.encode(durable, writer)
  },
  decode: (reader) => ({ ...required.decode(reader), ...(reader.remaining > 0 && trailer.decode(reader)) })
}
