// Opens data in each of the named ways. It prints a line for each.
// usage: node opener.mjs WAY...
import { Cause, Effect, Exit, Layer, Schema } from "effect"
import process from "node:process"
import { Actor, ActorNode, ClusterNode, DurableActor, KeyValue, Network, Raft, Storage } from "synod"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as EtcdLog from "synod/services/EtcdLog"
import * as PostgresLog from "synod/services/PostgresLog"

class Deposit extends Actor.Request("Deposit", { success: Schema.Int }) {}
const Account = DurableActor.make("Account", { messages: [Deposit], state: Schema.Int, initial: () => 0 }).on({
  Deposit: (balance) => Actor.reply(balance + 1, balance + 1)
})

const deposit = Effect.flatMap(DurableActor.ref(Account, "ann"), DurableActor.ask(new Deposit(), { timeout: 60_000 }))
const put = Effect.as(KeyValue.put("key", "value"), "stored")
const raft = Raft.layer({ node: "a", nodes: ["a"] }).pipe(
  Layer.provide([Network.layerMemory(), Storage.layerFile({ directory: "data/journals" })])
)

const ways = {
  ActorNode: Effect.provide(deposit, ActorNode.layer([Account], { data: "data/actors" })),
  ClusterNode: Effect.provide(put, Layer.provide(KeyValue.layer, ClusterNode.layer({ data: "data/services" }))),
  Storage: Effect.provide(put, Layer.provide(KeyValue.layer, raft)),
  // these get no client, so they show only that a refusal comes before its first use
  PostgresActorStore: Layer.build(PostgresActorStore.layer({ node: "a" })),
  PostgresLog: Layer.build(PostgresLog.layer()),
  EtcdLog: Layer.build(EtcdLog.layerWithoutClient({ endpoints: "http://127.0.0.1:1" }))
}

for (const way of process.argv.slice(2)) {
  const exit = await Effect.runPromiseExit(Effect.scoped(ways[way]))
  console.log(`${way}: ${Exit.isSuccess(exit) ? exit.value : Cause.squash(exit.cause)}`)
}
