/** Atomic commit whose decisions are in a replicated log. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import type { Command } from "synod/protocols/two-phase-commit/Decisions"
import * as Raft from "synod/services/Raft"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { enlist, shared } from "synod/services/TwoPhaseCommit"
import { at, order } from "./remote.js"
import type { Ground } from "./support.js"
import { going, ground, Recording } from "./support.js"

const nodes = ["a", "b", "c"]

const start = (ground: Ground, node: string, store: Recording) =>
  Effect.gen(function*() {
    const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
    const layer = TwoPhaseCommit.layerReplicated({
      node,
      nodes,
      participants: [shared(store, order)],
      prepareTimeout: 1_000,
      retryInterval: 200,
      seed: 1
    }).pipe(
      Layer.provide(Raft.layer({ node, nodes, seed: node.charCodeAt(0) })),
      Layer.provide(Layer.succeedContext(ground))
    )
    const built = yield* Layer.buildWithScope(layer, scope)
    return { commit: Context.get(built, TwoPhaseCommit.TwoPhaseCommit), stop: Scope.close(scope, Exit.void) }
  })

/**
 * A log that commits at once, and reports it late. It receives a request to abort only when it has forgotten the
 * commit.
 */
const slow = Effect.gen(function*() {
  const consensus = yield* Consensus
  const forgotten = yield* Deferred.make<void>()
  const replicate: typeof consensus.replicate = (machine) =>
    Effect.map(consensus.replicate(machine), (replica) => ({
      ...replica,
      propose: (command, options) => {
        const { _tag, decision, transaction } = command as Command & { readonly decision?: string } // there is no other machine
        const executed = replica.propose(command, options)
        if (transaction.endsWith(":0")) return executed // it opens an epoch
        if (_tag === "Forget") return Effect.tap(executed, () => Deferred.succeed(forgotten, undefined))
        return decision === "commit"
          ? Effect.tap(executed, Effect.sleep(500))
          : Effect.andThen(Deferred.await(forgotten), executed)
      }
    }))
  return { ...consensus, replicate }
})

describe("decisions in a replicated log", () => {
  it.effect("a transaction that the log has forgotten counts as committed: a client whose coordinator crashed learns this", () =>
    Effect.gen(function*() {
      const store = new Recording("store")
      const layer = TwoPhaseCommit.layerReplicated({ node: "a", nodes: ["a"], participants: [store], seed: 1 }).pipe(
        Layer.provide(Layer.effect(Consensus, slow)),
        Layer.provide(Raft.layer({ node: "a", nodes: ["a"], seed: 1 })),
        Layer.provide(Layer.succeedContext(yield* ground))
      )
      const commit = Context.get(yield* going(Layer.build(layer)), TwoPhaseCommit.TwoPhaseCommit)
      const running = yield* Effect.forkChild(commit.run([enlist(store, {})]))
      yield* going(Effect.sleep(200))
      yield* commit.crash(new Error("bug"))
      const outcome = yield* going(Fiber.join(running))
      expect([outcome._tag, [...store.committed]]).toEqual(["Committed", [outcome.tx]])
      expect(yield* going(commit.outcome(outcome.tx))).toBe("Committed")
    }))

  it.effect("a coordinator that crashes blocks no participant", () =>
    Effect.gen(function*() {
      const under = yield* ground
      const [o, p, q] = [new Recording("store"), new Recording("store"), new Recording("store")]
      const a = yield* start(under, "a", o)
      const b = yield* start(under, "b", p)
      const c = yield* start(under, "c", q)
      const yes = yield* going(a.commit.run([enlist(at("b"), {}), enlist(at("c"), {})], { await: "allAcked" }))
      expect([[...p.committed], [...q.committed]]).toEqual([[yes.tx], [yes.tx]])
      yield* Effect.forkChild(a.commit.run([enlist(at("b"), {}), enlist(at("c"), { after: 200 })]))
      yield* going(Effect.sleep(100))
      yield* going(a.stop)
      yield* going(Effect.sleep(8_000), 100)
      expect([p.prepared.size, q.prepared.size, p.committed.size, q.committed.size]).toEqual([0, 0, 1, 1])
      expect([yield* b.commit.inDoubt, yield* c.commit.inDoubt]).toEqual([[], []])
    }))
})
