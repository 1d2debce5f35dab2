/** Slips of operators and programs, none of which may split a commit. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as Raft from "synod/services/Raft"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { enlist } from "synod/services/TwoPhaseCommit"
import { Nodes } from "synod/testing"
import { expect, vi } from "vitest"
import { it } from "../../simulated.js"
import { at, order } from "./remote.js"
import { ground, Recording, start } from "./support.js"

const once = { seeds: 1, reduceFor: 0 }
const nodes = ["a", "b", "c"]
const rest = Effect.sleep("3 seconds")
const outcome = (tx: TwoPhaseCommit.TxId) => Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ outcome }) => outcome(tx))
const layers = { ...TwoPhaseCommit }
type Kind = "layer" | "layerReplicated" | "layerPaxosCommit"

const three = (...kinds: Array<Kind>) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const stores = nodes.map(() => new Recording("store"))
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))], {
      mergeWithExisting: true
    })
    const all = yield* Effect.forEach(nodes, (node, i) => {
      const participants = [TwoPhaseCommit.shared(stores[i]!, order)]
      const layer = Layer.suspend(() => layers[kinds[i]!]({ node, nodes, participants, prepareTimeout: 900 }))
      return cluster.start(node, layer.pipe(Layer.provide(Raft.layer({ node, nodes })), Layer.provide(logger)))
    })
    yield* rest
    const [a, b, store] = [all[0]!, all[1]!, stores[1]!]
    const run = a.run(TwoPhaseCommit.run([enlist(at("b"), {}), enlist(at("c"), { after: 400 })], { await: "decision" }))
    /** b votes yes, and misses the commit. */
    const half = Effect.andThen(Effect.forkChild(Effect.delay(b.kill, 200)), run)
    return { a, all, b, half, kinds, log: () => lines.join("\n"), run, store }
  })

it.sim(
  "law: the log aborts nothing that a coordinator's disk has committed",
  once,
  Effect.gen(function*() {
    const { a, b, half, kinds, store } = yield* three("layerReplicated", "layerReplicated", "layerReplicated")
    kinds[0] = "layer"
    yield* Effect.all([a.restart(), rest])
    const { tx } = yield* half
    yield* Effect.all([a.kill, b.restart(), rest, rest])
    expect([...store.prepared]).toEqual([tx])
    kinds[0] = "layerReplicated"
    yield* Effect.all([b.kill, a.restart(), rest, a.kill, b.restart(), rest, rest])
    expect([...store.committed]).toEqual([tx])
  })
)

it.sim(
  "law: a coordinator that has left the log presumes no abort",
  once,
  Effect.gen(function*() {
    const { a, kinds, run, store } = yield* three("layerReplicated", "layerReplicated", "layerReplicated")
    yield* Effect.all([Effect.forkChild(Effect.exit(run)), Effect.sleep(200), a.kill])
    const [tx] = store.prepared
    kinds[0] = "layer"
    yield* Effect.all([a.restart(), rest, rest])
    expect((yield* Effect.flip(a.run(outcome(tx!)))).message).toContain("may have committed")
    expect([store.prepared.size, (yield* run)._tag]).toEqual([0, "Committed"])
  })
)

for (const [former, later] of [["layer", "layerPaxosCommit"], ["layerPaxosCommit", "layer"]] as const) {
  it.sim(
    `a node with a promise of ${former} refuses ${later}`,
    once,
    Effect.gen(function*() {
      const { all, b, half, kinds, run, store } = yield* three(former, former, former)
      const { tx } = yield* half
      const change = (kind: Kind) => (kinds.fill(kind), Effect.all([...all.map((one) => one.restart()), rest, rest]))
      yield* Effect.andThen(rest, change(later))
      expect(yield* b.status).toBe("failed")
      yield* change(former)
      expect([...store.committed]).toEqual([tx])
      yield* change(later)
      expect((yield* run)._tag).toBe("Committed")
    })
  )
}

const plain = three("layer", "layer", "layer")

it.sim(
  "false is a no, and undefined a yes",
  once,
  Effect.gen(function*() {
    const { run, store } = yield* plain
    for (const [vote, end] of [[false, "Aborted"], [undefined, "Committed"]]) {
      vi.spyOn(store, "prepare").mockReturnValue(Effect.succeed(vote as never))
      expect((yield* run)._tag).toBe(end)
    }
  })
)

it.sim(
  "a commit that hangs is reported",
  once,
  Effect.gen(function*() {
    const { log, run, store } = yield* plain
    store.commit = () => Effect.never
    const { tx } = yield* run
    yield* Effect.sleep("41 seconds")
    expect(log()).toContain(`commit of ${tx} still waits for store`)
  })
)

it.sim(
  "a prepare that lands after its abort is aborted again",
  once,
  Effect.gen(function*() {
    const { run, store } = yield* plain
    store.prepare = () => Effect.never
    const { tx } = yield* run
    yield* Effect.sleep("15 seconds")
    store.prepared.add(tx)
    yield* Effect.sleep("10 seconds")
    expect([store.prepared.size, store.calls]).toEqual([0, ["abort", "abort"]])
  })
)

const alone = Effect.gen(function*() {
  const under = yield* ground
  const store = yield* Effect.provide(TransactionalStore.make({ node: "a", name: "s" }), under)
  return { store, ...yield* start(under, { node: "a", nodes: ["a"], participants: [store] }) }
})

it.sim(
  "an enlist after the body fails",
  once,
  Effect.scoped(Effect.gen(function*() {
    const { commit, store } = yield* alone
    const tx = yield* commit.transact(Effect.succeed)
    expect(Exit.isFailure(yield* Effect.exit(tx.enlist(enlist(store, []))))).toBe(true)
  }))
)

it.sim(
  "the work is what it was at its enlist",
  once,
  Effect.scoped(Effect.gen(function*() {
    const { commit, store } = yield* alone
    const add = { _tag: "Add" as const, key: "k", amount: 1 }
    const work = enlist(store, [add])
    add.amount = 2
    yield* commit.run([work])
    expect(yield* store.get("k")).toEqual(Option.some("1"))
  }))
)

it.sim(
  "a wrapper stands for a store, and its namesake at another node does not",
  once,
  Effect.scoped(Effect.gen(function*() {
    const { commit, store } = yield* alone
    const other = yield* Effect.provide(TransactionalStore.make({ node: "b", name: "s" }), yield* ground)
    expect((yield* commit.run([enlist({ ...store }, [])]))._tag).toBe("Committed")
    expect(Exit.isFailure(yield* Effect.exit(commit.run([enlist(other, [])])))).toBe(true)
  }))
)
