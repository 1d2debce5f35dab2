/**
 * The wire and disk format of Paxos Commit.
 *
 * @internal
 */
import type { Layout } from "../../../codec/combinators.js"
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
} from "../../../codec/combinators.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import type { Ballot } from "../../../protocols/paxos-commit/Ballot.js"
import type { Durable, Instances, Proposal, Record, Roster } from "../../../protocols/paxos-commit/Durable.js"
import type { Message } from "../../../protocols/paxos-commit/Words.js"
import type { Work } from "./codec.js"
import { decision, extended, heuristic, noTransactions, part, position, refusal, status, transaction } from "./codec.js"

const nodes = list(nodeId)
const roster = struct<Roster>({ coordinator: nodeId, participants: nodes, voteTimeout: optional(varint) })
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

/** The records of the journal. */
export const recordCodec = union<Record>("record", {
  Prepared: [0, { transaction, roster }],
  Accepted: [1, { transaction, instances }],
  Outcome: [2, { transaction, decision, isOver: boolean }],
  Owed: [3, { transaction, coordinator: nodeId }],
  Done: [4, { transaction }],
  Repaired: [5, { transaction }],
  Heuristic: [6, { transaction, decision }],
  Began: [7, { base: varint }],
  Floor: [8, { transaction }]
})

const byTransaction = <A>(value: Layout<A>): Layout<PersistentMap<A>> =>
  convert(list(pair<string, A>(transaction, value)), (pairs) => PersistentMap.from(pairs), (all) => [...all])

/** The content of a checkpoint. */
export const durableCodec: Layout<Durable> = extended(
  struct<Durable>({
    prepared: byTransaction(roster),
    instances: byTransaction(instances),
    recent: byTransaction(decision),
    older: byTransaction(decision),
    owed: byTransaction(nodeId),
    heuristics: byTransaction(heuristic)
  }),
  noTransactions,
  struct<Pick<Durable, "base" | "floors">>({ base: optional(varint), floors: optional(map(string, position)) }),
  ({ base, floors }) => base !== undefined || floors !== undefined
)
