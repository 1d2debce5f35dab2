/** The messages between the nodes of durable actors. They are never stored. */
import * as Schema from "effect/Schema"
import type { Codec } from "../../../../network/Codec.js"
import * as NodeId from "../../../../network/NodeId.js"
import { Side } from "../../../../services/consensus/internal/timelines/sides.js"
import { lazy } from "../rows/layouts.js"

const { Array: List, Boolean: Flag, Number: Num, optional, String: Text, Struct, TaggedStruct, UndefinedOr } = Schema
const Bytes = Schema.Uint8Array

const address = { partition: Num, epoch: Num, session: Text, sequence: Num }
const Holder = Struct({ service: Text, session: Num, fence: Struct({ revision: Num, open: List(Num) }), replaces: Num })
const terms = { timeout: optional(Num), blocked: optional(List(Text)), holder: optional(Holder) }

const ofProtocol = [
  TaggedStruct("Call", { ...address, floor: Num, after: Num, sentAt: Num, isRetry: Flag, body: Bytes, ...terms }),
  TaggedStruct("Answer", {
    ...address,
    status: Schema.Literals(["Done", "Full", "Forgotten", "Moved"]),
    outcome: UndefinedOr(Bytes)
  }),
  TaggedStruct("Release", {
    partition: Num,
    session: Text,
    floor: Num,
    answered: optional(List(Schema.Tuple([Num, Num])))
  })
] as const

/** A message with the identity of its store. The nodes of a store that was never restored send plain messages. */
const Marked = TaggedStruct("Marked", { identity: Num, message: Schema.Union(ofProtocol) })
export type Marked = typeof Marked.Type | typeof Marked.Type["message"]

/** With a `Side`, nodes tell each other about their servers. */
const Message = Schema.Union([...ofProtocol, Marked, TaggedStruct("Side", { side: Side })])
export type Message = typeof Message.Type

/** On its way to a relay it names its receiver. From there on it names its sender. */
const Envelope = TaggedStruct("Envelope", { isPassedOn: Flag, node: NodeId.Schema, message: Message })
export type Frame = Message | typeof Envelope.Type

export const frameCodec: () => Codec<Frame> = lazy(Schema.Union([...Message.members, Envelope]))
