import { expect, it } from "@effect/vitest"
import * as f from "fast-check"
import * as Canonical from "synod/core/Canonical"
import * as NodeId from "synod/core/NodeId"
import { PersistentMap } from "synod/core/PersistentMap"
import type { Codec } from "synod/network/Codec"
import { CodecError, decodeSync, encodeSync } from "synod/network/Codec"
import type { Durable, Record } from "synod/protocols/two-phase-commit/Durable"
import type * as Store from "synod/protocols/two-phase-commit/Store"
import * as Stores from "synod/protocols/two-phase-commit/Store"
import * as TxId from "synod/protocols/two-phase-commit/TxId"
import type { Message } from "synod/protocols/two-phase-commit/Types"
import type { Work } from "../../../src/services/commit/internal/codec.js"
import { durableCodec, messageCodec, recordCodec } from "../../../src/services/commit/internal/codec.js"
import {
  operationsCodec,
  recordCodec as storeRecordCodec,
  storeCodec
} from "../../../src/services/commit/internal/storeCodec.js"

const count = f.nat({ max: 2 ** 40 })
const text = f.string()
const node = f.constantFrom("a", "b:7", "ü").map(NodeId.make)
const tx = f.tuple(node, count, count).map(([coordinator, epoch, sequence]) => TxId.make(coordinator, epoch, sequence))
const decision = f.constantFrom("commit" as const, "abort" as const)
const maybe = <A>(of: f.Arbitrary<A>) => f.option(of, { nil: undefined })
const tagged = <const T extends string>(...tags: ReadonlyArray<T>) => f.constantFrom(...tags)
const peers = f.array(f.record({ node, life: count }), { maxLength: 3 })
const nodes = f.array(node, { maxLength: 3 })
const position = f.record({ epoch: count, sequence: count })
const mapOf = <K, A>(key: f.Arbitrary<K>, value: f.Arbitrary<A>) =>
  f.array(f.tuple(key, value), { maxLength: 3 }).map((entries) => new Map(entries))

const refusal = f.record({ participant: maybe(text), detail: maybe(text), isDeadlock: maybe(f.constant(true)) })
const part = f.record({ participant: text, payload: f.record({ bytes: f.uint8Array({ maxLength: 9 }) }) })
const message: f.Arbitrary<Message<Work>> = f.oneof(
  f.record({ _tag: tagged("Prepare"), transaction: tx, peers, lowest: count, work: f.array(part, { maxLength: 3 }) }),
  f.record({
    _tag: tagged("Vote"),
    transaction: tx,
    vote: f.constantFrom("yes" as const, "no" as const, "read-only" as const),
    life: count,
    refusal: maybe(refusal)
  }),
  f.record({ _tag: tagged("Decision"), transaction: tx, decision }),
  f.record({ _tag: tagged("Ack", "Query"), transaction: tx }),
  f.record({ _tag: tagged("Inquire"), transaction: tx, life: count }),
  f.record({
    _tag: tagged("Status"),
    transaction: tx,
    status: f.constantFrom("pending" as const, "committed" as const, "aborted" as const, "forgotten" as const)
  })
)
const record: f.Arbitrary<Record> = f.oneof(
  f.record({ _tag: tagged("Epoch"), epoch: count }),
  f.record({ _tag: tagged("Prepared"), transaction: tx, peers }),
  f.record({ _tag: tagged("Outcome", "Heuristic"), transaction: tx, decision }),
  f.record({ _tag: tagged("Commit"), transaction: tx, participants: nodes }),
  f.record({ _tag: tagged("End", "Repaired"), transaction: tx }),
  f.record({ _tag: tagged("Floor"), coordinator: node, floor: position })
)
const durable: f.Arbitrary<Durable> = f.record({
  epoch: count,
  prepared: mapOf(tx, peers),
  outcomes: mapOf(tx, decision),
  heuristics: mapOf(tx, f.record({ resolved: decision, decision: maybe(decision) })),
  floors: mapOf(node, position),
  commits: mapOf(tx, nodes),
  ended: f.array(tx, { maxLength: 3 }),
  forgotten: maybe(position)
})
const amount = f.integer()
const operation: f.Arbitrary<Store.Operation> = f.oneof(
  f.record({ _tag: tagged("Put"), key: text, value: text }),
  f.record({ _tag: tagged("Delete"), key: text }),
  f.record({ _tag: tagged("Expect"), key: text, value: maybe(text) }),
  f.record({ _tag: tagged("Add"), key: text, amount, least: maybe(amount) })
)
const writes = f.array(f.tuple(text, maybe(text)), { maxLength: 3 })
const storeRecord: f.Arbitrary<Store.Record> = f.oneof(
  f.record({ _tag: tagged("Held"), transaction: tx, writes }),
  f.record({ _tag: tagged("Released"), transaction: tx, decision })
)
const store = f.tuple(f.array(f.tuple(text, text), { maxLength: 3 }), tx, writes).map((
  [entries, transaction, writes]
) => Stores.fold({ ...Stores.empty, values: PersistentMap.from(entries) }, { _tag: "Held", transaction, writes }))

const holds = <A>(name: string, codec: Codec<A>, values: f.Arbitrary<A>): void =>
  it(`${name}: decode(encode(x)) is x, and other bytes throw a CodecError`, async () => {
    await f.assert(f.property(values, (value) => {
      expect(Canonical.encode(decodeSync(codec, encodeSync(codec, value)))).toBe(Canonical.encode(value))
    }))
    await f.assert(f.property(f.uint8Array({ maxLength: 40 }), (bytes) => {
      try {
        decodeSync(codec, bytes)
      } catch (error) {
        expect(error).toBeInstanceOf(CodecError)
      }
    }))
  })

holds("messages", messageCodec, message)
holds("records", recordCodec, record)
holds("checkpoints", durableCodec, durable)
holds("operations", operationsCodec, f.array(operation, { maxLength: 4 }))
holds("records of a store", storeRecordCodec, storeRecord)
holds("a store", storeCodec, store)
