/** The codecs for the messages and records of Multi-Paxos. */
import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import * as Canonical from "synod/core/Canonical"
import { Log } from "synod/core/Log"
import * as NodeId from "synod/core/NodeId"
import { requestId } from "synod/core/Protocol"
import type { Codec } from "synod/network/Codec"
import { CodecError, decodeSync, encodeSync, Reader } from "synod/network/Codec"
import type * as Types from "synod/protocols/multi-paxos/Types"
import {
  durableCodec,
  entryCodec,
  messageCodec,
  recordCodec
} from "../../../../../src/services/consensus/internal/replica/algorithms/multiPaxosCodec.js"
import { scaled } from "../../../../scale.js"

const f = FastCheck
const index = f.oneof(f.nat({ max: 300 }), f.nat({ max: 2 ** 40 }))
const bytes = f.uint8Array({ maxLength: 40 })
const tagged = <T extends string>(tag: T) => f.constant(tag)

/** Commands and results have codecs of their own, so texts are sufficient here. */
const text: Codec<string> = {
  encode: (value, writer) => writer.string(value),
  decode: (reader) => reader.string()
}
const node = f.constantFrom("a", "b", "c").map(NodeId.make)
const members = f.array(node, { maxLength: 3 })
const placed = {
  configuration: f.record({
    voters: members,
    outgoing: members,
    learners: members,
    learnersNext: members,
    promotable: members,
    autoLeave: f.boolean()
  }),
  changes: f.array(f.string(), { maxLength: 2 })
}
const epoch = f.record({ number: index, index, ...placed })
const entry: FastCheck.Arbitrary<Types.Entry<string>> = f.oneof(
  f.record({ _tag: tagged("Seal"), term: index }),
  f.record({ _tag: tagged("OpenSession"), term: index }),
  f.record({
    _tag: tagged("Command"),
    term: index,
    session: index,
    sequence: index,
    lowest: index,
    command: f.string()
  }),
  f.record({ _tag: tagged("StopSign"), term: index, ...placed })
)
const entries = f.array(entry, { maxLength: 4 })
const snapshot = f.record({ index, term: index, epoch, data: bytes })
const record: FastCheck.Arbitrary<Types.Record<string>> = f.oneof(
  f.record({ _tag: tagged("Promise"), ballot: index }),
  f.record({ _tag: tagged("Accept"), index, entries }),
  f.record({ _tag: tagged("Snapshot"), snapshot, floor: index }),
  f.record({ _tag: tagged("Disk"), node, disk: index })
)
const id = f.tuple(f.nat({ max: 0x1fffff }), f.nat({ max: 0xffffffff })).map(([life, n]) => requestId(life, n))
const message: FastCheck.Arbitrary<Types.Message<string, string>> = f.oneof(
  f.record({ _tag: tagged("Beat"), ballot: index, beat: index }),
  f.record({ _tag: tagged("Alive"), beat: index, own: index, leader: index, isServed: f.boolean(), decided: index }),
  f.record({ _tag: tagged("Prepare"), ballot: index }),
  f.record({ _tag: tagged("Promise"), ballot: index, accepted: index, last: index, decided: index }),
  f.record({ _tag: tagged("Refused"), promised: index }),
  f.record({ _tag: tagged("Pull"), ballot: index, index, offset: index }),
  f.record({ _tag: tagged("Suffix"), ballot: index, prevIndex: index, entries }),
  f.record({ _tag: tagged("Accept"), ballot: index, prevIndex: index, entries, decided: index, position: index }),
  f.record({ _tag: tagged("Accepted"), ballot: index, match: index, position: index }),
  f.record({ _tag: tagged("Missing"), ballot: index, prevIndex: index, match: index }),
  f.record({
    _tag: tagged("Image"),
    ballot: index,
    index,
    term: index,
    epoch,
    size: index,
    digest: f.string(),
    offset: index,
    data: bytes
  }),
  f.record({ _tag: tagged("Stand"), ballot: index }),
  f.record({
    _tag: tagged("Hello"),
    node,
    disk: index,
    wish: f.constantFrom("begin" as const, "return" as const, "join" as const)
  }),
  f.record({ _tag: tagged("Known"), disk: index, isKnown: f.boolean(), own: index }),
  f.record({ _tag: tagged("Welcome"), disk: index, ballot: index }),
  f.record({
    _tag: tagged("Forward"),
    id,
    request: f.oneof(
      f.record({ _tag: tagged("Read") }),
      f.record({ _tag: tagged("TransferLeadership"), to: f.option(node, { nil: undefined }) })
    )
  }),
  f.record({
    _tag: tagged("Forwarded"),
    id,
    reply: f.oneof(
      f.record({ _tag: tagged("Applied"), index, result: f.string() }),
      f.record({ _tag: tagged("MembershipChanged"), index })
    )
  })
)
const disks = f.option(f.array(f.tuple(node, index), { minLength: 1, maxLength: 3 }), { nil: undefined })
const durable: FastCheck.Arbitrary<Types.Durable<string>> = f.tuple(
  index,
  index,
  entries,
  f.option(snapshot),
  disks
).map(
  ([floor, promised, some, image, disks]) => ({
    disks,
    promised,
    log: some.reduce((log, next) => log.append(next), Log.fromSnapshot<Types.Entry<string>>(floor, promised)),
    snapshot: image ?? undefined
  })
)

const suites: ReadonlyArray<readonly [string, Codec<unknown>, FastCheck.Arbitrary<unknown>]> = [
  ["messages", messageCodec(text, text) as Codec<unknown>, message],
  ["records", recordCodec(entryCodec(text)) as Codec<unknown>, record],
  ["durable states", durableCodec(entryCodec(text)) as Codec<unknown>, durable]
]

describe("codecs of Multi-Paxos", () => {
  it.each(suites)("law: decode(encode(x)) is x: %s", async (_, codec, values) => {
    await f.assert(
      f.property(values, (value) => {
        expect(Canonical.encode(decodeSync(codec, encodeSync(codec, value)))).toBe(Canonical.encode(value))
      }),
      { numRuns: scaled(300) }
    )
  })

  it.each(suites)(
    "law: any other bytes decode to a value or throw a CodecError, in finite time: %s",
    async (_, codec, values) => {
      await f.assert(
        f.property(values, f.nat(), f.nat({ max: 255 }), f.nat(), (value, at, byte, cut) => {
          const encoded = encodeSync(codec, value)
          encoded[at % encoded.length] = byte
          try {
            codec.decode(new Reader(encoded.subarray(0, encoded.length - cut % (encoded.length + 1))))
          } catch (error) {
            expect(error).toBeInstanceOf(CodecError)
          }
        }),
        { numRuns: scaled(500) }
      )
    }
  )
})
