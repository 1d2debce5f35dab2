/** A store holds a branch of which its node has no record. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as NodeId from "synod/core/NodeId"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { Nodes } from "synod/testing"
import { expect, vi } from "vitest"
import { it } from "../../simulated.js"
import { Recording } from "./support.js"

const once = { seeds: 1, reduceFor: 0 }
const inDoubt = Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ inDoubt }) => inDoubt)

const alone = (isPaxos = false) =>
  Effect.gen(function*() {
    const [p, q] = [new Recording("p"), new Recording("q")]
    const lines: Array<string> = []
    const options = { node: "a", nodes: ["a"], participants: [p, q], seed: 1, f: 0 }
    const layer = isPaxos ? TwoPhaseCommit.layerPaxosCommit(options) : TwoPhaseCommit.layer(options)
    const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))], {
      mergeWithExisting: true
    })
    const a = yield* (yield* Nodes.make()).start("a", Layer.provide(layer, logger))
    const run = (...stores: ReadonlyArray<Recording>) =>
      a.run(TwoPhaseCommit.run(stores.map((one) => TwoPhaseCommit.enlist(one, {})), { await: "decision" }))
    const said = (text: string) => lines.filter((line) => line.includes(text)).length
    return { a, p, q, run, said }
  })

for (const isPaxos of [false, true]) {
  it.sim(
    `law: a blank disk aborts no branch of the former one, and repeats no id${isPaxos ? ", with Paxos Commit" : ""}`,
    once,
    Effect.gen(function*() {
      const { a, p, q, run, said } = yield* alone(isPaxos)
      q.failures = Infinity
      const { tx } = yield* run(p, q)
      yield* Effect.delay(a.kill, 100)
      q.failures = 0
      yield* a.restart({ disk: "blank" })
      const next = yield* run(p)
      yield* a.restart()
      yield* Effect.sleep("1 minute")
      expect([...q.prepared]).toEqual([tx])
      expect([next._tag, next.tx === tx]).toEqual(["Committed", false])
      expect(yield* a.run(inDoubt)).toEqual([{ tx, participants: ["q"], peers: [] }])
      expect(said("has no record of it")).toBeGreaterThan(0)
      yield* a.run(Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ resolve }) => resolve(tx, "commit")))
      yield* Effect.sleep(100)
      expect([[...q.committed], yield* a.run(inDoubt)]).toEqual([[tx], []])
    })
  )
}

for (const [later, end] of [[40, "commits again"], [520, "stays in doubt"]] as const) {
  it.sim(
    `law: a committed branch that a restored database brings back after ${later} transactions ${end}`,
    once,
    Effect.gen(function*() {
      const { a, p, q, run } = yield* alone()
      const { tx } = yield* run(p, q)
      yield* Effect.repeat(run(p), { times: later })
      q.prepared.add(tx)
      const spies = { commit: vi.spyOn(q, "commit"), abort: vi.spyOn(q, "abort") }
      yield* a.restart()
      yield* Effect.sleep("1 minute")
      // the restart may also repeat the last decision to every store
      const calls = Object.entries(spies).flatMap(([name, { mock }]) =>
        mock.calls.flatMap(([of]) => of === tx ? name : [])
      )
      expect([calls, (yield* a.run(inDoubt)).length]).toEqual(end === "commits again" ? [["commit"], 0] : [[], 1])
    })
  )
}

it.sim(
  "law: a node remembers an abort until its stores have carried it out",
  once,
  Effect.gen(function*() {
    const { a, p, q, run } = yield* alone()
    q.failures = Infinity
    yield* a.run(TwoPhaseCommit.run([TwoPhaseCommit.enlist(q, {}), TwoPhaseCommit.enlist(p, { vote: "no", after: 5 })]))
    yield* Effect.repeat(run(p), { times: 520 })
    yield* a.kill
    q.failures = 0
    yield* a.restart()
    yield* Effect.sleep("1 second")
    expect([q.prepared.size, q.committed.size]).toEqual([0, 0])
  })
)

it.sim(
  "law: a commit that keeps failing is reported, and so is a stop before its end",
  once,
  Effect.gen(function*() {
    const { a, q, run, said } = yield* alone()
    q.failures = Infinity
    yield* run(q)
    yield* Effect.sleep("7 minutes")
    expect(said("temporarily unavailable: away")).toBe(2)
    yield* a.stop
    expect(said("until the next start")).toBe(1)
  })
)

it.sim(
  "law: an acceptor of Paxos Commit aborts an unknown transaction of its present disk, and none of a former one",
  once,
  Effect.gen(function*() {
    let outcome: Parameters<NonNullable<TwoPhaseCommit.Participant<never>["attend"]>>[0]
    const store = Object.assign(new Recording("p"), {
      attend: (given: typeof outcome) => Effect.andThen(Effect.sync(() => outcome = given), Effect.never)
    })
    const layer = TwoPhaseCommit.layerPaxosCommit({ node: "a", nodes: ["a"], participants: [store], f: 0 })
    const a = yield* (yield* Nodes.make()).start("a", layer)
    const run = a.run(TwoPhaseCommit.run([TwoPhaseCommit.enlist(store, {})], { await: "allAcked" }))
    const former = (yield* run).tx
    yield* a.restart({ disk: "blank" })
    const unknown = (yield* run).tx.replace(/1$/, "9") as TwoPhaseCommit.TxId
    const ask = a.run(Effect.forEach([former, unknown], (tx) => outcome(tx, NodeId.make("a"))))
    expect(yield* ask).toEqual(["Pending", "Pending"])
    expect(yield* Effect.delay(ask, "10 seconds")).toEqual(["Pending", "Aborted"])
  })
)
