import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type { Operation } from "synod/services/TransactionalStore"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import { enlist } from "synod/services/TwoPhaseCommit"
import { going, ground } from "./support.js"

type Delay = "none" | ((length: number) => number)

const add = (key: string, amount: number, least?: number): Operation => ({ _tag: "Add", key, amount, least })

const late = (store: TransactionalStore.TransactionalStore, by: Delay) =>
  by === "none" ? store : ({
    ...store,
    prepare: (tx: TwoPhaseCommit.TxId, operations: ReadonlyArray<Operation>) =>
      Effect.delay(store.prepare(tx, operations), by(operations.length))
  })

/** Two stores. Each begins to prepare after a delay in milliseconds, which depends on the number of operations. */
const bank = (westLate: Delay = () => 0, eastLate: Delay = westLate) =>
  Effect.gen(function*() {
    const under = yield* ground
    const store = (name: string) => Effect.provide(TransactionalStore.make({ node: "a", name }), under)
    const [east, west] = [yield* store("east"), yield* store("west")]
    const built = yield* Layer.build(Layer.provide(
      TwoPhaseCommit.layer({
        node: "a",
        nodes: ["a"],
        participants: [late(east, eastLate), late(west, westLate)],
        prepareTimeout: 400,
        seed: 1
      }),
      Layer.succeedContext(under)
    ))
    const commit = Context.get(built, TwoPhaseCommit.TwoPhaseCommit)
    const balances = Effect.map(
      Effect.all([east.getAll(["x", "y"]), west.getAll(["x", "y"])]),
      (all) => all.flat().map((value) => Number(Option.getOrElse(value, () => "0")))
    )
    return { commit, east, west, balances }
  })

describe("a transactional store", () => {
  it.effect("votes no for a value that it cannot store", () =>
    Effect.gen(function*() {
      const { commit, east } = yield* bank()
      const outcome = yield* going(commit.run([enlist(east, [{ _tag: "Put", key: "x", value: 5 as never }])]))
      expect(outcome).toMatchObject({ _tag: "Aborted", reason: "VotedNo" })
      expect(yield* going(east.get("x"))).toEqual(Option.none())
    }))

  it.effect("executes a whole transaction or nothing", () =>
    Effect.gen(function*() {
      const { balances, commit, east, west } = yield* bank()
      const move = (amount: number) =>
        commit.run([enlist(east, [add("x", -amount, 0)]), enlist(west, [add("x", amount)])], { await: "allAcked" })
      expect((yield* going(commit.run([enlist(east, [add("x", 100)])])))._tag).toBe("Committed")
      expect((yield* going(move(30)))._tag).toBe("Committed")
      expect(yield* going(move(80))).toMatchObject({ reason: "VotedNo", culprit: { detail: "x would be -10" } })
      expect(yield* going(balances)).toEqual([70, 0, 30, 0])
    }))

  it.effect("ends a deadlock by the timeout for votes, and then continues", () =>
    Effect.gen(function*() {
      // the shorter transaction is the first to lock in the west, and the longer one in the east
      const { commit, east, west } = yield* bank((length) => 20 * length, (length) => 60 - 20 * length)
      const run = (...operations: ReadonlyArray<Operation>) =>
        commit.run([enlist(west, operations), enlist(east, operations)])
      const both = Effect.all([run(add("x", 1)), run(add("x", 1), add("y", 1))], { concurrency: "unbounded" })
      expect(yield* going(both)).toMatchObject([{ reason: "PrepareTimeout" }, { reason: "PrepareTimeout" }])
      expect((yield* going(run(add("x", 1))))._tag).toBe("Committed")
    }))

  it.effect("a transaction that is aborted while it waits for a lock does not take it later", () =>
    Effect.gen(function*() {
      const { balances, commit, east, west } = yield* bank("none")
      const holder = "b:1:1" as TwoPhaseCommit.TxId
      yield* going(east.prepare(holder, [add("x", 5)]))
      const run = commit.run([enlist(east, [add("x", 1)]), enlist(west, [add("x", 1)])])
      expect(yield* going(run)).toMatchObject({ reason: "PrepareTimeout" })
      yield* going(east.commit(holder))
      expect((yield* going(run))._tag).toBe("Committed")
      expect(yield* going(balances)).toEqual([6, 0, 1, 0])
    }))

  it.effect("commits many transactions at once, also those that wait for each other", () =>
    Effect.gen(function*() {
      const { commit, east, west } = yield* bank("none")
      const keys = Array.from({ length: 50 }, (_, i) => `k${i}`)
      const run = (key: string) => commit.run([enlist(east, [add(key, 1)]), enlist(west, [add(key, 1)])])
      yield* going(Effect.forEach([...keys, ...keys, ...keys], run, { concurrency: "unbounded" }))
      const values = yield* going(Effect.all([east.getAll(keys), west.getAll(keys)]))
      expect(values.flat().map(Option.getOrUndefined)).toEqual(Array(100).fill("3"))
      expect(yield* commit.inDoubt).toEqual([])
    }))

  it.effect.each(["in fibers", "directly"])(
    "the sum does not change while stores that prepare %s and the coordinator crash",
    (how) =>
      Effect.gen(function*() {
        const { balances, commit, east, west } = yield* bank(how === "directly" ? "none" : () => 0)
        yield* going(
          commit.run([enlist(east, [add("x", 100), add("y", 100)]), enlist(west, [add("x", 100), add("y", 100)])])
        )
        const keys = ["x", "y"] as const
        const move = (i: number) =>
          commit.run([
            enlist(i % 2 === 0 ? east : west, [add(keys[i % 3 % 2]!, -(i % 7), 0)]),
            enlist(i % 2 === 0 ? west : east, [add(keys[i % 5 % 2]!, i % 7)])
          ])
        const moving = Effect.forEach(Array.from({ length: 60 }, (_, i) => i), (i) => Effect.exit(move(i)), {
          concurrency: 8
        })
        const crashing = Effect.forEach(
          [east, commit, west, commit, east],
          (one) => Effect.andThen(Effect.sleep(60), one.crash(new Error("bug"))),
          { discard: true }
        )
        yield* going(Effect.all([moving, crashing], { concurrency: 2 }))
        yield* going(Effect.sleep(10_000), 500)
        expect((yield* going(balances)).reduce((sum, one) => sum + one)).toBe(400)
        expect(yield* commit.inDoubt).toEqual([])
      })
  )
})
