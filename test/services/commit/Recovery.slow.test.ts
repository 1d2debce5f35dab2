import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Participant, TxId } from "synod/services/TwoPhaseCommit"
import { enlist, shared, VoteNo } from "synod/services/TwoPhaseCommit"
import { at, order } from "./remote.js"
import type { Ground, Order } from "./support.js"
import { going, ground, Recording, start } from "./support.js"

const nodes = ["a", "b", "c"]

const cluster = (ground: Ground, stores: Record<string, Recording>) => (node: string) =>
  start(ground, {
    node,
    nodes,
    participants: stores[node] === undefined ? [] : [shared(stores[node], order)],
    prepareTimeout: 1_000,
    retryInterval: 100
  })

const three = Effect.gen(function*() {
  const stores = { b: new Recording("store"), c: new Recording("store") }
  const begin = cluster(yield* ground, stores)
  const [a, b, c] = [yield* begin("a"), yield* begin("b"), yield* begin("c")]
  return { a, b, c, begin, p: stores.b, q: stores.c }
})

describe("over several nodes", () => {
  it.effect("a transaction commits at all nodes; a negative vote has a reason", () =>
    Effect.gen(function*() {
      const { a, b, p, q } = yield* three
      const yes = yield* going(a.commit.run([enlist(at("b"), {}), enlist(at("c"), {})], { await: "allAcked" }))
      expect([[...p.committed], [...q.committed]]).toEqual([[yes.tx], [yes.tx]])
      expect(yield* going(b.commit.outcome(yes.tx))).toBe("Committed")
      const no = yield* going(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { vote: "no" })]))
      expect(no).toMatchObject({ reason: "VotedNo", culprit: { node: "c", participant: "store", detail: "sold out" } })
    }))

  it.effect("an unreachable node aborts it before the others prepare", () =>
    Effect.gen(function*() {
      const { a, b, begin, c, p } = yield* three
      yield* going(c.stop)
      const work = [enlist(at("b"), {}), enlist(at("c"), {})]
      const outcome = yield* going(a.commit.run(work, { prepareTimeout: "1 hour" }))
      expect(outcome).toMatchObject({
        reason: "PrepareTimeout",
        culprit: { node: "c", detail: "it cannot be reached" }
      })
      expect(p.calls).toEqual([])
      expect(yield* going(a.commit.outcome(outcome.tx))).toBe("Aborted")
      expect(yield* going(b.commit.outcome(outcome.tx))).toBe("Aborted")
      const running = yield* Effect.forkChild(a.commit.run(work))
      yield* going(Effect.sleep(200))
      yield* begin("c")
      expect(yield* going(Fiber.join(running))).toMatchObject({ _tag: "Committed" })
    }))
})

describe("a single participant at another node", () => {
  const alone = { ...at("b"), isOnePhase: true }
  const commitOnePhase: Participant<Order>["commitOnePhase"] = (_, { after = 0, vote }) =>
    Effect.delay(vote === "no" ? Effect.fail(new VoteNo({ reason: "sold out" })) : Effect.void, after)

  it.effect("commits in one phase on request, without a prepare", () =>
    Effect.gen(function*() {
      const { a, p } = yield* three
      Object.assign(p, { commitOnePhase })
      expect(yield* going(a.commit.run([enlist(alone, {})]))).toMatchObject({ _tag: "Committed" })
      expect(yield* going(a.commit.run([enlist(alone, { vote: "no" })]))).toMatchObject({
        reason: "VotedNo",
        culprit: { node: "b", participant: "store", detail: "sold out" }
      })
      expect(p.calls).toEqual([])
      expect(yield* going(a.commit.run([enlist(at("b"), {})]))).toMatchObject({ _tag: "Committed" })
      expect(p.calls[0]).toBe("prepare")
    }))

  it.effect("leaves the outcome unknown if its node crashed before it answered, and executes nothing twice", () =>
    Effect.gen(function*() {
      const { a, b, begin, p } = yield* three
      let times = 0
      Object.assign(p, {
        commitOnePhase: () => Effect.andThen(Effect.sync(() => times++), Effect.sleep(400))
      })
      expect(yield* going(a.commit.run([enlist(alone, {})]))).toMatchObject({ _tag: "Committed" })
      expect(times).toBe(1)
      const running = yield* Effect.forkChild(Effect.exit(a.commit.run([enlist(alone, {})])))
      yield* going(Effect.sleep(100))
      yield* going(b.stop)
      yield* begin("b")
      expect(yield* going(Fiber.join(running))).toMatchObject({ cause: { reasons: [{ error: { _tag: "InDoubt" } }] } })
      expect(times).toBe(2)
    }))
})

describe("a coordinator that returns", () => {
  it.effect("repeats a commit to each participant that missed it", () =>
    Effect.gen(function*() {
      const { a, begin, p, q } = yield* three
      q.failures = 1_000
      const outcome = yield* going(a.commit.run([enlist(at("b"), {}), enlist(at("c"), {})]))
      expect(outcome._tag).toBe("Committed")
      yield* going(a.stop)
      q.failures = 0
      const again = yield* begin("a")
      yield* going(Effect.sleep(8_000), 200)
      expect([[...p.committed], [...q.committed]]).toEqual([[outcome.tx], [outcome.tx]])
      expect(yield* going(again.commit.outcome(outcome.tx))).toBe("Committed")
    }))

  it.effect("aborts the transactions that it had not decided; until then their participants are in doubt", () =>
    Effect.gen(function*() {
      const { a, b, begin, p, q } = yield* three
      yield* Effect.forkChild(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { after: 500 })]))
      yield* going(Effect.sleep(100))
      yield* going(a.stop)
      const [doubt] = yield* b.commit.inDoubt
      expect(doubt).toMatchObject({ participants: ["store"], peers: ["b", "c"] })
      yield* begin("a")
      yield* going(Effect.sleep(2_000), 100)
      expect([p.prepared.size, p.committed.size, q.prepared.size, q.committed.size]).toEqual([0, 0, 0, 0])
      expect(yield* b.commit.inDoubt).toEqual([])
    }))
})

describe("a coordinator that does not return", () => {
  it.effect("leaves participants in doubt if all voted yes: two-phase commit blocks until an operator decides", () =>
    Effect.gen(function*() {
      const { a, b, begin, c, p, q } = yield* three
      yield* Effect.forkChild(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { after: 200 })]))
      yield* going(Effect.sleep(100))
      yield* going(a.stop) // before the second vote
      yield* going(Effect.sleep(500))
      yield* going(c.stop) // it could have refused
      yield* going(Effect.sleep(10_000), 250)
      const [doubt] = yield* b.commit.inDoubt
      expect([p.prepared.size, q.prepared.size, doubt?.heuristic]).toEqual([1, 1, undefined])
      const tx: TxId = doubt!.tx
      expect(yield* going(b.commit.resolve(tx, "commit"))).toMatchObject({ decision: "pending", mismatch: false })
      yield* going(Effect.sleep(100))
      expect([...p.committed]).toEqual([tx])
      yield* begin("a") // the coordinator has no record of a commit, so the transaction was aborted
      yield* going(Effect.sleep(10_000), 250)
      expect(yield* b.commit.inDoubt).toMatchObject([{ tx, heuristic: "commit", decision: "abort" }])
      expect(yield* going(b.commit.resolve(tx, "abort"))).toMatchObject({ decision: "abort", mismatch: true })
      expect(yield* b.commit.inDoubt).toEqual([])
    }))

  it.effect("blocks no participant if one that has not voted is reachable, because it then refuses to vote yes", () =>
    Effect.gen(function*() {
      const { a, c, p, q } = yield* three
      // the coordinator learns the epochs, by which c knows that no former disk has voted
      yield* going(a.commit.run([enlist(at("b"), {}), enlist(at("c"), {})], { await: "allAcked" }))
      yield* Effect.forkChild(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { after: 60_000 })]))
      yield* going(Effect.sleep(100))
      yield* going(a.stop)
      yield* going(Effect.sleep(5_000), 200)
      expect([p.prepared.size, p.calls.at(-1)]).toEqual([0, "abort"])
      expect([q.prepared.size, q.calls.at(-1)]).toEqual([0, "abort"])
      expect(yield* c.commit.inDoubt).toEqual([])
    }))
})

describe("a crash of the node's actor", () => {
  it.effect("does not crash the caller, which learns the outcome", () =>
    Effect.gen(function*() {
      const [p, q] = [new Recording("p"), new Recording("q")]
      const { commit } = yield* start(yield* ground, { node: "a", nodes: ["a"], participants: [p, q] })
      const running = yield* Effect.forkChild(commit.run([enlist(p, {}), enlist(q, { after: 200 })]))
      yield* going(Effect.sleep(100))
      yield* commit.crash(new Error("bug"))
      expect(yield* going(Fiber.join(running))).toMatchObject({ _tag: "Aborted", reason: "CoordinatorRecovered" })
      yield* going(Effect.sleep(2_000), 100)
      expect([p.prepared.size, q.prepared.size]).toEqual([0, 0])
      expect((yield* going(commit.run([enlist(p, {}), enlist(q, {})])))._tag).toBe("Committed")
    }))
})
