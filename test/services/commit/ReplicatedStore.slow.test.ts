import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as NodeId from "synod/core/NodeId"
import * as Raft from "synod/services/Raft"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import type { Operation } from "synod/services/TransactionalStore"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { enlist, shared } from "synod/services/TwoPhaseCommit"
import { at, order } from "./remote.js"
import type { Ground } from "./support.js"
import { going, ground, Recording } from "./support.js"

const nodes = ["a", "b", "c"]

/** A node with its own store, and with a store that all nodes share. */
const start = (ground: Ground, node: string) =>
  Effect.gen(function*() {
    const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
    const log = yield* Layer.buildWithScope(
      Layer.provide(Raft.layer({ node, nodes, seed: node.charCodeAt(0) }), Layer.succeedContext(ground)),
      scope
    )
    const accounts = yield* TransactionalStore.makeReplicated({ node, name: "accounts" }).pipe(
      Effect.provideService(Consensus, Context.get(log, Consensus)),
      Scope.provide(scope)
    )
    const own = new Recording("store")
    const layer = TwoPhaseCommit.layerPaxosCommit({
      node,
      nodes,
      participants: [shared(accounts, TransactionalStore.payload), shared(own, order)],
      prepareTimeout: 1_000,
      retryInterval: 100,
      seed: 1
    })
    const built = yield* Layer.buildWithScope(Layer.provide(layer, Layer.succeedContext(ground)), scope)
    const commit = Context.get(built, TwoPhaseCommit.TwoPhaseCommit)
    return { accounts, commit, own, stop: Scope.close(scope, Exit.void) }
  })

const three = Effect.gen(function*() {
  const under = yield* ground
  // no node can read the state of the store before there is a leader
  return yield* going(
    Effect.all({ a: start(under, "a"), b: start(under, "b"), c: start(under, "c") }, { concurrency: "unbounded" })
  )
})

const accountsAt = (node: string) => ({ node: NodeId.make(node), id: "accounts", payload: TransactionalStore.payload })
const add = (amount: number, least?: number): ReadonlyArray<Operation> => [{ _tag: "Add", key: "x", amount, least }]

describe("a store in a replicated log, as a participant", () => {
  it.effect("can be enlisted at any node, and all nodes read the same values", () =>
    Effect.gen(function*() {
      const { a, b, c } = yield* three
      const yes = yield* going(
        a.commit.run([enlist(accountsAt("b"), add(5)), enlist(at("c"), {})], { await: "allAcked" })
      )
      expect([yes._tag, c.own.committed.size]).toEqual(["Committed", 1])
      const no = yield* going(c.commit.run([enlist(accountsAt("c"), add(-6, 0)), enlist(at("a"), {})]))
      expect(no).toMatchObject({ reason: "VotedNo", culprit: { node: "c", detail: "x would be -1" } })
      const twice = yield* going(a.commit.run([enlist(accountsAt("b"), add(1)), enlist(accountsAt("c"), add(1))]))
      expect(twice).toMatchObject({ reason: "VotedNo", culprit: { participant: "accounts" } })
      for (const { accounts } of [a, b, c]) expect(yield* going(accounts.get("x"))).toEqual(Option.some("5"))
    }))

  it.effect("a transaction that waits for a lock gets it when the other transaction ends at any node", () =>
    Effect.gen(function*() {
      const { a, b, c } = yield* three
      const first = yield* Effect.forkChild(
        a.commit.run([enlist(accountsAt("a"), add(1)), enlist(at("b"), { after: 500 })])
      )
      yield* going(Effect.sleep(300))
      const second = yield* Effect.forkChild(b.commit.run([enlist(accountsAt("b"), add(1)), enlist(at("c"), {})]))
      const reading = yield* Effect.forkChild(c.accounts.get("x"))
      yield* going(Effect.sleep(100))
      expect(yield* Effect.sync(() => Option.fromUndefinedOr(reading.pollUnsafe()))).toEqual(Option.none())
      const ended = yield* going(Effect.all([Fiber.join(first), Fiber.join(second)]))
      expect(ended.map(({ _tag }) => _tag)).toEqual(["Committed", "Committed"])
      expect(yield* going(c.accounts.get("x"))).toEqual(Option.some("2"))
    }))

  it.effect("a transaction survives the node that prepared it: the others commit it and release its locks", () =>
    Effect.gen(function*() {
      const { a, b, c } = yield* three
      // b votes yes and stops before the decision, whether it leads the log or not
      yield* Effect.forkChild(a.commit.run([enlist(accountsAt("b"), add(7)), enlist(at("c"), { after: 600 })]))
      yield* going(Effect.sleep(400))
      yield* going(b.stop)
      yield* going(Effect.sleep(15_000), 100)
      expect(c.own.committed.size).toBe(1)
      for (const { accounts } of [a, c]) expect(yield* going(accounts.get("x"))).toEqual(Option.some("7"))
    }))
})
