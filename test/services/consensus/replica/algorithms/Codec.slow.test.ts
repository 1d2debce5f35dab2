import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import * as Canonical from "synod/core/Canonical"
import { Log } from "synod/core/Log"
import * as NodeId from "synod/core/NodeId"
import { PersistentMap } from "synod/core/PersistentMap"
import { requestId } from "synod/core/Protocol"
import type { Codec } from "synod/network/Codec"
import { CodecError, decodeSync, encodeSync, Reader } from "synod/network/Codec"
import type * as KeyValue from "synod/protocols/key-value/KeyValue"
import type * as Types from "synod/protocols/raft/Types"
import type { Administered, Administration, Change, Refusal, Reply, Request } from "synod/protocols/replication/Types"
import {
  durableCodec,
  entryCodec,
  messageCodec,
  recordCodec
} from "../../../../../src/services/consensus/internal/replica/algorithms/raftCodec.js"
import {
  Batch,
  batchCodec,
  commandsOf,
  Results,
  resultsCodec,
  Thrown
} from "../../../../../src/services/consensus/internal/replica/batch.js"
import { batched } from "../../../../../src/services/consensus/internal/replica/batchMachine.js"
import { definition } from "../../../../../src/services/key-value/internal/machine.js"
import { scaled } from "../../../../scale.js"

const f = FastCheck
const index = f.oneof(f.nat({ max: 300 }), f.nat({ max: 2 ** 40 }))
const text = f.oneof(f.string(), f.string({ unit: "binary" }), f.constant("\ud800"))
const bytes = f.uint8Array({ maxLength: 40 })
const node = f.constantFrom("a", "node-2", "ü").map(NodeId.make)
const tagged = <T extends string>(tag: T) => f.constant(tag)

const command: FastCheck.Arbitrary<KeyValue.Command> = f.oneof(
  f.record({ _tag: tagged("Put"), key: text, value: text }),
  f.record({ _tag: tagged("Delete"), key: text }),
  f.record({ _tag: tagged("CompareAndSet"), key: text, from: f.option(text, { nil: undefined }), to: text })
)
type Batched = Batch<KeyValue.Command>
const batch: FastCheck.Arbitrary<Batched> = f.array(command, { maxLength: 5 }).map((commands) => {
  const parts = commands.map((one) => encodeSync(definition.command, one))
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let at = 0
  for (const part of parts) {
    whole.set(part, at)
    at += part.length
  }
  return new Batch(commands, whole, commandsOf(definition.command))
})
const one: FastCheck.Arbitrary<KeyValue.Result | Thrown> = f.oneof(
  f.record({ previous: f.option(text, { nil: undefined }), applied: f.boolean() }),
  text.map((detail) => new Thrown(detail))
)
const results = f.tuple(index, f.array(one, { maxLength: 4 })).map(([revision, found]) =>
  new Results(revision, found.filter((result) => !(result instanceof Thrown)).length, found)
)
const nodes = f.array(node, { maxLength: 3 })
const configured = {
  configuration: f.record({
    voters: nodes,
    outgoing: nodes,
    learners: nodes,
    learnersNext: nodes,
    promotable: nodes,
    autoLeave: f.boolean()
  }),
  changes: f.array(text, { maxLength: 2 })
}
const placed = f.record({ index, ...configured })
const entry: FastCheck.Arbitrary<Types.Entry<Batched>> = f.oneof(
  f.record({ _tag: tagged("Configuration"), term: index, ...configured }),
  f.record({ _tag: tagged("NoOp"), term: index }),
  f.record({ _tag: tagged("OpenSession"), term: index }),
  f.record({ _tag: tagged("Command"), term: index, session: index, sequence: index, lowest: index, command: batch })
)
const entries = f.array(entry, { maxLength: 4 })
const snapshot = f.record({ index, term: index, placed, data: bytes })
const record: FastCheck.Arbitrary<Types.Record<Batched>> = f.oneof(
  f.record({ _tag: tagged("Term"), term: index, votedFor: f.option(node, { nil: undefined }) }),
  f.record({ _tag: tagged("Append"), index, entries }),
  f.record({ _tag: tagged("Snapshot"), snapshot, floor: index }),
  f.record({ _tag: tagged("Disk"), node, disk: index })
)
const request: FastCheck.Arbitrary<Request<Batched>> = f.oneof(
  f.record({ _tag: tagged("OpenSession") }),
  f.record({ _tag: tagged("Propose"), session: index, sequence: index, lowest: index, command: batch }),
  f.record({ _tag: tagged("Read") }),
  f.record({ _tag: tagged("Read"), byLease: f.constant(true as const) })
)
const change: FastCheck.Arbitrary<Change> = f.oneof(
  f.record({ _tag: f.constantFrom("AddVoter" as const, "AddLearner" as const, "Remove" as const), id: node }),
  f.record({ _tag: tagged("AddLearner"), id: node, promote: f.constant(true) })
)
const administration: FastCheck.Arbitrary<Administration> = f.oneof(
  f.record({ _tag: tagged("TransferLeadership"), to: f.option(node, { nil: undefined }) }),
  f.record({ _tag: tagged("ChangeMembership"), id: text, changes: f.array(change, { maxLength: 3 }) })
)
const administered: FastCheck.Arbitrary<Administered> = f.oneof(
  f.record({ _tag: tagged("MembershipChanged"), index }),
  f.record({ _tag: tagged("LeadershipTransferred") }),
  f.record({
    _tag: tagged("Refused"),
    refusal: f.constantFrom<Refusal>("NotReady", "Busy", "NoVoters", "NotAVoter", "Abandoned")
  })
)
const reply: FastCheck.Arbitrary<Reply<Results<KeyValue.Result>>> = f.oneof(
  f.record({ _tag: tagged("SessionOpened"), session: index }),
  f.record({ _tag: tagged("Applied"), index, result: results }),
  f.record({ _tag: tagged("SessionExpired") }),
  f.record({ _tag: tagged("SessionSuperseded") }),
  f.record({ _tag: tagged("Overloaded") }),
  f.record({ _tag: tagged("LeadershipLost") }),
  f.record({ _tag: tagged("Readable"), index }),
  f.record({ _tag: tagged("Readable"), index, byLease: f.constant(true as const) }),
  f.record({ _tag: tagged("NotLeader"), leader: f.option(node, { nil: undefined }) })
)
const id = f.tuple(f.nat({ max: 0x1fffff }), f.nat({ max: 0xffffffff })).map(([life, n]) => requestId(life, n))
type Message = Types.Message<Batched, Results<KeyValue.Result>>
const message: FastCheck.Arbitrary<Message> = f.oneof(
  f.record({ _tag: tagged("RequestVote"), term: index, lastIndex: index, lastTerm: index, preVote: f.boolean() }),
  f.record({
    _tag: tagged("RequestVote"),
    term: index,
    lastIndex: index,
    lastTerm: index,
    preVote: f.constant(false),
    isTransfer: f.constant(true as const)
  }),
  f.record({ _tag: tagged("TimeoutNow"), term: index }),
  f.record({ _tag: tagged("Hello"), node, disk: index, wish: f.constantFrom<Types.Wish>("begin", "return", "join") }),
  f.record({ _tag: tagged("Known"), disk: index, own: index, isKnown: f.boolean() }),
  f.record({ _tag: tagged("Welcome"), term: index, disk: index }),
  f.record({ _tag: tagged("Vote"), term: index, granted: f.boolean(), preVote: f.boolean() }),
  f.record({ _tag: tagged("Append"), term: index, prevIndex: index, prevTerm: index, commit: index, entries }),
  f.record({ _tag: tagged("Appended"), term: index, match: index }),
  f.record({ _tag: tagged("Rejected"), term: index, prevIndex: index, hintIndex: index, hintTerm: index }),
  f.record({ _tag: tagged("Heartbeat"), term: index, commit: index, position: index }),
  f.record({ _tag: tagged("Alive"), term: index, position: index }),
  f.record({
    _tag: tagged("SnapshotChunk"),
    term: index,
    index,
    snapshotTerm: index,
    placed,
    size: index,
    digest: text,
    offset: index,
    data: bytes
  }),
  f.record({ _tag: tagged("SnapshotReceived"), term: index, index, offset: index }),
  f.record({ _tag: tagged("Forward"), id, request: f.oneof(request, administration) }),
  f.record({ _tag: tagged("Forwarded"), id, reply: f.oneof(reply, administered) })
)
const durable: FastCheck.Arbitrary<Types.Durable<Batched>> = f.tuple(index, index, entries, snapshot, node, f.boolean())
  .map(([floor, term, some, image, votedFor, isFresh]) => ({
    term,
    votedFor: isFresh ? undefined : votedFor,
    log: some.reduce((log, next) => log.append(next), Log.fromSnapshot<Types.Entry<Batched>>(floor, term)),
    snapshot: isFresh ? undefined : image,
    disks: isFresh ? undefined : [[votedFor, term] as const]
  }))

const commands = batchCodec(definition.command)
const outcomes = resultsCodec(definition.result)
const entryOf = entryCodec(commands)
const store = f.array(f.tuple(text, text), { maxLength: 20 }).map((pairs) => PersistentMap.from(pairs))

const suites: ReadonlyArray<readonly [string, Codec<unknown>, FastCheck.Arbitrary<unknown>]> = [
  ["messages", messageCodec(commands, outcomes) as Codec<unknown>, message],
  ["records", recordCodec(entryOf) as Codec<unknown>, record],
  ["durable states", durableCodec(entryOf) as Codec<unknown>, durable],
  ["batches", commands as Codec<unknown>, batch],
  ["results", outcomes as Codec<unknown>, results],
  ["key-value commands", definition.command as Codec<unknown>, command],
  ["stores", definition.state as Codec<unknown>, store]
]

/** Compares two values without their classes, because batches and results are not plain records. */
const alike = (value: unknown): string =>
  JSON.stringify(value, (_, part: unknown) => part instanceof Uint8Array ? Canonical.encode(part) : part)

describe("codecs of the services", () => {
  for (const [name, codec, values] of suites) {
    it(`law: decode(encode(x)) is x: ${name}`, async () => {
      await f.assert(
        f.property(values, (value) => {
          expect(alike(decodeSync(codec, encodeSync(codec, value)))).toBe(alike(value))
        }),
        { numRuns: scaled(300) }
      )
    })

    it(`law: any other bytes decode to a value or throw a CodecError, in finite time: ${name}`, async () => {
      await f.assert(
        f.property(values, f.nat(), f.nat({ max: 255 }), f.nat(), (value, at, byte, cut) => {
          const encoded = encodeSync(codec, value)
          if (encoded.length === 0) return
          encoded[at % encoded.length] = byte
          try {
            codec.decode(new Reader(encoded.subarray(0, encoded.length - cut % (encoded.length + 1))))
          } catch (error) {
            expect(error).toBeInstanceOf(CodecError)
          }
        }),
        { numRuns: scaled(500) }
      )
    })
  }

  it("law: an image is decoded completely: state, revision, version, and sessions in their order", async () => {
    const machine = batched({ name: "kv", ...definition, version: 300 })
    const table = f.array(f.tuple(index, f.array(f.tuple(index, results))))
    await f.assert(
      f.property(store, index, f.integer({ min: 1, max: 300 }), table, (state, revision, version, table) => {
        const sessions = table.map(([id, kept]) => ({
          id,
          lowest: 1,
          used: id + 1,
          results: kept.map(([sequence, result]) => ({ sequence, index: sequence + 2, result }))
        }))
        const image = { state: { state, revision, version }, sessions }
        const back = machine.decode(machine.encode(image))
        expect(alike(back.state)).toBe(alike(image.state))
        expect(alike(back.sessions)).toBe(alike(sessions))
      }),
      { numRuns: scaled(100) }
    )
  })

  it("law: equal states have equal images, for any history", async () => {
    await f.assert(
      f.property(store, (state) => {
        const again = PersistentMap.from([...state].toReversed())
        expect(encodeSync(definition.state, again)).toEqual(encodeSync(definition.state, state))
      }),
      { numRuns: scaled(100) }
    )
  })

  it("law: an error of apply is a result, does not change the state, and has no revision", () => {
    const machine = batched<number, number, number>({
      name: "picky",
      initial: 0,
      apply: (state, by) => {
        if (by < 0) throw new Error("negative")
        return [state + by, state + by]
      },
      command: { encode: (n, writer) => writer.number(n), decode: (reader) => reader.number() },
      result: { encode: (n, writer) => writer.number(n), decode: (reader) => reader.number() },
      state: { encode: (n, writer) => writer.number(n), decode: (reader) => reader.number() }
    })
    const { result, state } = machine.apply(
      { state: 5, revision: 7, version: 1 },
      new Batch([1, -1, 2], new Uint8Array(), () => [1, -1, 2])
    )
    expect(state).toEqual({ state: 8, revision: 9, version: 1 })
    expect(result).toEqual(new Results(8, 2, [6, new Thrown("Error: negative"), 8]))
  })
})
