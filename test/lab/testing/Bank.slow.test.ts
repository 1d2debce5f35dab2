import { Effect, Layer, Schema } from "effect"
import { Raft, ReplicatedStateMachine } from "synod"
import { it, Nodes } from "synod/testing"
import { expect } from "vitest"

class Bank extends ReplicatedStateMachine.Tag<Bank>()("Bank", {
  command: Schema.Int,
  result: Schema.Void,
  state: Schema.Struct({ ann: Schema.Int, bob: Schema.Int }),
  initial: { ann: 1_000, bob: 0 },
  apply: ({ ann, bob }, amount) => [{ ann: ann - amount, bob: bob + amount }, undefined]
}) {}
const names = ["a", "b", "c"]
const layer = (node: string) => Layer.provide(Bank.layer, Raft.layer({ node, nodes: names }))
const [pay, read] = [
  Effect.andThen(Bank, (bank) => bank.propose(1)),
  Effect.andThen(Bank, (bank) => bank.read((s) => s))
]

const program = Effect.gen(function*() {
  const cluster = yield* Nodes.make()
  const nodes = yield* Effect.forEach(names, (name) => cluster.start(name, layer(name)))
  const client = (node: Nodes.Node<Bank>) =>
    Effect.replicateEffect(Effect.delay(Effect.isSuccess(node.run(pay)), 200), 20)
  const faults = cluster.nemesis({ duration: "4 seconds" })
  const answers = yield* Effect.zipLeft(Effect.all(nodes.map(client), { concurrency: 3 }), faults, { concurrent: true })
  for (const node of nodes) {
    const { ann, bob } = yield* Nodes.eventually(node.run(read), { within: "10 seconds" })
    expect(ann + bob).toBe(1_000)
    expect(bob).toBeGreaterThanOrEqual(answers.flat().filter(Boolean).length)
  }
})
it.sim("the bank keeps its money, and every confirmed payment", { seeds: 10 }, program)
