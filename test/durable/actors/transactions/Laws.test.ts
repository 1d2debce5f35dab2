/** All parts of a transaction commit or none does, and no call sees half of one. */
import { Duration, Effect, Fiber } from "effect"
import { ActorStore, DurableActor } from "synod"
import { describe, expect } from "vitest"
import { call, notes, outcomeOf, puppet, range, together } from "../stage.js"
import {
  audit,
  balanceOf,
  chainStory,
  credit,
  debit,
  leftovers,
  line,
  makeJudge,
  move,
  NotEnough,
  operator,
  patient,
  story,
  transaction,
  Wallet,
  walletWith
} from "./market.js"

const crashes = { crashes: true }

describe("a transaction", () => {
  story("answers in the order of its parts, and the store then has them all", function*(stage) {
    const a = yield* stage.host("a", [Wallet])
    const answers = yield* a.run(transaction([credit("fees", 3), debit("zoe", 40), credit("bob", 37)]))
    const stored = yield* a.run(
      together(["fees", "zoe", "bob"], (id) => Effect.flatMap(DurableActor.ref(Wallet, id), DurableActor.stateJson))
    )
    expect([answers, stored.map(({ value }) => value)]).toEqual([[undefined, 60, undefined], ["103", "60", "137"]])
    expect([yield* leftovers(stage), yield* stage.keys("keys")]).toEqual([[], []])
  })

  // github.com/dotnet/orleans/issues/9825: one failed transaction broke the next
  story("fails with the declared failure of a part, and leaves nothing behind", function*(stage) {
    const a = yield* stage.host("a", [Wallet])
    for (const poor of ["a", "m", "z"]) {
      const parts = ["a", "m", "z"].map((id) => debit(id, id === poor ? 101 : 1))
      expect(yield* Effect.flip(a.run(transaction(parts)))).toSatisfy((error) =>
        error instanceof NotEnough && error.balance === 100
      )
    }
    expect([yield* leftovers(stage), yield* stage.keys("actors")]).toEqual([[], []])
    expect(yield* a.run(audit("a", "m", "z"))).toEqual([100, 100, 100])
  })

  story("is aborted by a part that crashes, hangs, calls an actor, or is paused", function*(stage) {
    const Rogue = puppet(
      "Rogue",
      { crash: () => Effect.die("boom"), call: () => balanceOf("bob") },
      { hot: () => true }
    )
    const a = yield* stage.host("a", [Wallet, Rogue])
    const errorOf = (words, id = "r") => Effect.flip(a.run(transaction([debit("ann", 1), line(Rogue, id, words)])))
    yield* a.run(Effect.flatMap(operator, (one) => one.pause({ type: "Rogue", id: "paused" })))
    expect(yield* Effect.all([errorOf("crash"), errorOf("hang"), errorOf("call"), errorOf("pass", "paused")]))
      .toMatchObject([
        { _tag: "StepFailed", detail: expect.stringMatching(/boom/) },
        { _tag: "StepFailed", detail: expect.stringMatching(/5000 ms \(transactionTimeout\)/) },
        { _tag: "StepFailed", detail: expect.stringMatching(/cannot call Wallet.*self\.send/) },
        { _tag: "Refused", reason: "Paused" }
      ])
    expect([yield* a.run(balanceOf("ann")), yield* leftovers(stage), yield* stage.keys("dead_letters")])
      .toEqual([100, [], []])
  }, crashes)

  story("refuses a repeated actor and too many parts, and a handler cannot wait for one", function*(stage) {
    const Eager = puppet("Eager", { move: () => move("ann", "bob", 1) })
    const a = yield* stage.host("a", [Wallet, Eager])
    expect(yield* Effect.flip(a.run(move("ann", "ann", 1)))).toMatchObject({
      reason: "Unsupported",
      detail: expect.stringMatching(/two parts for Wallet "ann"/)
    })
    expect(yield* outcomeOf(a.run(audit(...range(17).map(String))))).toBe("TooLarge")
    expect([(yield* a.run(audit(...range(16).map(String)))).length, yield* a.run(audit())]).toEqual([16, []])
    expect((yield* Effect.flip(a.run(call(Eager, "e", "move")))).detail).toMatch(/self\.transaction/)
  }, crashes)

  story("keeps calls waiting while it has a lock, and names that lock to those it delays too long", function*(stage) {
    const { Judge, agree, waiting } = makeJudge()
    const a = yield* stage.host("a", [Wallet, Judge], patient)
    const open = yield* Effect.forkChild(a.run(transaction([debit("ann", 30), waiting])))
    const read = yield* Effect.forkChild(Effect.delay(a.run(balanceOf("ann")), 100))
    const hasty = yield* Effect.flip(Effect.delay(a.run(balanceOf("ann", { timeout: 1_000 })), 200))
    expect(hasty.detail).toMatch(/the transaction \S+ has locked it for Debit, and has gone on to Judge "j"/)
    yield* agree
    expect([yield* Fiber.join(open), yield* Fiber.join(read)]).toEqual([[70, "yes"], 70])
  })

  story("ends without its caller", function*(stage) {
    const { Judge, agree, waiting } = makeJudge()
    const a = yield* stage.host("a", [Wallet, Judge], patient)
    const buy = (timeout) => a.run(transaction([debit("ann", 30), waiting], { key: "order", timeout }))
    expect(yield* outcomeOf(buy(500))).toBe("Deadline")
    yield* agree
    expect([yield* leftovers(stage), yield* a.run(balanceOf("ann")), yield* buy(500)]).toEqual([[], 70, [70, "yes"]])
  })

  story("ends a cycle through the ask of an ordinary handler", function*(stage) {
    const Asker = puppet("Zeta", { read: () => Effect.map(Effect.delay(balanceOf("ann"), 200), String) })
    const a = yield* stage.host("a", [Wallet, Asker])
    const read = yield* Effect.forkChild(a.run(call(Asker, "z", "read")))
    const cycle = Effect.delay(a.run(transaction([debit("ann", 1), line(Asker, "z", "note x")])), 50)
    expect([yield* outcomeOf(cycle), yield* Fiber.join(read), yield* a.run(notes(Asker, "z"))])
      .toEqual(["Overloaded", "100", ["100"]])
  })
})

describe("a key", () => {
  story("executes its transaction once, also for calls at the same moment and at a later owner", function*(stage) {
    const a = yield* stage.host("a", [Wallet])
    const buy = move("ann", "bob", 10, { key: "order" })
    expect(yield* together(range(3), () => a.run(buy))).toEqual(range(3).map(() => [90, undefined]))
    yield* a.stop
    const b = yield* stage.host("b", [Wallet])
    expect([yield* b.run(buy), yield* b.run(audit("ann", "bob"))]).toEqual([[90, undefined], [90, 110]])
  })

  story("is refused with other parts, and is separate for each caller", function*(stage) {
    const a = yield* stage.host("a", [Wallet])
    yield* a.run(move("ann", "bob", 10, { key: "order" }))
    const others = [move("ann", "bob", 11, { key: "order" }), move("cy", "dan", 10, { key: "order" })]
    expect(yield* Effect.forEach(others, (one) => outcomeOf(a.run(one)))).toEqual(["KeyReused", "KeyReused"])
    expect(yield* a.run(move("ann", "bob", 10, { key: "order", caller: "ann" }))).toEqual([80, undefined])
  })

  story("keeps a declared failure, but not a refusal", function*(stage) {
    const a = yield* stage.host("a", [Wallet])
    const control = (how) => a.run(Effect.flatMap(operator, (one) => one[how]({ type: "Wallet", id: "bob" })))
    const [large, small] = [move("ann", "bob", 150, { key: "large" }), move("ann", "bob", 1, { key: "small" })]
    expect(yield* outcomeOf(a.run(large))).toBe("NotEnough")
    yield* Effect.all([a.run(move("cy", "ann", 100)), control("pause")])
    expect(yield* outcomeOf(a.run(small))).toBe("Paused")
    yield* control("resume")
    expect([yield* outcomeOf(a.run(large)), yield* a.run(small)]).toEqual(["NotEnough", [199, undefined]])
  })

  story("survives a release that changes which actors are hot", function*(stage) {
    const Later = walletWith({ hot: (id) => id === "ann" })
    const a = yield* stage.host("a", [Wallet])
    yield* Effect.all([a.run(move("ann", "bob", 10, { key: "order" })), a.stop])
    const b = yield* stage.host("b", [Later])
    const again = transaction([debit("ann", 10, Later), credit("bob", 10, Later)], { key: "order" })
    expect(yield* b.run(again)).toEqual([90, undefined])
  })
})

describe("only the verdict decides", () => {
  const decides = (batches) =>
    batches.some(({ foreign, writes }) =>
      foreign !== undefined || writes.some(({ key, value }) => key.startsWith("!verdict/") && value !== undefined)
    )

  // github.com/dotnet/orleans/pull/10123: a durable commit was mistaken for a failure
  const failures = { left: 3 }
  story("an error of the store after the commit of the verdict aborts nothing", function*(stage) {
    failures.left = 3
    const a = yield* stage.host("a", [Wallet])
    expect([yield* a.run(move("ann", "bob", 10)), failures.left, yield* a.run(audit("ann", "bob"))])
      .toEqual([[90, undefined], 0, [90, 110]])
  }, {
    wrap: (store) => ({
      ...store,
      commit: (batches) =>
        Effect.tap(store.commit(batches), () =>
          decides(batches) && failures.left > 0 && failures.left--
            ? Effect.fail(new ActorStore.ActorStoreError({ detail: "the connection broke" }))
            : Effect.void)
    })
  })

  const slowVerdicts = {
    wrap: (store) => ({
      ...store,
      commit: (batches) => Effect.delay(store.commit(batches), decides(batches) ? 2_000 : 0)
    })
  }

  // github.com/matrixorigin/matrixone/issues/15670: a lock was freed while its commit travelled
  story("a lock outlasts every timeout while its verdict is on the way", function*(stage) {
    const a = yield* stage.host("a", [Wallet], { transactionTimeout: 100, lostAfter: "1 minute" })
    const open = yield* Effect.forkChild(a.run(move("ann", "bob", 10)))
    const [millis, balance] = yield* Effect.delay(Effect.timed(a.run(balanceOf("ann"))), 500)
    expect([Duration.toMillis(millis) > 1_000, balance, yield* Fiber.join(open)]).toEqual([true, 90, [90, undefined]])
  }, slowVerdicts)

  // github.com/citusdata/citus/issues/7366: a sum saw half a transfer
  chainStory("a reader of the store can see half of a transaction, and calls then wait for the rest", function*(stage) {
    const a = yield* stage.host("a", [Wallet], { lostAfter: "1 minute" })
    const stored = (id) => a.run(Effect.flatMap(DurableActor.ref(Wallet, id), DurableActor.stateJson))
    yield* Effect.andThen(Effect.forkChild(a.run(move("ann", "bob", 10))), Effect.sleep(500))
    expect((yield* together(["ann", "bob"], stored)).map(({ value }) => value)).toEqual([undefined, "110"])
    expect(yield* a.run(balanceOf("ann"))).toBe(90)
  }, {
    wrap: (store) => ({
      ...store,
      commit: (batches) => Effect.tap(store.commit(batches), () => Effect.sleep(decides(batches) ? 2_000 : 0))
    })
  })
})
