/**
 * The wire and disk format of the classic algorithms of mutual exclusion, and of the reliable links below them.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import type { NodeId } from "../../../../core/NodeId.js"
import { isNodeId } from "../../../../core/NodeId.js"
import type { RequestId } from "../../../../core/Protocol.js"
import { fromSchema } from "../../../../network/Codec.js"
import type { NodeOptions } from "../../../../node/ProtocolNode.js"
import type { Seat, Words } from "../../../../protocols/mutual-exclusion/Door.js"
import type * as Lamport from "../../../../protocols/mutual-exclusion/Lamport.js"
import type * as Maekawa from "../../../../protocols/mutual-exclusion/Maekawa.js"
import type * as RicartAgrawala from "../../../../protocols/mutual-exclusion/RicartAgrawala.js"
import type * as SuzukiKasami from "../../../../protocols/mutual-exclusion/SuzukiKasami.js"
import type { Recovering } from "../../../../protocols/reliable-link/Recoverable.js"
import type { Reliable } from "../../../../protocols/reliable-link/ReliableLink.js"

const node = Schema.toType(Schema.String.pipe(Schema.refine((id): id is NodeId => isNodeId(id))))
const count = Schema.Natural
/** From any lifetime of the node. */
const requestId = Schema.toType(count.pipe(Schema.refine((id): id is RequestId => id <= Number.MAX_SAFE_INTEGER)))
const nodes = Schema.ReadonlySet(node).annotate({ identifier: "ReadonlySetFromSelf" })
const byNode = <A>(value: Schema.Codec<A>) =>
  Schema.ReadonlyMap(node, value).annotate({ identifier: "ReadonlyMapFromSelf" })

const seat = {
  self: Schema.Struct({ id: node, nodes: Schema.Array(node) }),
  door: Schema.Union([
    Schema.TaggedStruct("Outside", {}),
    Schema.TaggedStruct("Waiting", { client: requestId }),
    Schema.TaggedStruct("Inside", { token: count })
  ])
}

/** The Schemas of an algorithm's messages and states. */
export interface Schemas<S extends Seat, M> {
  readonly message: Schema.Codec<M>
  readonly state: Schema.Codec<S>
}

const timed = <const Tags extends ReadonlyArray<string>>(...tags: Tags) =>
  Schema.Struct({ _tag: Schema.Literals(tags), clock: count })

export const lamport: Schemas<Lamport.State, Lamport.Message> = {
  message: timed("Request", "Ack", "Release"),
  state: Schema.Struct({ ...seat, clock: count, queue: byNode(count), acknowledged: nodes })
}

export const ricartAgrawala: Schemas<RicartAgrawala.State, RicartAgrawala.Message> = {
  message: timed("Request", "Reply"),
  state: Schema.Struct({ ...seat, clock: count, asked: count, missing: nodes, deferred: nodes })
}

const claim = Schema.Struct({ node, clock: count })

export const maekawa: Schemas<Maekawa.State, Maekawa.Message> = {
  message: timed("Request", "Vote", "Release", "Inquire", "Yield", "Failed"),
  state: Schema.Struct({
    ...seat,
    voters: Schema.Array(node),
    clock: count,
    vote: Schema.UndefinedOr(claim),
    queue: Schema.Array(claim),
    hasInquired: Schema.Boolean,
    asked: count,
    votes: nodes,
    failed: nodes,
    inquiries: nodes
  })
}

const token = Schema.Struct({ entries: count, served: byNode(count), queue: Schema.Array(node) })

export const suzukiKasami: Schemas<SuzukiKasami.State, SuzukiKasami.Message> = {
  message: Schema.Union([
    Schema.TaggedStruct("Request", { number: count }),
    Schema.TaggedStruct("Token", { token })
  ]),
  state: Schema.Struct({ ...seat, requested: byNode(count), token: Schema.UndefinedOr(token) })
}

/** An algorithm on reliable links, whose states are its records. */
export type Hosted<S extends Seat, M> = Recovering<Reliable<Words<S, M>>>

/** Returns the codecs of an algorithm. */
export const codecsOf = <S extends Seat, M>(
  { message, state }: Schemas<S, M>
): NodeOptions<Hosted<S, M>>["codecs"] => {
  const linked = Schema.Struct({
    inner: state,
    outgoing: byNode(Schema.Struct({ from: count, waiting: Schema.Array(message) })),
    expected: byNode(count)
  })
  return {
    message: fromSchema(Schema.Union([
      Schema.TaggedStruct("Data", { number: count, payload: message }),
      Schema.TaggedStruct("Ack", { next: count })
    ])),
    record: fromSchema(linked),
    durable: fromSchema(Schema.UndefinedOr(linked))
  }
}
