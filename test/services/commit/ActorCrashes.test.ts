/** The actor of a commit protocol crashes and is restarted, while its process and its stores continue. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { it, Nodes } from "synod/testing"
import { expect } from "vitest"

class Store extends Context.Tag("Store")<Store, TransactionalStore.TransactionalStore>() {}

const nodes = ["a", "b"]
const { payload } = TransactionalStore

const crash = Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ crash }) => crash(new Error("planted")))

type Other = TwoPhaseCommit.Participant<ReadonlyArray<TransactionalStore.Operation>>

const reader: Other = {
  id: "reader",
  prepare: () => Effect.succeed("ReadOnly"),
  commit: () => Effect.void,
  abort: () => Effect.void,
  recover: Stream.empty
}

const layerOf = (node: string, isPaxos: boolean, ...others: ReadonlyArray<Other>) =>
  Layer.unwrapScoped(Effect.map(TransactionalStore.make({ node, name: node }), (store) => {
    const participants = [store, ...others].map((one) => TwoPhaseCommit.shared(one, payload))
    const options = { node, nodes, participants, retryInterval: 1 }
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
          yield* all[1]!.run(crash)
          yield* Effect.zipRight(Fiber.await(running), Effect.sleep("1 minute"))
          const read = Effect.timeout(Effect.flatMap(Store, (store) => store.get(key)), "1 second")
          const [first, second] = yield* Effect.forEach(all, (node) => node.run(read))
          expect(second, key).toEqual(first)
        }
      })
    )
  }

  const variant = isPaxos ? ", with Paxos Commit" : ""

  // a replicated store would commit what another node has prepared in it
  it.sim(
    `law: a read-only vote makes no store commit a transaction that aborts${variant}`,
    { seeds: 1, reduceFor: 0 },
    Effect.gen(function*() {
      const committed: Array<string> = []
      const bystander: Other = {
        ...reader,
        id: "bystander",
        commit: (tx) => Effect.sync(() => void committed.push(tx))
      }
      const cluster = yield* Nodes.make({ allowsDefect: () => true })
      const a = yield* cluster.start("a", layerOf("a", isPaxos, { ...reader, prepare: () => Effect.never }))
      const slow: Other = { ...reader, prepare: () => Effect.as(Effect.sleep(10), "ReadOnly") }
      const b = yield* cluster.start("b", layerOf("b", isPaxos, slow, bystander))
      const work = nodes.map((node) => TwoPhaseCommit.enlist({ node, id: "reader", payload }, []))
      for (let millis = 1; millis < 20; millis++) {
        yield* a.run(TwoPhaseCommit.run(work, { prepareTimeout: millis }))
        yield* Effect.sleep("1 second")
        expect(committed, `timeout after ${millis} ms`).toEqual([])
        yield* Effect.fork(Effect.delay(b.run(crash), millis))
        yield* a.run(TwoPhaseCommit.run(work, { prepareTimeout: 50 }))
        yield* Effect.sleep("1 minute")
        expect(committed, `crash after ${millis} ms`).toEqual([])
      }
    })
  )
}

it.sim(
  "law: a restarted actor acknowledges a commit that the stores have carried out before it heard the decision again",
  { seeds: 1, reduceFor: 0 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make({ allowsDefect: () => true })
    const duringCommit: Array<Effect.Effect<void>> = []
    const writer: Other = {
      ...reader,
      id: "writer",
      prepare: () => Effect.succeed("Prepared"),
      commit: () => duringCommit.pop() ?? Effect.void
    }
    const a = yield* cluster.start("a", layerOf("a", false))
    const b = yield* cluster.start("b", layerOf("b", false, writer))
    const service = yield* b.run(TwoPhaseCommit.TwoPhaseCommit)
    const work = [TwoPhaseCommit.enlist({ node: "b", id: "writer", payload }, [])]
    duringCommit.push(service.crash(new Error("planted")))
    yield* b.setDiskFaults({ delay: { min: 300, max: 300 } }) // the decision is repeated during the first write
    const outcome = yield* Effect.timeout(a.run(TwoPhaseCommit.run(work, { await: "allAcked" })), "5 seconds")
    expect(outcome._tag).toBe("Committed")
  })
)
