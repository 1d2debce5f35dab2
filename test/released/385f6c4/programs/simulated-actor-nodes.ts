// ActorNodes in a simulation: a cluster whose nodes also run a lock on a Raft of their own, and a single node.
import { Effect, Layer, Schema } from "effect"
import { Actor, ActorNode, ActorStore, DurableActor, Raft } from "synod/durable"
import * as DistributedLock from "synod/services/DistributedLock"
import * as Deterministic from "synod/testing/Deterministic"
import * as Nodes from "synod/testing/Nodes"

class Deposit extends Actor.Request("Deposit", { success: Schema.Int }) {}
const Account = DurableActor.make("Account", { messages: [Deposit], state: Schema.Int, initial: () => 0 }).on({
  Deposit: (balance) => Actor.reply(balance + 1, balance + 1)
})
const deposit = (key: string) => Effect.flatMap(DurableActor.ref(Account, "ann"), DurableActor.ask(new Deposit(), { key }))
const lockedDeposit = (key: string) =>
  Effect.flatMap(DistributedLock.DistributedLock, (lock) => lock.withLock("ann")(() => deposit(key)))

const names = ["a", "b", "c"]
// all nodes have this one layer, and each takes its name from the simulation
const bank = ActorNode.layer([Account], { peers: names, partitions: 2 })
const application = (node: string) =>
  Layer.merge(bank, Layer.provide(DistributedLock.layer(), Raft.layer({ node, nodes: names })))

const eventually = <A, E>(effect: Effect.Effect<A, E>) => Nodes.eventually(effect, { within: "5 minutes" })

const ofCluster = Effect.gen(function*() {
  const cluster = yield* Nodes.make()
  const [a, b, c] = yield* Effect.forEach(names, (name) => cluster.start(name, application(name)))
  const at = (node: typeof a, key: string) => eventually(node.run(lockedDeposit(key)))
  const story: Array<unknown> = [yield* at(a, "first"), yield* at(b, "first")]
  yield* a.kill
  story.push(yield* at(c, "second"))
  yield* b.kill
  story.push((yield* Effect.either(c.run(deposit("third"))))._tag)
  yield* c.kill
  for (const node of [a, b, c]) yield* node.restart()
  story.push(yield* at(a, "third"), yield* at(b, "second"))
  story.push(...(yield* eventually(c.run(ActorStore.members))).map(({ node }) => node))
  return story.join(" ")
})

const ofSingle = Effect.gen(function*() {
  const cluster = yield* Nodes.make()
  const node = yield* cluster.start("only", ActorNode.layer([Account], { partitions: 2 }))
  const before = yield* eventually(node.run(deposit("first")))
  yield* node.kill
  yield* node.restart()
  return `${before} ${yield* eventually(node.run(deposit("second")))}`
})

for (const program of [ofCluster, ofSingle]) {
  console.log(await Effect.runPromise(Effect.flatMap(Deterministic.run(program, { seed: 1 }), ({ exit }) => exit)))
}
/* prints
1 1 2 Left 3 2 a b c
1 2
*/
