import { expect } from "@effect/vitest"
import { Context, Effect, Layer, Option } from "effect"
import { ClusterNode, TransactionalStore, TwoPhaseCommit } from "synod/cluster"
import { Nodes } from "synod/testing"
import { it } from "../../simulated.js"
import { at, order } from "./remote.js"
import { Recording } from "./support.js"

class Accounts extends Context.Tag("Accounts")<Accounts, TransactionalStore.TransactionalStore>() {}

const layers = { layerPaxosCommit: TwoPhaseCommit.layerPaxosCommit, layerReplicated: TwoPhaseCommit.layerReplicated }

const peers = ["a", "b", "c"]

for (
  const [name, when] of [["layerPaxosCommit", "when it returns"], ["layerReplicated", "while it is down"]] as const
) {
  const commit = Layer.unwrapEffect(Effect.map(
    Accounts,
    (accounts) => layers[name]({ participants: [accounts, TwoPhaseCommit.shared(new Recording("store"), order)] })
  ))
  const app = commit.pipe(
    Layer.provideMerge(Layer.scoped(Accounts, TransactionalStore.makeReplicated({ name: "accounts" }))),
    Layer.provideMerge(ClusterNode.layer({ peers }))
  )

  it.sim(
    `a replicated store releases the locks of a killed coordinator ${when}, with ${name}`,
    { seeds: 1 },
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const [a, b] = yield* Effect.forEach(peers, (node) => cluster.start(node, app))
      const read = Effect.timeoutOption(a!.run(Effect.flatMap(Accounts, (accounts) => accounts.get("x"))), "500 millis")
      const transaction = Effect.flatMap(Accounts, (accounts) =>
        TwoPhaseCommit.run([
          TwoPhaseCommit.enlist(accounts, [{ _tag: "Add", key: "x", amount: 7 }]),
          TwoPhaseCommit.enlist(at("b"), { after: 60_000 })
        ]))
      yield* Effect.sleep("3 seconds")
      yield* Effect.fork(Effect.exit(b!.run(transaction)))
      yield* Effect.sleep("300 millis")
      expect(yield* read).toEqual(Option.none()) // it waits for the lock
      yield* b!.kill
      // without a vote no acceptor knows the participants, so only the node itself can end the transaction
      if (name === "layerPaxosCommit") yield* b!.restart()
      yield* Effect.sleep("20 seconds")
      expect(yield* read).toEqual(Option.some(Option.none()))
    })
  )
}
