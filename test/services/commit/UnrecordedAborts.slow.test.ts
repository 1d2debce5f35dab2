/** The limits that the manual states for an abort that two crashes erase, and the delay that avoids them. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Raft from "synod/services/Raft"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { it, Nodes } from "synod/testing"
import { expect } from "vitest"

class Store extends Context.Tag("Store")<Store, TransactionalStore.TransactionalStore>() {}

const nodes = ["a", "b", "c"]
const { payload } = TransactionalStore
const prepareTimeout = 20_000

/** Enlists a replicated store at `hosts`. The actor of b crashes before its vote, and then its process does. */
const crashTwice = (hosts: ReadonlyArray<string>, downtime: number) =>
  Effect.gen(function*() {
    const calls: Array<string> = []
    const note = (call: string) => Effect.sync(() => void calls.push(call))
    const layerOf = (node: string) =>
      Layer.unwrapScoped(Effect.map(TransactionalStore.makeReplicated({ node, name: "store" }), (store) => {
        const slow: typeof store = {
          ...store,
          prepare: (tx, work) => Effect.zipRight(note("prepare"), Effect.delay(store.prepare(tx, work), 1_000)),
          abort: (tx) => Effect.zipRight(store.abort(tx), note("abort"))
        }
        const participants = [TwoPhaseCommit.shared(node === "b" ? slow : store, payload)]
        const commit = TwoPhaseCommit.layer({ node, nodes, participants, prepareTimeout, retryInterval: 3_000 })
        return Layer.merge(commit, Layer.succeed(Store, store))
      })).pipe(Layer.provide(Raft.layer({ node, nodes })))
    const cluster = yield* Nodes.make({ allowsDefect: () => true })
    const all = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node)), { concurrency: "unbounded" })
    const [a, b] = [all[0]!, all[1]!]
    yield* Effect.sleep("5 seconds")
    const work = hosts.map((node) =>
      TwoPhaseCommit.enlist({ node, id: "store", payload }, [{ _tag: "Put", key: node, value: node }])
    )
    const running = yield* Effect.fork(a.run(TwoPhaseCommit.run(work)))
    yield* Effect.sleep(500)
    yield* b.run(Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ crash }) => crash(new Error("planted"))))
    yield* Effect.delay(b.kill, 1_000)
    yield* Effect.delay(b.restart(), downtime)
    const outcome = (yield* Fiber.join(running))._tag
    const values = yield* b.run(Effect.flatMap(Store, (store) => store.getAll(hosts)))
    return { calls, outcome, written: values.flatMap(Option.toArray) }
  })

const once = { seeds: 1, reduceFor: 0 }

it.sim(
  "limit: prepare can follow abort",
  once,
  Effect.map(crashTwice(["b"], 1), (result) => {
    expect(result).toEqual({ calls: ["prepare", "abort", "prepare"], outcome: "Committed", written: ["b"] })
  })
)

it.sim(
  "limit: a replicated store that is enlisted at two nodes can commit without the work of the first",
  once,
  Effect.map(crashTwice(["a", "b"], 1), (result) => {
    expect(result).toMatchObject({ outcome: "Committed", written: ["b"] })
  })
)

it.sim(
  "law: the transaction aborts if the process stays down for the prepare timeout",
  once,
  Effect.map(crashTwice(["a", "b"], prepareTimeout), (result) => {
    expect(result).toEqual({ calls: ["prepare", "abort"], outcome: "Aborted", written: [] })
  })
)
