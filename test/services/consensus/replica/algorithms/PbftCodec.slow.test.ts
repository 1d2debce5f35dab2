/** The codecs for the messages and records of PBFT. */
import { describe, expect, it } from "@effect/vitest"
import * as f from "fast-check"
import * as Canonical from "synod/core/Canonical"
import * as NodeIds from "synod/core/NodeId"
import { requestId } from "synod/core/Protocol"
import type { Codec } from "synod/network/Codec"
import { CodecError, decodeSync, encodeSync } from "synod/network/Codec"
import type * as Types from "synod/protocols/pbft/Types"
import {
  durableCodec,
  messageCodec,
  recordCodec
} from "../../../../../src/services/consensus/internal/replica/algorithms/pbftCodec.js"
import type { Sealed } from "../../../../../src/services/consensus/internal/replica/algorithms/seals.js"
import { sealedCodec } from "../../../../../src/services/consensus/internal/replica/algorithms/seals.js"
import { scaled } from "../../../../scale.js"

const number = f.oneof(f.nat({ max: 300 }), f.nat({ max: 2 ** 40 }))
const text = f.string({ maxLength: 12 })
const bytes = f.uint8Array({ maxLength: 40 })
const node = f.constantFrom("a", "b:7", "ü").map(NodeIds.make)
const id = f.tuple(f.nat({ max: 0x1fffff }), f.nat({ max: 0xffffffff })).map(([life, n]) => requestId(life, n))
const maybe = <A>(of: f.Arbitrary<A>) => f.option(of, { nil: undefined })
const some = <A>(of: f.Arbitrary<A>) => f.array(of, { maxLength: 3 })
const tagged = <T extends string>(tag: T) => f.constant(tag)

/** Commands have a codec of their own, so texts are sufficient here. */
const command: Codec<string> = {
  encode: (value, writer) => writer.string(value),
  decode: (reader) => reader.string()
}
const order: f.Arbitrary<Types.Order<string>> = f.record({
  origin: node,
  id,
  signature: text,
  operation: f.oneof(
    f.record({ _tag: tagged("OpenSession") }),
    f.record({ _tag: tagged("Read") }),
    f.record({ _tag: tagged("Command"), session: number, sequence: number, lowest: number, command: text })
  )
})
const batch = some(order)
const vouchers = some(f.record({ signer: node, signature: text }))
const claim = { view: number, sequence: number, digest: text, signature: text }
const proposal: f.Arbitrary<Types.Proposal> = f.record(claim)
const prepared: f.Arbitrary<Types.Prepared> = f.record({ ...claim, prepares: vouchers })
const checkpoint: f.Arbitrary<Types.Checkpoint> = f.record({ sequence: number, digest: text, vouchers })
const change: f.Arbitrary<Types.ViewChange> = f.record({
  view: number,
  signer: node,
  checkpoint,
  prepared: some(prepared),
  signature: text
})
const newView: f.Arbitrary<Types.NewView> = f.record({
  view: number,
  changes: some(change),
  proposals: some(proposal),
  signature: text
})

type Of<A extends { readonly _tag: string }> = {
  readonly [T in A["_tag"]]: f.Arbitrary<Extract<A, { readonly _tag: T }>>
}

/** One message of each kind. The compiler reports a new kind that is missing here. */
const messages: Of<Types.Message<string>> = {
  Order: f.record({ _tag: tagged("Order"), order }),
  PrePrepare: f.record({ _tag: tagged("PrePrepare"), proposal, batch }),
  Prepare: f.record({ _tag: tagged("Prepare"), ...claim }),
  Commit: f.record({ _tag: tagged("Commit"), view: number, sequence: number, digest: text }),
  Reply: f.record({ _tag: tagged("Reply"), id, digest: text }),
  Checkpoint: f.record({ _tag: tagged("Checkpoint"), sequence: number, digest: text, signature: text }),
  ViewChange: f.record({ _tag: tagged("ViewChange"), change }),
  NewView: f.record({ _tag: tagged("NewView"), newView }),
  Status: f.record({
    _tag: tagged("Status"),
    reached: number,
    view: number,
    isActive: f.boolean(),
    isDoubting: f.boolean(),
    isAsking: f.boolean()
  }),
  Executed: f.record({ _tag: tagged("Executed"), sequence: number, digest: text }),
  Stable: f.record({ _tag: tagged("Stable"), checkpoint }),
  FetchBatch: f.record({ _tag: tagged("FetchBatch"), sequence: number, digest: text }),
  Fetched: f.record({ _tag: tagged("Fetched"), sequence: number, batch }),
  FetchImage: f.record({ _tag: tagged("FetchImage"), sequence: number, offset: number }),
  Image: f.record({ _tag: tagged("Image"), sequence: number, size: number, offset: number, data: bytes })
}
const records: Of<Types.Record<string>> = {
  Accepted: f.record({ _tag: tagged("Accepted"), proposal, batch }),
  Prepared: f.record({ _tag: tagged("Prepared"), prepared }),
  Executed: f.record({ _tag: tagged("Executed"), sequence: number, digest: text }),
  Fetched: f.record({ _tag: tagged("Fetched"), sequence: number, digest: text, batch }),
  Left: f.record({ _tag: tagged("Left"), change }),
  Entered: f.record({ _tag: tagged("Entered"), newView }),
  Stable: f.record({ _tag: tagged("Stable"), checkpoint, image: bytes })
}
const message: f.Arbitrary<Types.Message<string>> = f.oneof(...Object.values(messages))
const sealed: f.Arbitrary<Sealed<Types.Message<string>>> = f.oneof(
  f.record({ _tag: tagged("Open"), message }),
  f.record({ _tag: tagged("Sealed"), body: bytes, seal: bytes })
)
const durable: f.Arbitrary<Types.Durable<string>> = f.record({
  view: number,
  leaving: maybe(change),
  entered: maybe(newView),
  checkpoint,
  image: maybe(bytes),
  slots: some(f.record({
    proposal: maybe(proposal),
    prepared: maybe(prepared),
    executed: maybe(text),
    batches: some(f.record({ digest: text, batch }))
  }))
})

const holds = <A>(name: string, codec: Codec<A>, values: f.Arbitrary<A>, numRuns: number): void => {
  it(`law: decode(encode(x)) is x: ${name}`, async () => {
    await f.assert(
      f.property(values, (value) => {
        expect(Canonical.encode(decodeSync(codec, encodeSync(codec, value)))).toBe(Canonical.encode(value))
      }),
      { numRuns }
    )
  })

  it(`law: a truncated encoding throws a CodecError, and one with a changed byte decodes to a value or throws it: ${name}`, async () => {
    await f.assert(
      f.property(values, f.nat(), f.nat({ max: 255 }), (value, at, byte) => {
        const encoded = encodeSync(codec, value)
        expect(() => decodeSync(codec, encoded.subarray(0, at % encoded.length))).toThrow(CodecError)
        encoded[at % encoded.length] = byte
        try {
          decodeSync(codec, encoded)
        } catch (error) {
          expect(error).toBeInstanceOf(CodecError)
        }
      }),
      { numRuns }
    )
  })
}

describe("codecs of PBFT", () => {
  const all = messageCodec(command)
  for (const [tag, values] of Object.entries(messages)) holds<Types.Message<string>>(`message ${tag}`, all, values, 50)
  for (const [tag, values] of Object.entries(records)) {
    holds<Types.Record<string>>(`record ${tag}`, recordCodec(command), values, 50)
  }
  holds("sealed messages", sealedCodec(all), sealed, scaled(200))
  holds("durable states", durableCodec(command), durable, scaled(100))
})
