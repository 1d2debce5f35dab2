/** A participant has voted yes, and cannot commit because its prepared work is gone. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as Raft from "synod/services/Raft"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { it, Nodes } from "synod/testing"
import { describe, expect } from "vitest"

const nodes = ["a", "b", "c"]
const once = { seeds: 1, reduceFor: 0 }
const payload = { encode: () => {}, decode: () => undefined }

/** A participant that outlives its node. It reports a loss only once, so the node must remember it. */
const makeStore = (id: string) => {
  const prepared = new Set<TwoPhaseCommit.TxId>()
  const undone = new Set<TwoPhaseCommit.TxId>()
  const store = {
    id,
    committed: 0,
    isAway: false,
    isLosing: false,
    prepare: (tx) => Effect.sync(() => (store.isLosing ? undone : prepared).add(tx) && "Prepared"),
    commit: (tx) =>
      Effect.suspend(() => {
        if (store.isAway) return new TwoPhaseCommit.Transient({ reason: "away" })
        if (undone.delete(tx)) return new TwoPhaseCommit.WorkLost({ reason: "it was rolled back" })
        if (prepared.delete(tx)) store.committed++
        return Effect.void
      }),
    abort: (tx) => Effect.sync(() => void prepared.delete(tx)),
    recover: Stream.suspend(() => Stream.fromIterable([...prepared]))
  }
  return store
}

describe.each([
  ["layer", TwoPhaseCommit.layer],
  [
    "layerReplicated",
    (options) => Layer.provide(TwoPhaseCommit.layerReplicated(options), Raft.layer({ node: options.node, nodes }))
  ],
  ["layerPaxosCommit", TwoPhaseCommit.layerPaxosCommit]
])("%s", (_, layer) => {
  const setUp = Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const stores = { own: makeStore("own"), far: makeStore("far"), beside: makeStore("beside") }
    const hosted = { a: [stores.own], b: [stores.far, stores.beside], c: [] }
    const [a, b, c] = yield* Effect.forEach(nodes, (node) => {
      const participants = hosted[node].map((one) => TwoPhaseCommit.shared(one, payload))
      return cluster.start(node, layer({ node, nodes, participants }))
    })
    yield* Effect.sleep("5 seconds")
    const work = [["a", "own"], ["b", "far"], ["b", "beside"]].map(([node, id]) =>
      TwoPhaseCommit.enlist({ node, id, payload }, undefined)
    )
    const run = (options?) =>
      a.run(Effect.catch(Effect.timeout(TwoPhaseCommit.run(work, options), "2 minutes"), Effect.succeed))
    return { a, b, c, cluster, run, work, ...stores }
  })
  const lostAtB = { _tag: "PartlyCommitted", lost: [{ node: "b", participant: "far" }] }

  it.sim(
    "law: run names the participants that have lost their work, unless it only awaits the decision",
    once,
    Effect.gen(function*() {
      const { beside, far, own, run } = yield* setUp
      far.isLosing = true
      const error = yield* run()
      expect(error).toMatchObject(lostAtB)
      expect(error.message).toMatch(new RegExp(`${error.tx} .* far at b`))
      expect([own.committed, far.committed, beside.committed]).toEqual([1, 0, 1])
      expect((yield* run({ await: "decision" }))._tag).toBe("Committed")

      far.isLosing = false
      expect((yield* run())._tag).toBe("Committed")
      own.isLosing = true
      expect((yield* run()).lost).toEqual([{ node: "a", participant: "own" }])
    })
  )

  it.sim(
    "law: outcome does not call a transaction Committed whose loss the node knows",
    once,
    Effect.gen(function*() {
      const { a, far, run } = yield* setUp
      far.isLosing = true
      const error = yield* run()
      expect(error).toMatchObject(lostAtB)
      const told = Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, (commit) => commit.outcome(error.tx))
      expect(yield* a.run(Effect.catch(told, Effect.succeed))).toMatchObject(lostAtB)
    })
  )

  it.sim(
    "law: a run whose node stops before all parts have committed is in doubt",
    once,
    Effect.gen(function*() {
      const { a, far, work } = yield* setUp
      far.isAway = true
      const running = yield* Effect.forkChild(Effect.flip((yield* a.run(TwoPhaseCommit.TwoPhaseCommit)).run(work)))
      yield* Effect.delay(a.stop, "2 seconds")
      expect(yield* Fiber.join(running)).toMatchObject({ _tag: "InDoubt" })
    })
  )

  it.sim(
    "law: a loss reaches the caller although the acknowledgement is lost and its node restarts",
    once,
    Effect.gen(function*() {
      const { a, b, c, cluster, far, run } = yield* setUp
      far.isLosing = far.isAway = true
      const running = yield* Effect.forkChild(run())
      yield* Effect.sleep("1 second")
      yield* cluster.cut([b], [a, c])
      far.isAway = false
      yield* Effect.delay(b.kill, "10 seconds")
      yield* cluster.heal
      yield* b.restart()
      expect(yield* Fiber.join(running)).toMatchObject(lostAtB)
    })
  )

  it.sim(
    "law: after a restart, a participant gets the commit of a promise that only its neighbour lists",
    once,
    Effect.gen(function*() {
      const { b, beside, far, run } = yield* setUp
      far.isLosing = far.isAway = beside.isAway = true
      const running = yield* Effect.forkChild(run())
      yield* Effect.delay(b.kill, "1 second")
      far.isAway = beside.isAway = false
      yield* b.restart()
      expect(yield* Fiber.join(running)).toMatchObject(lostAtB)
    })
  )

  it.sim(
    "law: a loss reaches the caller of a coordinator that was cut off from the participant",
    once,
    Effect.gen(function*() {
      const { a, b, cluster, far, run } = yield* setUp
      far.isLosing = far.isAway = true
      const running = yield* Effect.forkChild(run())
      yield* Effect.delay(cluster.cut([a], [b]), "200 millis")
      far.isAway = false
      yield* Effect.delay(cluster.heal, "30 seconds")
      expect(yield* Fiber.join(running)).toMatchObject(lostAtB)
    })
  )

  it.sim(
    "law: work that an operator has aborted counts as lost if the transaction commits",
    once,
    Effect.gen(function*() {
      const { b, own, run } = yield* setUp
      const { prepare } = own
      own.prepare = (tx) => Effect.delay(prepare(tx), "2 seconds")
      const running = yield* Effect.forkChild(run())
      yield* Effect.sleep("1 second")
      yield* b.run(Effect.gen(function*() {
        const commit = yield* TwoPhaseCommit.TwoPhaseCommit
        const [{ tx }] = yield* commit.inDoubt
        yield* commit.resolve(tx, "abort")
      }))
      expect((yield* Fiber.join(running)).lost.map(({ participant }) => participant)).toEqual(["far", "beside"])
    })
  )
})
