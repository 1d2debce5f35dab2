/** A node of atomic commit that was full becomes free, and a caller can leave while other nodes are down. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as NodeId from "synod/core/NodeId"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as Nodes from "synod/lab/testing/Nodes"
import * as Raft from "synod/services/Raft"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"

const nodes = ["a", "b", "c"]
const { payload } = TransactionalStore

const kinds = {
  own: TwoPhaseCommit.layer,
  replicated: (options: TwoPhaseCommit.Options) =>
    Layer.provide(TwoPhaseCommit.layerReplicated(options), Raft.layer({ node: options.node, nodes })),
  paxos: TwoPhaseCommit.layerPaxosCommit
}

const start = (kind: keyof typeof kinds, maxTransactions?: number) =>
  Effect.flatMap(
    Nodes.make({ links: { delay: { _tag: "Uniform", min: 10, max: 10 } } }),
    (cluster) =>
      Effect.forEach(nodes, (node) =>
        cluster.start(
          node,
          Layer.unwrap(
            Effect.map(
              TransactionalStore.make({ node, name: "store" }),
              (store) =>
                kinds[kind]({ node, nodes, maxTransactions, participants: [TwoPhaseCommit.shared(store, payload)] })
            )
          )
        ))
  )

const add = (at: ReadonlyArray<string>, key = "key") =>
  TwoPhaseCommit.run(
    at.map((node) =>
      TwoPhaseCommit.enlist({ node: NodeId.make(node), id: "store", payload }, [{ _tag: "Add", key, amount: 1 }])
    ),
    { await: "allAcked" }
  )

const simulated = <A, E>(program: Effect.Effect<A, E, Scope.Scope>) =>
  Effect.flatMap(Deterministic.run(program, { preemption: 0 }), ({ exit }) => exit)

/** A stop cannot be interrupted, so the timeout waits for another fiber. */
const stopsInTime = (stop: Effect.Effect<void>) =>
  Effect.flatMap(Effect.forkDetach(stop), (fiber) => Effect.timeout(Fiber.join(fiber), "20 seconds"))

it.live.each([2, 8])(
  "law: with room for %i transactions, one after the other commits, from any coordinator",
  (room) =>
    simulated(Effect.gen(function*() {
      const [a, b] = yield* start("own", room)
      // the outcomes of a burst stay, because its coordinator says nothing more
      yield* a!.run(Effect.forEach(Array(room).keys(), (i) => add(["b", "c"], `${i}`), { concurrency: "unbounded" }))
      for (const coordinator of [b!, a!]) {
        for (let i = 0; i < 2 * room; i++) {
          expect(yield* coordinator.run(add(["b", "c"]))).toMatchObject({ _tag: "Committed" })
        }
      }
    }))
)

it.live.each(["replicated", "paxos"] as const)(
  "law: a node stops whenever the others die during its transaction: %s",
  (kind) =>
    Effect.forEach([5, 15, 25, 35, 45], (millis) =>
      simulated(Effect.gen(function*() {
        const [a, b, c] = yield* start(kind)
        yield* Effect.delay(a!.run(add(["a", "b"])), 1_000)
        yield* Effect.forkChild(a!.run(add(["a", "b"])))
        yield* Effect.delay(Effect.all([b!.kill, c!.kill]), millis)
        yield* stopsInTime(a!.stop)
      })))
)

it.live("a node stops while a commit in one phase waits for the lock of a transaction in doubt", () =>
  simulated(Effect.gen(function*() {
    const [a, b] = yield* start("own")
    yield* b!.run(add(["a", "c"]))
    yield* Effect.forkChild(b!.run(add(["a", "c"])))
    yield* Effect.delay(b!.kill, 22)
    yield* Effect.forkChild(a!.run(add(["a"])))
    yield* Effect.sleep(100)
    expect(yield* a!.run(Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ inDoubt }) => inDoubt))).toHaveLength(1)
    yield* stopsInTime(a!.stop)
  })))
