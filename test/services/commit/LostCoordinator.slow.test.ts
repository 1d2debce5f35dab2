/** A replicated store is prepared, and its coordinator is lost before any node has voted. */
import { expect } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Option } from "effect"
import { TransactionalStore, TwoPhaseCommit } from "synod/cluster"
import * as Raft from "synod/services/Raft"
import { Nodes } from "synod/testing"
import { it } from "../../simulated.js"
import { at, order } from "./remote.js"
import { Recording } from "./support.js"

class Stores extends Context.Service<Stores, ReadonlyArray<TransactionalStore.TransactionalStore>>()("Stores") {}

const once = { seeds: 1, reduceFor: 0 }
const { payload } = TransactionalStore
const [three, five] = [["a", "b", "c"], ["a", "b", "c", "d", "e"]]
const [locked, untouched, written] = ["locked", "untouched", "7"]

const { layer, layerPaxosCommit, layerReplicated } = TwoPhaseCommit
const layers = { layer, layerPaxosCommit, layerReplicated }

interface Setting {
  readonly nodes: ReadonlyArray<string>
  /** Each start of a node reads it again. */
  layer: keyof typeof layers
  readonly f?: number
  /** Whether the nodes fail to carry out commits in the replicated stores. */
  isStuck?: boolean
}

/** Each node hosts replicated stores with these names, and a participant whose delay holds back the node's vote. */
const start = (setting: Setting, names = ["0"]) =>
  Effect.gen(function*() {
    const { f = 1, nodes } = setting
    const layerOf = (node: string) =>
      Layer.unwrap(Effect.gen(function*() {
        const stores = yield* Effect.forEach(names, (name) => TransactionalStore.makeReplicated({ node, name }))
        const hosted = stores.map((store): typeof store => ({
          ...store,
          commit: (tx) => setting.isStuck === true ? Effect.never : store.commit(tx)
        }))
        const participants = [
          ...hosted.map((store) => TwoPhaseCommit.shared(store, payload)),
          TwoPhaseCommit.shared(new Recording("store"), order)
        ]
        const options = { node, nodes, participants, f }
        return Layer.merge(layers[setting.layer](options), Layer.succeed(Stores, stores))
      })).pipe(Layer.provide(Raft.layer({ node, nodes })))
    const cluster = yield* Nodes.make()
    const all = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node)), { concurrency: "unbounded" })
    yield* Effect.sleep("3 seconds")
    const node = (name: string) => all[nodes.indexOf(name)]!
    const read = (store: TransactionalStore.TransactionalStore) =>
      Effect.map(
        Effect.timeoutOption(store.get("x"), "500 millis"),
        Option.match({ onNone: () => locked, onSome: Option.getOrElse(() => untouched) })
      )
    return {
      cluster,
      node,
      /** What the node `a` reads in each store. */
      values: node("a").run(Effect.flatMap(Stores, (stores) => Effect.forEach(stores, read))),
      /** The node `b` enlists the nth store at the nth host. Each host votes after `delay` milliseconds. */
      run: (hosts: ReadonlyArray<string>, delay: number) =>
        node("b").run(TwoPhaseCommit.run([
          ...hosts.map((host, i) =>
            TwoPhaseCommit.enlist({ node: host, id: names[i]!, payload }, [{ _tag: "Add", key: "x", amount: 7 }])
          ),
          ...[...new Set(hosts)].map((host) => TwoPhaseCommit.enlist(at(host), { after: delay }))
        ], { prepareTimeout: "2 minutes", await: "decision" }))
    }
  })

const service = TwoPhaseCommit.TwoPhaseCommit

const losses: ReadonlyArray<
  Setting & { readonly what: string; readonly hosts: ReadonlyArray<string>; readonly isBack?: boolean }
> = [
  { what: "is the only participant", layer: "layerReplicated", nodes: three, hosts: ["b"] },
  { what: "is the only participant", layer: "layerPaxosCommit", nodes: three, hosts: ["b"] },
  { what: "has prepared two stores", layer: "layerPaxosCommit", nodes: three, hosts: ["b", "b"] },
  { what: "dies with a second participant", layer: "layerPaxosCommit", nodes: five, f: 2, hosts: ["b", "c"] },
  { what: "dies with a participant that is no acceptor", layer: "layerPaxosCommit", nodes: five, hosts: ["e"] },
  { what: "restarts without its participant", layer: "layerPaxosCommit", nodes: three, hosts: ["c"], isBack: true }
]

for (const { hosts, isBack = false, what, ...setting } of losses) {
  it.sim(
    `law: replicated stores release the locks of a killed coordinator that ${what}, with ${setting.layer}`,
    once,
    Effect.gen(function*() {
      const { node, run, values } = yield* start(setting, hosts.map((_, i) => `${i}`))
      yield* Effect.forkChild(Effect.exit(run(hosts, 60_000)))
      yield* Effect.sleep("300 millis")
      expect(yield* values).toEqual(hosts.map(() => locked))
      const killed = [...new Set(["b", ...hosts])]
      yield* Effect.forEach(killed, (name) => node(name).kill, { concurrency: "unbounded" })
      if (isBack) yield* node(killed.shift()!).restart()
      yield* Effect.sleep("25 seconds")
      expect(yield* values).toEqual(hosts.map(() => untouched))

      yield* Effect.forEach(killed, (name) => node(name).restart(), { concurrency: "unbounded" })
      yield* Effect.sleep("3 seconds")
      for (const name of killed) {
        expect(yield* node(name).run(Effect.flatMap(service, ({ inDoubt }) => inDoubt))).toEqual([])
      }
      expect((yield* run(hosts, 0))._tag).toBe("Committed")
      expect(yield* values).toEqual(hosts.map(() => written))
    })
  )
}

it.sim(
  "law: the acceptors leave a transaction without votes to a coordinator that answers",
  once,
  Effect.gen(function*() {
    const { run, values } = yield* start({ layer: "layerPaxosCommit", nodes: three })
    expect([(yield* run(["b"], 30_000))._tag, yield* values]).toEqual(["Committed", [written]])
  })
)

it.sim(
  "law: a coordinator that voted yes while it was cut off learns the abort, although the acceptors have restarted",
  once,
  Effect.gen(function*() {
    const { cluster, node, run, values } = yield* start({ layer: "layerPaxosCommit", nodes: three })
    const running = yield* Effect.forkChild(run(["b"], 2_000))
    yield* Effect.delay(cluster.cut(node("b"), [node("a"), node("c")]), 500)
    yield* Effect.sleep("25 seconds")
    expect(yield* values).toEqual([untouched])
    yield* Effect.forEach(["a", "c"], (name) => node(name).restart(), { concurrency: "unbounded" })
    yield* cluster.heal
    expect((yield* Fiber.join(running))._tag).toBe("Aborted")
  })
)

it.sim(
  "law: the acceptors do not abort what two-phase commit has committed before a change of the layer",
  once,
  Effect.gen(function*() {
    const setting: Setting = { layer: "layer", nodes: three, isStuck: true }
    const { node, run, values } = yield* start(setting)
    expect((yield* run(["b"], 0))._tag).toBe("Committed")
    const restart = (...names: ReadonlyArray<string>) =>
      Effect.forEach(names, (name) => node(name).restart(), { concurrency: "unbounded" })
    yield* node("b").kill
    Object.assign(setting, { layer: "layerPaxosCommit", isStuck: false })
    yield* restart("a", "c")
    yield* Effect.sleep("30 seconds")
    setting.layer = "layer"
    yield* restart(...three)
    yield* Effect.sleep("3 seconds")
    expect(yield* values).toEqual([written])
  })
)
