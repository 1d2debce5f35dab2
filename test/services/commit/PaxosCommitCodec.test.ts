/** The codec for the messages and records of Paxos Commit. */
import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import { decodeSync, encodeSync } from "synod/network/Codec"
import * as Durable from "synod/protocols/paxos-commit/Durable"
import type { Message } from "synod/protocols/paxos-commit/Words"
import * as TxId from "synod/protocols/two-phase-commit/TxId"
import type { Work } from "synod/services/commit/internal/codec"
import { durableCodec, messageCodec, recordCodec } from "synod/services/commit/internal/paxosCommitCodec"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]
const transaction = TxId.make(a, 1, 2)
const roster = { coordinator: a, participants: [a, b], voteTimeout: 300 }
const partial = { coordinator: a, participants: [b], isPartial: true } as const
const ballot = { round: 3, leader: b }
const work = [{ participant: "store", payload: { bytes: Uint8Array.of(1, 2) } }]

const messages: ReadonlyArray<Message<Work>> = [
  { _tag: "Prepare", transaction, participants: [a, b], voteTimeout: undefined, work },
  { _tag: "Refuse", transaction, refusal: { participant: "store", detail: "sold out", isDeadlock: true } },
  { _tag: "Ack", transaction },
  { _tag: "Decision", transaction, decision: "abort", isOver: true },
  { _tag: "Yes", transaction, roster },
  { _tag: "Lead", transaction, roster, ballot },
  { _tag: "Lead", transaction, roster: partial, ballot },
  { _tag: "Promise", transaction, ballot, yes: [b], accepted: { ballot, decision: "commit" } },
  { _tag: "Propose", transaction, roster, ballot, decision: "commit" },
  { _tag: "Accepted", transaction, ballot },
  { _tag: "Outbid", transaction, ballot },
  { _tag: "Query", transaction },
  { _tag: "Status", transaction, status: "pending" }
]

const records: ReadonlyArray<Durable.Record> = [
  { _tag: "Prepared", transaction, roster },
  { _tag: "Accepted", transaction, instances: { roster: partial, promised: ballot, yes: [], accepted: undefined } },
  { _tag: "Accepted", transaction, instances: { roster, promised: ballot, yes: [a], accepted: undefined } },
  { _tag: "Heuristic", transaction, decision: "abort" },
  { _tag: "Owed", transaction, coordinator: a },
  { _tag: "Outcome", transaction, decision: "commit", isOver: false },
  { _tag: "Done", transaction },
  { _tag: "Repaired", transaction },
  { _tag: "Began", base: 999_999_990_000_000 },
  { _tag: "Floor", transaction }
]

describe("the codec of Paxos Commit", () => {
  it("law: base and floors are written as records of unused sequences, and at the end of a checkpoint", () => {
    const ignored: ReadonlyArray<Durable.Record> = [
      { _tag: "Done", transaction: "base:999999990000000:900000000000000" },
      { _tag: "Repaired", transaction: "a:1:900000000000002" }
    ]
    const bytesOf = (record: Durable.Record) => encodeSync(recordCodec, record)
    expect(records.slice(-2).map(bytesOf)).toEqual(ignored.map(bytesOf))
    const checkpointOf = (all: typeof records) => encodeSync(durableCodec, all.reduce(Durable.fold, Durable.empty))
    const released = checkpointOf(records.slice(0, -2))
    expect(checkpointOf(records).slice(0, released.length)).toEqual(released)
  })

  it("law: a partial roster is written as one whose coordinator is no member", () => {
    const foreign = { coordinator: NodeId.make("\u{FFFF}partial roster"), participants: [a, b] }
    const bytesOf = (roster: Durable.Roster) => encodeSync(messageCodec, { _tag: "Lead", transaction, roster, ballot })
    expect(bytesOf(partial)).toEqual(bytesOf(foreign))
  })

  it("decodes every message, record and durable state that it encodes", () => {
    for (const message of messages) {
      expect(decodeSync(messageCodec, encodeSync(messageCodec, message))).toEqual(message)
    }
    let durable = Durable.empty
    for (const record of records) {
      expect(decodeSync(recordCodec, encodeSync(recordCodec, record))).toEqual(record)
      durable = Durable.fold(durable, record)
      const read = decodeSync(durableCodec, encodeSync(durableCodec, durable))
      expect(JSON.stringify(read)).toBe(JSON.stringify(durable))
      expect(read.floors).toEqual(durable.floors)
    }
  })
})
