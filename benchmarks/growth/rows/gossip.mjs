import { Context, Effect, Schema } from "effect"
import { ClusterNode, Codec, GossipProtocol } from "synod"
import { onCluster } from "../places.mjs"
import { each, keysOf, linear, timed, until } from "../row.mjs"

class Gossip extends Context.Service()("Gossip") {}

const Message = Schema.Struct({
  counts: Schema.optional(Schema.ReadonlyMap(Schema.String, Schema.Int)),
  items: Schema.Array(Schema.Struct({ of: Schema.String, from: Schema.Int, items: Schema.Array(Schema.String) }))
})

let delivered = 0
const gossip = ClusterNode.layerProtocol(Gossip, {
  protocol: GossipProtocol.protocol({ interval: 50 }),
  codecs: { message: Codec.fromSchema(Message) },
  onEvent: ({ _tag }) => {
    if (_tag === "Delivered") delivered++
  }
})

export const rows = [
  linear("updates that reach three nodes", onCluster(gossip, "raft", "TCP"), 3_000, function*(size) {
    const node = yield* Gossip
    delivered = 0
    yield* timed(
      size,
      Effect.andThen(each(keysOf(size), (key) => node.request(key)), until(() => delivered === 3 * size))
    )
  })
]
