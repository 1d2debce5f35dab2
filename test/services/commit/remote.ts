/** Participants that other nodes enlist. */
import * as Schema from "effect/Schema"
import * as NodeId from "synod/core/NodeId"
import { fromSchema } from "synod/network/Codec"
import type { RemoteParticipant } from "synod/services/commit/AtomicCommit"
import type { Order } from "./support.js"

export const order = fromSchema(
  Schema.Struct({
    vote: Schema.optionalKey(Schema.Literals(["Prepared", "ReadOnly", "no", "deadlock", "throw", "leave"])),
    after: Schema.optionalKey(Schema.Number)
  })
)

/** Where a coordinator finds the store of another node. */
export const at = (node: string): RemoteParticipant<Order> => ({
  node: NodeId.make(node),
  id: "store",
  payload: order
})
