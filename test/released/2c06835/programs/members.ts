// A TestCluster changes its members, in virtual time: it adds one, wipes one and removes one.
import { Effect, Layer, Option } from "effect"
import { ClusterNode, KeyValue } from "synod"
import { Deterministic } from "synod/lab"
import * as TestCluster from "synod/lab/testing/TestCluster"

const main = Layer.provideMerge(KeyValue.layer, ClusterNode.layer())
const soon = <A, E, R>(effect: Effect.Effect<A, E, R>) => TestCluster.eventually(effect, { within: "5 minutes" })
const colour = Effect.map(KeyValue.get("colour"), Option.getOrNull)
const view = (count: number) =>
  Effect.zipWith(
    colour,
    Effect.filterOrFail(ClusterNode.members, (members) => members.length === count),
    (found, members) => `${found} at ${members}`
  )

const story = Effect.gen(function*() {
  const cluster = yield* TestCluster.make(main, { nodes: ["a", "b", "c"] })
  const { a, b } = cluster.nodes
  yield* soon(a.run(KeyValue.put("colour", "blue")))
  const d = yield* cluster.add("d")
  const lines = [`added: ${yield* soon(d.run(view(4)))}`]

  yield* cluster.wipe(b)
  lines.push(`wiped: ${yield* soon(b.run(view(4)))}`)

  yield* cluster.remove(a)
  yield* soon(b.run(KeyValue.put("colour", "green")))
  lines.push(`removed: ${yield* soon(d.run(view(3)))}`)
  return lines.join("\n")
})

console.log(await Effect.runPromise(Effect.flatMap(Deterministic.run(Effect.scoped(story), { seed: 1 }), ({ exit }) => exit)))
/* prints
added: blue at a,b,c,d
wiped: blue at a,b,c,d
removed: green at b,c,d
*/
