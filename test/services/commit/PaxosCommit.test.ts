import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { enlist, shared } from "synod/services/TwoPhaseCommit"
import { at, order } from "./remote.js"
import type { Ground } from "./support.js"
import { going, ground, Recording } from "./support.js"

const nodes = ["a", "b", "c"]

const start = (ground: Ground, node: string, store: Recording, f = 1) =>
  Effect.gen(function*() {
    const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
    const layer = TwoPhaseCommit.layerPaxosCommit({
      node,
      nodes,
      participants: [shared(store, order)],
      prepareTimeout: 1_000,
      retryInterval: 200,
      seed: node.charCodeAt(0),
      f
    }).pipe(Layer.provide(Layer.succeedContext(ground)))
    const built = yield* Layer.buildWithScope(layer, scope)
    return { commit: Context.get(built, TwoPhaseCommit.TwoPhaseCommit), stop: Scope.close(scope, Exit.void) }
  })

const three = (f = 1) =>
  Effect.gen(function*() {
    const under = yield* ground
    const stores = { a: new Recording("store"), b: new Recording("store"), c: new Recording("store") }
    const begin = (node: keyof typeof stores) => start(under, node, stores[node], f)
    return { a: yield* begin("a"), b: yield* begin("b"), c: yield* begin("c"), stores, begin }
  })

const held = (stores: Record<string, Recording>) => Object.values(stores).map(({ prepared }) => prepared.size)

describe("Paxos Commit as a service", () => {
  it.effect("commits everywhere or nowhere, and names the participant that caused an abort", () =>
    Effect.gen(function*() {
      const { a, b, stores } = yield* three()
      const work = [enlist(at("a"), {}), enlist(at("b"), {}), enlist(at("c"), { vote: "ReadOnly" })]
      const yes = yield* going(a.commit.run(work, { await: "allAcked" }))
      expect(yes._tag).toBe("Committed")
      expect([[...stores.a.committed], [...stores.b.committed]]).toEqual([[yes.tx], [yes.tx]])
      expect(yield* going(b.commit.outcome(yes.tx))).toBe("Committed")
      const no = yield* going(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { vote: "no" })]))
      expect(no).toMatchObject({ reason: "VotedNo", culprit: { node: "c", participant: "store", detail: "sold out" } })
      const late = yield* going(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { after: 60_000 })]))
      expect(late).toMatchObject({ reason: "PrepareTimeout", culprit: { node: "c" } })
      yield* going(Effect.sleep(2_000), 100)
      expect(held(stores)).toEqual([0, 0, 0])
      expect(stores.b.committed.size).toBe(1)
    }))

  it.effect("a coordinator that crashes after the votes and does not return blocks no participant", () =>
    Effect.gen(function*() {
      const { a, b, c, stores } = yield* three()
      yield* Effect.forkChild(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { after: 200 })]))
      yield* going(Effect.sleep(100))
      yield* going(a.stop) // before the second vote, which is also sent to the other acceptors
      yield* going(Effect.sleep(8_000), 100)
      expect(held(stores)).toEqual([0, 0, 0])
      expect([stores.b.committed.size, stores.c.committed.size]).toEqual([1, 1])
      const [tx] = stores.b.committed
      expect(yield* going(b.commit.outcome(tx!))).toBe("Committed")
      expect([yield* b.commit.inDoubt, yield* c.commit.inDoubt]).toEqual([[], []])
    }))

  it.effect("with f = 0 the same crash blocks, until a person decides or the coordinator is back", () =>
    Effect.gen(function*() {
      const { a, b, begin, stores } = yield* three(0)
      yield* Effect.forkChild(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { after: 200 })]))
      yield* going(Effect.sleep(100))
      yield* going(a.stop)
      yield* going(Effect.sleep(8_000), 100)
      expect(held(stores)).toEqual([0, 1, 1])
      const [doubt] = yield* b.commit.inDoubt
      expect(doubt).toMatchObject({ participants: ["store"], peers: ["b", "c"] })
      expect(yield* going(b.commit.resolve(doubt!.tx, "abort"))).toMatchObject({ decision: "pending", mismatch: false })
      yield* begin("a") // every vote is yes
      yield* going(Effect.sleep(8_000), 100)
      expect([stores.b.committed.size, stores.c.committed.size]).toEqual([0, 1])
      expect(yield* b.commit.inDoubt).toMatchObject([{ tx: doubt!.tx, heuristic: "abort", decision: "commit" }])
      expect(yield* going(b.commit.resolve(doubt!.tx, "commit"))).toMatchObject({ mismatch: true })
      expect(yield* b.commit.inDoubt).toEqual([])
    }))

  it.effect("a commit is repeated until an absent store has it, also after restarts of its node", () =>
    Effect.gen(function*() {
      const { a, begin, c, stores } = yield* three()
      stores.c.failures = 1_000
      const outcome = yield* going(a.commit.run([enlist(at("b"), {}), enlist(at("c"), {})], { await: "decision" }))
      expect([outcome._tag, stores.c.committed.size]).toEqual(["Committed", 0])
      yield* going(c.stop)
      stores.c.failures = 0
      yield* begin("c")
      yield* going(Effect.sleep(2_000), 100)
      expect([[...stores.b.committed], [...stores.c.committed]]).toEqual([[outcome.tx], [outcome.tx]])
    }))

  it.effect("a crash of the coordinator's actor does not crash the caller, which learns the outcome", () =>
    Effect.gen(function*() {
      const { a, stores } = yield* three()
      const running = yield* Effect.forkChild(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { after: 400 })]))
      yield* going(Effect.sleep(100))
      yield* a.commit.crash(new Error("bug"))
      const outcome = yield* going(Fiber.join(running))
      yield* going(Effect.sleep(3_000), 100)
      const count = outcome._tag === "Committed" ? 1 : 0
      expect([stores.b.committed.size, stores.c.committed.size, ...held(stores)]).toEqual([count, count, 0, 0, 0])
    }))

  it.effect("the interruption of a client before the decision aborts the transaction", () =>
    Effect.gen(function*() {
      const { a, stores } = yield* three()
      const running = yield* Effect.forkChild(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { after: 800 })]))
      yield* going(Effect.sleep(100))
      yield* going(Fiber.interrupt(running))
      expect(Exit.hasInterrupts(yield* Fiber.await(running))).toBe(true)
      yield* going(Effect.sleep(2_000), 100)
      expect([stores.b.committed.size, stores.c.committed.size, ...held(stores)]).toEqual([0, 0, 0, 0, 0])
    }))
})
