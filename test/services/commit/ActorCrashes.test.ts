/** The actor of a commit protocol crashes and is restarted, while its process and its stores continue. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { it, Nodes } from "synod/testing"
import { expect } from "vitest"

class Store extends Context.Tag("Store")<Store, TransactionalStore.TransactionalStore>() {}

const nodes = ["a", "b"]
const { payload } = TransactionalStore

const layerOf = (node: string, isPaxos: boolean) =>
  Layer.unwrapScoped(Effect.map(TransactionalStore.make({ node, name: node }), (store) => {
    const options = { node, nodes, participants: [TwoPhaseCommit.shared(store, payload)], retryInterval: 1 }
    const commit = isPaxos ? TwoPhaseCommit.layerPaxosCommit({ ...options, f: 0 }) : TwoPhaseCommit.layer(options)
    return Layer.merge(commit, Layer.succeed(Store, store))
  }))

for (const isPaxos of [false, true]) {
  for (const least of [0, 2]) {
    it.sim(
      `law: a transaction that ${least === 0 ? "may commit" : "is refused"} stays atomic, and releases its keys${
        isPaxos ? ", with Paxos Commit" : ""
      }`,
      { seeds: 3, reduceFor: 0 },
      Effect.gen(function*() {
        const cluster = yield* Nodes.make({ allowsDefect: () => true })
        const all = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node, isPaxos)))
        for (let millis = 0; millis < 20; millis++) {
          const key = `crash after ${millis} ms`
          const work = all.map(({ name }) =>
            TwoPhaseCommit.enlist({ node: name, id: name, payload }, [
              { _tag: "Add", key, amount: 1, least: name === "a" ? least : 0 }
            ])
          )
          const running = yield* Effect.fork(all[0]!.run(TwoPhaseCommit.run(work, { prepareTimeout: 100 })))
          yield* Effect.sleep(millis)
          yield* all[1]!.run(Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ crash }) => crash(new Error("planted"))))
          yield* Effect.zipRight(Fiber.await(running), Effect.sleep("1 minute"))
          const read = Effect.timeout(Effect.flatMap(Store, (store) => store.get(key)), "1 second")
          const [first, second] = yield* Effect.forEach(all, (node) => node.run(read))
          expect(second, key).toEqual(first)
        }
      })
    )
  }
}
