import { Context, Effect, Layer, Schema } from "effect"
import { ClusterNode, Codec, NodeId } from "synod"
import { it, Nodes } from "synod/testing"
import { expect } from "vitest"

const Votes = Context.Service("Votes")
const names = ["a", "b", "c"]

/** A request tells all nodes who was asked. Each stores that, and answers a later request with it. */
const protocol = {
  name: "votes",
  durable: { empty: [], fold: (voters, voter) => [...voters, voter] },
  start: (self, voters) => ({ self, voters }),
  onRequest: (state, id, _, out) => {
    for (const node of state.self.nodes) out.send(node, state.self.id)
    out.reply(id, state.voters)
    return state
  },
  onMessage: (state, _, voter, out) => (out.persist(voter), { ...state, voters: [...state.voters, voter] })
}
const id = Codec.fromSchema(NodeId.Schema)
const codecs = { message: id, record: id, durable: Codec.fromSchema(Schema.Array(NodeId.Schema)) }
const ask = Effect.flatMap(Votes, (node) => node.request(null))

it.sim(
  "one layer runs a protocol among the members of a cluster, with its disk",
  { seeds: 3 },
  Effect.gen(function*() {
    const main = Layer.provide(
      ClusterNode.layerProtocol(Votes, { protocol, codecs }),
      ClusterNode.layer({ peers: names })
    )
    const cluster = yield* Nodes.make()
    const [a, b] = yield* Effect.forEach(names, (name) => cluster.start(name, main))
    yield* Effect.delay(a.run(ask), "1 second")
    yield* Effect.delay(b.kill, "1 second")
    expect(yield* (yield* b.restart()).run(ask)).toEqual(["a"])
  })
)

it("a protocol that persists needs the codecs of its records", () => {
  expect(() => ClusterNode.layerProtocol(Votes, { protocol, codecs: { message: id } })).toThrow(
    "`record` and `durable`"
  )
})

it("the Schema of a node id refuses an empty one", () => {
  expect(["a", ""].map((text) => Schema.is(NodeId.Schema)(text))).toEqual([true, false])
})
