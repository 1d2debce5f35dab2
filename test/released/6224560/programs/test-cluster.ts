// Three ClusterNodes in a TestCluster, in virtual time: a cut link, a killed node and a blank disk.
import { Effect, Layer, Option, Schema } from "effect"
import { Actor, ActorNode, ClusterNode, DurableActor, KeyValue } from "synod/cluster"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as TestCluster from "synod/lab/testing/TestCluster"

class Deposit extends Actor.Request("Deposit", { success: Schema.Int }) {}
const Account = DurableActor.make("Account", { messages: [Deposit], state: Schema.Int, initial: () => 0 })
  .on({ Deposit: (balance) => Actor.reply(balance + 1, balance + 1) })
const deposit = (key: string) => Effect.flatMap(DurableActor.ref(Account, "ann"), DurableActor.ask(new Deposit(), { key }))
const colour = Effect.map(KeyValue.get("colour"), Option.getOrNull)

const main = Layer.provideMerge(
  Layer.merge(KeyValue.layer, ActorNode.layer([Account], { partitions: 2 })),
  ClusterNode.layer()
)
const soon = <A, E, R>(effect: Effect.Effect<A, E, R>) => TestCluster.eventually(effect, { within: "5 minutes" })

const story = Effect.gen(function*() {
  const cluster = yield* TestCluster.make(main, { nodes: ["a", "b", "c"], links: { loss: 0.01 } })
  const { a, b, c } = cluster.nodes
  yield* soon(a.run(KeyValue.put("colour", "blue")))
  const lines = [`${yield* b.run(ClusterNode.name)} of ${yield* b.run(ClusterNode.members)}`]
  lines.push(`first: ${yield* soon(a.run(deposit("first")))}`)

  yield* cluster.cut(a, [b, c])
  lines.push(`the minority: ${(yield* Effect.flip(a.run(colour)))._tag}`)
  lines.push(`the majority: ${yield* soon(b.run(colour))}, ${yield* soon(c.run(deposit("second")))}`)
  yield* cluster.heal
  lines.push(`healed: ${yield* soon(a.run(deposit("second")))}`)

  yield* c.kill
  lines.push(`${c.name} is ${yield* c.status}: ${(yield* Effect.flip(c.run(colour)))._tag}`)
  yield* soon(a.run(KeyValue.put("colour", "green")))
  yield* c.restart({ disk: "blank" })
  lines.push(`on a blank disk: ${yield* soon(c.run(colour))}, ${yield* soon(c.run(deposit("third")))}`)
  return lines.join("\n")
})

console.log(await Effect.runPromise(Effect.flatMap(Deterministic.run(Effect.scoped(story), { seed: 1 }), ({ exit }) => exit)))
/* prints
b of a,b,c
first: 1
the minority: Unavailable
the majority: blue, 2
healed: 2
c is killed: NodeDown
on a blank disk: green, 3
*/
