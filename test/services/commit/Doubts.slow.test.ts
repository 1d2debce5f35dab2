import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Raft from "synod/services/Raft"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { it, Nodes } from "synod/testing"
import { expect } from "vitest"

const nodes = ["a", "b", "c"]
const { payload } = TransactionalStore

const layerOf = (node: string) =>
  Layer.unwrap(Effect.map(TransactionalStore.make({ node, name: node }), (store) => {
    const participants = [TwoPhaseCommit.shared(store, payload)]
    return TwoPhaseCommit.layerReplicated({ node, nodes, participants, retryInterval: 10, prepareTimeout: 5_000 })
  })).pipe(Layer.provide(Raft.layer({ node, nodes })))

it.sim(
  "a participant without its coordinator asks the log after prepareTimeout, however short retryInterval is",
  { seeds: 1, reduceFor: 0 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const [a, b, c] = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node)))
    yield* Effect.sleep("3 seconds")
    yield* cluster.cut([b!, c!], a!, { oneWay: true })
    const work = [b!, c!].map(({ name }) =>
      TwoPhaseCommit.enlist({ node: name, id: name, payload }, [{ _tag: "Add", key: "k", amount: 1 }])
    )
    yield* Effect.forkChild(a!.run(TwoPhaseCommit.run(work)))
    yield* Effect.delay(a!.kill, 100)
    const doubts = b!.run(Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ inDoubt }) => inDoubt))
    expect(yield* Effect.delay(doubts, "4 seconds")).toHaveLength(1)
    expect(yield* Effect.delay(doubts, "4 seconds")).toEqual([])
  })
)
