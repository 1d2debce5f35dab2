/** Money transfers with Paxos Commit while nodes crash. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as NodeId from "synod/core/NodeId"
import { fromSchema } from "synod/network/Codec"
import type { Participant, TwoPhaseCommitService, TxId } from "synod/services/TwoPhaseCommit"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { enlist, shared, VoteNo } from "synod/services/TwoPhaseCommit"
import { inSoak } from "../../scale.js"
import { going, ground } from "./support.js"

const nodes = ["a", "b", "c"] as const
type Name = typeof nodes[number]
const amount = fromSchema(Schema.Number)

/** An account that survives its node. Prepared amounts are reserved. */
class Account implements Participant<number> {
  readonly id = "account"
  balance = 100
  readonly prepared = new Map<TxId, number>()

  prepare(tx: TxId, amount: number): Effect.Effect<"Prepared", VoteNo> {
    return Effect.delay(
      Effect.suspend(() => {
        if (this.balance + amount < 0) return Effect.fail(new VoteNo({ reason: "too poor" }))
        this.prepared.set(tx, amount)
        if (amount < 0) this.balance += amount
        return Effect.succeed("Prepared" as const)
      }),
      10
    )
  }

  commit(tx: TxId): Effect.Effect<void> {
    return this.end(tx, (amount) => amount > 0)
  }

  abort(tx: TxId): Effect.Effect<void> {
    return this.end(tx, (amount) => amount < 0)
  }

  private end(tx: TxId, isMoved: (amount: number) => boolean): Effect.Effect<void> {
    return Effect.sync(() => {
      const amount = this.prepared.get(tx)
      if (amount !== undefined && isMoved(amount)) this.balance += Math.abs(amount)
      this.prepared.delete(tx)
    })
  }

  get recover(): Stream.Stream<TxId> {
    return Stream.suspend(() => Stream.fromIterable([...this.prepared.keys()]))
  }
}

/** Moves money between three nodes, of which one after the other crashes or is away for a while. */
const run = (seed: number) =>
  Effect.gen(function*() {
    const under = yield* ground
    const accounts = { a: new Account(), b: new Account(), c: new Account() }
    const up = new Map<Name, { readonly commit: TwoPhaseCommitService; readonly stop: Effect.Effect<void> }>()
    const outer = yield* Effect.scope
    const begin = (node: Name) =>
      Effect.gen(function*() {
        const scope = yield* Scope.fork(outer, "sequential")
        const layer = TwoPhaseCommit.layerPaxosCommit({
          node,
          nodes,
          participants: [shared(accounts[node], amount)],
          prepareTimeout: 300,
          retryInterval: 50,
          seed
        })
        const built = yield* Layer.buildWithScope(Layer.provide(layer, Layer.succeedContext(under)), scope)
        const commit = Context.get(built, TwoPhaseCommit.TwoPhaseCommit)
        up.set(node, { commit, stop: Scope.close(scope, Exit.void) })
      })
    yield* Effect.forEach(nodes, begin)
    const told = { committed: 0 }
    const move = (i: number) =>
      Effect.gen(function*() {
        yield* Effect.sleep(20 * i)
        const [from, to, by] = [nodes[i % 3]!, nodes[(i + 1 + i % 2) % 3]!, nodes[(i * seed) % 3]!]
        const part = (node: Name, value: number) =>
          enlist({ node: NodeId.make(node), id: "account", payload: amount }, value)
        const outcome = yield* Effect.option(up.get(by)!.commit.run([part(from, -(i % 7)), part(to, i % 7)]))
        if (outcome._tag === "Some" && outcome.value._tag === "Committed") told.committed++
      })
    const trouble = Effect.forEach(Array.from({ length: 6 }, (_, i) => i), (i) =>
      Effect.gen(function*() {
        yield* Effect.sleep(70 + 10 * (seed % 5))
        const node = nodes[(i + seed) % 3]!
        if (i % 2 === 0) return yield* up.get(node)!.commit.crash(new Error("bug"))
        yield* up.get(node)!.stop
        yield* Effect.sleep(60)
        yield* begin(node)
      }), { discard: true })
    const moves = Effect.forEach(Array.from({ length: 50 }, (_, i) => i), (i) => Effect.forkChild(move(i)))
    yield* going(Effect.andThen(moves, trouble), 10)
    yield* going(Effect.sleep(3_000), 100)
    const doubts = yield* Effect.forEach(up.values(), ({ commit }) => commit.inDoubt)
    return { accounts: Object.values(accounts), doubts: doubts.flat(), committed: told.committed }
  })

describe("a bank over Paxos Commit", () => {
  for (const seed of [1, ...inSoak(2)]) {
    it.effect(`the sum does not change while nodes crash and restart (seed ${seed})`, () =>
      Effect.gen(function*() {
        const { accounts, committed, doubts } = yield* run(seed)
        expect(doubts).toEqual([])
        expect(accounts.map(({ prepared }) => prepared.size)).toEqual([0, 0, 0])
        expect(accounts.reduce((sum, { balance }) => sum + balance, 0)).toBe(300)
        expect(committed).toBeGreaterThan(10)
      }))
  }
})
