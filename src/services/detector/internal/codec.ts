/**
 * The wire format of the failure detectors.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import { Detection } from "../../../actor/internal/remote/frames.js"
import { isNodeId } from "../../../core/NodeId.js"
import { fromSchema } from "../../../network/Codec.js"
import type { NodeOptions } from "../../../node/ProtocolNode.js"
import type * as Heartbeat from "../../../protocols/failure-detector/Heartbeat.js"
import type * as Swim from "../../../protocols/failure-detector/Swim.js"

const Node = Schema.String.pipe(Schema.refine(isNodeId))

/** For `protocols/failure-detector/Heartbeat`. */
export const heartbeatCodecs: NodeOptions<Heartbeat.Words>["codecs"] = {
  message: fromSchema(Detection),
  record: fromSchema(Schema.Natural),
  durable: fromSchema(Schema.Natural)
}

const common = {
  origin: Node,
  round: Schema.Natural,
  rumours: Schema.Array(Schema.Struct({
    node: Node,
    status: Schema.Literals(["alive", "accused", "down"]),
    incarnation: Schema.Natural,
    by: Node
  }))
}

/** For `protocols/failure-detector/Swim`, which writes nothing to disk. */
export const swimCodecs: NodeOptions<Swim.Words>["codecs"] = {
  message: fromSchema(Schema.Union([
    Schema.TaggedStruct("Ping", common),
    Schema.TaggedStruct("Ack", common),
    Schema.TaggedStruct("Relaying", common),
    Schema.TaggedStruct("Relay", { target: Node, ...common })
  ])),
  record: fromSchema(Schema.Never),
  durable: fromSchema(Schema.Undefined)
}
