/** The actor of a commit protocol crashes and is restarted, while its process and its stores continue. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as NodeId from "synod/core/NodeId"
import * as TxId from "synod/protocols/two-phase-commit/TxId"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { hostOf } from "../../../src/services/commit/internal/node.js"
import { scaled, sized } from "../../scale.js"
import { it } from "../../simulated.js"

class Store extends Context.Service<Store, TransactionalStore.TransactionalStore>()("Store") {}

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
  Layer.unwrap(Effect.map(TransactionalStore.make({ node, name: node }), (store) => {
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
      { seeds: scaled(1), reduceFor: 0 },
      Effect.gen(function*() {
        const cluster = yield* Nodes.make({ allowsDefect: () => true })
        const all = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node, isPaxos)))
        for (let millis = 0; millis < 20; millis += sized(2, 1)) {
          const key = `crash after ${millis} ms`
          const work = all.map(({ name }) =>
            TwoPhaseCommit.enlist({ node: name, id: name, payload }, [
              { _tag: "Add", key, amount: 1, least: name === "a" ? least : 0 }
            ])
          )
          const running = yield* Effect.forkChild(all[0]!.run(TwoPhaseCommit.run(work, { prepareTimeout: 100 })))
          yield* Effect.sleep(millis)
          yield* all[1]!.run(crash)
          yield* Effect.andThen(Fiber.await(running), Effect.sleep("1 minute"))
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
      for (let millis = 1; millis < 20; millis += sized(2, 1)) {
        yield* a.run(TwoPhaseCommit.run(work, { prepareTimeout: millis }))
        yield* Effect.sleep("1 second")
        expect(committed, `timeout after ${millis} ms`).toEqual([])
        yield* Effect.forkChild(Effect.delay(b.run(crash), millis))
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

it.sim(
  "law: a transaction in one phase gets no id that a crash lets the node use again",
  { seeds: 2, reduceFor: 0 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const alone: Other = { ...reader, commitOnePhase: () => Effect.void }
    const a = yield* cluster.start("a", TwoPhaseCommit.layer({ node: "a", nodes: ["a"], participants: [alone] }))
    yield* a.setDiskFaults({ delay: { min: 300, max: 300 } })
    const ids: Array<string> = []
    for (let life = 0; life < 5; life++) {
      yield* a.restart()
      ids.push((yield* a.run(TwoPhaseCommit.run([TwoPhaseCommit.enlist(alone, [])]))).tx)
    }
    expect(ids).toEqual([...new Set(ids)])
  })
)

for (const isPaxos of [false, true]) {
  it.sim(
    `law: a store does not prepare again what a restart has aborted${isPaxos ? ", with Paxos Commit" : ""}`,
    { seeds: 1, reduceFor: 0 },
    Effect.gen(function*() {
      const calls: Array<string> = []
      const note = (call: string) => Effect.sync(() => void calls.push(call))
      const writer: Other = {
        ...reader,
        id: "writer",
        prepare: () => Effect.as(Effect.andThen(note("prepare"), Effect.sleep(200)), "Prepared"),
        abort: () => note("abort")
      }
      const cluster = yield* Nodes.make({ allowsDefect: () => true })
      const a = yield* cluster.start("a", layerOf("a", isPaxos))
      const b = yield* cluster.start("b", layerOf("b", isPaxos, writer))
      yield* Effect.forkChild(Effect.delay(b.run(crash), 100))
      const work = [TwoPhaseCommit.enlist({ node: "b", id: "writer", payload }, [])]
      const outcome = yield* a.run(TwoPhaseCommit.run(work))
      expect(calls).toEqual(["prepare", "abort"])
      expect(outcome).toMatchObject({ reason: "VotedNo", culprit: { node: "b" } })
    })
  )
}

it.sim(
  "law: with Paxos Commit, a restarted coordinator learns that all participants have committed",
  { seeds: 1, reduceFor: 0 },
  Effect.gen(function*() {
    const three = ["a", "b", "c"]
    const cluster = yield* Nodes.make({ allowsDefect: () => true })
    const committed = new Set<string>()
    const all = yield* Effect.forEach(three, (node) => {
      const writer: Other = {
        ...reader,
        prepare: () => Effect.as(Effect.sleep(node === "b" ? 200 : 0), "Prepared"),
        commit: () => Effect.delay(Effect.sync(() => void committed.add(node)), 3_000)
      }
      const participants = [TwoPhaseCommit.shared(writer, payload)]
      return cluster.start(node, TwoPhaseCommit.layerPaxosCommit({ node, nodes: three, participants }))
    })
    const [a, b, c] = [all[0]!, all[1]!, all[2]!]
    const work = nodes.map((node) => TwoPhaseCommit.enlist({ node, id: "reader", payload }, []))
    const running = yield* Effect.forkChild(a.run(TwoPhaseCommit.run(work, { await: "allAcked" })))
    yield* Effect.sleep(100)
    // the coordinator misses the vote of b and every ballot, so it writes nothing as an acceptor
    yield* cluster.cut([b, c], a, { oneWay: true })
    yield* Effect.sleep(1_500)
    yield* cluster.heal
    yield* Effect.sleep(1_500)
    yield* a.run(crash)
    expect((yield* Effect.timeout(Fiber.join(running), "1 minute"))._tag).toBe("Committed")
    expect([...committed].sort()).toEqual(nodes)
  })
)

for (const isPaxos of [false, true]) {
  const variant = isPaxos ? ", with Paxos Commit" : ""
  const work = [TwoPhaseCommit.enlist({ node: "b", id: "reader", payload }, [])]

  it.sim(
    `law: an aborted transaction has no id that a crash lets the node use again${variant}`,
    { seeds: 1, reduceFor: 0 },
    Effect.gen(function*() {
      const a = yield* (yield* Nodes.make()).start("a", layerOf("a", isPaxos))
      yield* a.setDiskFaults({ delay: { min: 300, max: 300 } })
      const ids: Array<string> = []
      for (let life = 0; life < 5; life++) {
        yield* a.restart()
        ids.push((yield* a.run(TwoPhaseCommit.run(work, { prepareTimeout: 10 }))).tx)
      }
      expect(ids).toEqual([...new Set(ids)])
    })
  )

  it.sim(
    `law: a restarted actor gets a vote from a branch that is still aborting${variant}`,
    { seeds: 1, reduceFor: 0 },
    Effect.gen(function*() {
      const slow: Other = { ...reader, prepare: () => Effect.never, abort: () => Effect.sleep("3 seconds") }
      const cluster = yield* Nodes.make({ allowsDefect: () => true })
      const a = yield* cluster.start("a", layerOf("a", isPaxos))
      const b = yield* cluster.start("b", layerOf("b", isPaxos, slow))
      yield* Effect.forkChild(Effect.delay(b.run(crash), 100))
      expect(yield* a.run(TwoPhaseCommit.run(work))).toMatchObject({ reason: "VotedNo", culprit: { node: "b" } })
    })
  )

  it.sim(
    `law: a failed write ends the events and the store, until the process starts again${variant}`,
    { seeds: 1, reduceFor: 0 },
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const a = yield* cluster.start("a", layerOf("a", isPaxos))
      const b = yield* cluster.start("b", layerOf("b", isPaxos))
      const write = TwoPhaseCommit.run([TwoPhaseCommit.enlist({ node: "b", id: "b", payload }, [])])
      yield* Effect.sleep(100)
      yield* b.setDiskFaults({ failure: { code: "ENOSPC" } })
      yield* a.run(write)
      yield* b.setDiskFaults({})
      yield* b.run(Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ events }) => Stream.runDrain(events)))
      expect(yield* Effect.flip(b.run(write))).toMatchObject({ reason: "Stopped" })
      expect((yield* Effect.flip(b.run(Effect.flatMap(Store, (store) => store.getAll([])))))._tag).toBe("Transient")
      yield* b.restart()
      expect((yield* a.run(write))._tag).toBe("Committed")
    })
  )
}

it.sim(
  "law: a vote is repeated until an overloaded actor takes it",
  { seeds: 1, reduceFor: 0 },
  Effect.scoped(Effect.gen(function*() {
    const requests: Array<unknown> = []
    const host = hostOf<string, { readonly _tag: "Noted" }>(
      { unsafeAsk: (request, onReply) => onReply(requests.push(request) < 3 ? "overloaded" : { _tag: "Noted" }) },
      yield* FiberSet.makeRuntime<never, void, never>(),
      (_, vote) => vote
    )
    host.vote(TxId.make(NodeId.make("a"), 1, 1), "yes", undefined, () => {})
    yield* Effect.sleep("1 second")
    expect(requests).toEqual(["yes", "yes", "yes"])
  }))
)
