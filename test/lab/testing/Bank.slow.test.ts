import { Effect, Layer, Schema } from "effect"
import { ClusterNode, ReplicatedStateMachine } from "synod"
import { it, Nodes } from "synod/testing"
import { expect } from "vitest"

class Bank extends ReplicatedStateMachine.Tag<Bank>()("Bank", {
  command: Schema.Int,
  result: Schema.Void,
  state: Schema.Struct({ ann: Schema.Int, bob: Schema.Int }),
  initial: { ann: 100, bob: 0 },
  apply: ({ ann, bob }, amount) => [{ ann: ann - amount, bob: bob + amount }, undefined]
}) {}
const main = Layer.provide(Bank.layer, ClusterNode.layer({ peers: ["a", "b", "c"] }))
const pay = Effect.andThen(Bank, (bank) => bank.propose(1))
const balances = Effect.andThen(Bank, (bank) => bank.read((state) => state))

const program = Effect.gen(function*() {
  const cluster = yield* Nodes.make()
  const nodes = yield* Effect.forEach(["a", "b", "c"], (name) => cluster.start(name, main))
  const tries = Effect.all(nodes.map((node) => Effect.isSuccess(node.run(pay))), { concurrency: 3 })
  const clients = Effect.replicateEffect(Effect.delay(tries, 250), 15)
  const [results] = yield* Effect.all([clients, cluster.nemesis({ duration: "4 seconds" })], { concurrency: 2 })
  const paid = results.flat().filter(Boolean).length
  for (const node of nodes) {
    const { ann, bob } = yield* Nodes.eventually(node.run(balances), { within: "10 seconds" })
    expect([ann + bob, paid <= bob && bob <= 45]).toEqual([100, true])
  }
})
it.sim("the bank keeps its money, and each confirmed payment counts once", { seeds: 5 }, program)
