/** No abort undoes a promise in a replicated store whose transaction can still commit. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { isSoak } from "../../scale.js"
import { it } from "../../simulated.js"

class Store extends Context.Service<Store, TransactionalStore.TransactionalStore>()("Store") {}

const nodes = ["a", "b", "c"]
const { payload } = TransactionalStore
const prepareTimeout = 20_000

/** Enlists a replicated store at `hosts`. The actor of b crashes before its vote, and then its process does. */
const crashTwice = (hosts: ReadonlyArray<string>, isPaxos: boolean) =>
  Effect.gen(function*() {
    const calls: Array<string> = []
    const note = (call: string) => Effect.sync(() => void calls.push(call))
    const layerOf = (node: string) =>
      Layer.unwrap(Effect.map(TransactionalStore.makeReplicated({ node, name: "store" }), (store) => {
        const slow: typeof store = {
          ...store,
          prepare: (tx, work) => Effect.andThen(note("prepare"), Effect.delay(store.prepare(tx, work), 1_000)),
          abort: (tx) => Effect.andThen(store.abort(tx), note("abort"))
        }
        const participants = [TwoPhaseCommit.shared(node === "b" ? slow : store, payload)]
        const options = { node, nodes, participants, prepareTimeout, retryInterval: 3_000 }
        const commit = isPaxos ? TwoPhaseCommit.layerPaxosCommit(options) : TwoPhaseCommit.layer(options)
        return Layer.merge(commit, Layer.succeed(Store, store))
      })).pipe(Layer.provide(Raft.layer({ node, nodes })))
    const cluster = yield* Nodes.make({ allowsDefect: () => true })
    const all = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node)), { concurrency: "unbounded" })
    const [a, b] = [all[0]!, all[1]!]
    yield* Effect.sleep("5 seconds")
    const work = hosts.map((node) =>
      TwoPhaseCommit.enlist({ node, id: "store", payload }, [{ _tag: "Put", key: node, value: node }])
    )
    const running = yield* Effect.forkChild(a.run(TwoPhaseCommit.run(work)))
    yield* Effect.sleep(500)
    yield* b.run(Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ crash }) => crash(new Error("planted"))))
    yield* Effect.delay(b.kill, 1_000)
    yield* Effect.delay(b.restart(), 1)
    const outcome = (yield* Fiber.join(running))._tag
    const values = yield* b.run(Effect.flatMap(Store, (store) => store.getAll(hosts)))
    return { calls, outcome, written: values.flatMap(Option.toArray) }
  })

const once = { seeds: 1, reduceFor: 0 }

for (const isPaxos of [false, true]) {
  for (const hosts of isSoak ? [["b"], ["a", "b"]] : [isPaxos ? ["a", "b"] : ["b"]]) {
    it.sim(
      `law: prepare never follows abort, with the store at ${hosts.join(" and ")}${
        isPaxos ? ", and Paxos Commit" : ""
      }`,
      once,
      Effect.map(crashTwice(hosts, isPaxos), (result) => {
        expect(result).toEqual({ calls: ["prepare", "abort"], outcome: "Aborted", written: [] })
      })
    )
  }
}

/** Nodes of Paxos Commit, whose votes follow their promises after 15 seconds. */
const hesitant = Effect.gen(function*() {
  const layerOf = (node: string) =>
    Layer.unwrap(Effect.map(TransactionalStore.makeReplicated({ node, name: "store" }), (store) => {
      const slow: typeof store = {
        ...store,
        commitOnePhase: undefined,
        prepare: (...all) => Effect.tap(store.prepare(...all), Effect.sleep(15_000))
      }
      const participants = [TwoPhaseCommit.shared(slow, payload)]
      return Layer.merge(
        TwoPhaseCommit.layerPaxosCommit({ node, nodes, participants, prepareTimeout }),
        Layer.succeed(Store, store)
      )
    })).pipe(Layer.provide(Raft.layer({ node, nodes })))
  const cluster = yield* Nodes.make()
  const [a, b, c] = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node)), {
    concurrency: "unbounded"
  })
  yield* Effect.sleep("5 seconds")
  return { a: a!, b: b!, c: c!, cluster }
})

const put = [{ _tag: "Put", key: "x", value: "1" }] as const
const read = Effect.timeout(Effect.flatMap(Store, (store) => store.get("x")), "1 minute")

it.sim(
  "law: a replica does not abort a transaction of which the acceptors have not heard yet",
  once,
  Effect.gen(function*() {
    const { a, b, c, cluster } = yield* hesitant
    const running = yield* Effect.forkChild(
      a.run(TwoPhaseCommit.run([TwoPhaseCommit.enlist({ node: "a", id: "store", payload }, put)]))
    )
    yield* Effect.delay(cluster.cut(a, [b, c]), 500)
    yield* Effect.delay(cluster.heal, 13_000)
    expect([(yield* Fiber.join(running))._tag, yield* b.run(read)]).toEqual(["Committed", Option.some("1")])
  })
)

it.sim(
  "law: only its host ends a promise that no node knows",
  once,
  Effect.gen(function*() {
    const { a, b } = yield* hesitant
    const tx = "c:1:1" as TwoPhaseCommit.TxId
    yield* a.run(Effect.flatMap(Store, (store) => store.prepare(tx, put)))
    yield* b.run(Effect.flatMap(Store, (store) => store.abort(tx)))
    expect([...yield* a.run(Effect.flatMap(Store, (store) => Stream.runCollect(store.recover)))]).toEqual([tx])
    expect(yield* b.run(read)).toEqual(Option.none())
  })
)

it.sim(
  "law: over PBFT only its host ends a promise, also after a restart while a member is down",
  once,
  Effect.gen(function*() {
    const nodes = ["a", "b", "c", "d"]
    const { privateKey, publicKey } = Pbft.generateKeys()
    const authentication = { privateKey, publicKeys: Object.fromEntries(nodes.map((node) => [node, publicKey])) }
    const cluster = yield* Nodes.make()
    const [a, b, , d] = yield* Effect.forEach(nodes, (node) =>
      cluster.start(
        node,
        Layer.effect(Store, TransactionalStore.makeReplicated({ node, name: "store" })).pipe(
          Layer.provide(Pbft.layer({ node, nodes, authentication }))
        )
      ))
    yield* Effect.sleep("5 seconds")
    const tx = "c:1:1" as TwoPhaseCommit.TxId
    const abort = Effect.flatMap(Store, (store) => store.abort(tx))
    const held = b!.run(Effect.flatMap(Store, (store) => Stream.runCollect(store.recover)))
    yield* b!.run(Effect.flatMap(Store, (store) => store.prepare(tx, put)))
    yield* Effect.all([a!.run(abort), d!.stop, b!.restart()])
    expect([...yield* held]).toEqual([tx])
    yield* b!.run(abort)
    expect([...yield* held]).toEqual([])
  })
)
