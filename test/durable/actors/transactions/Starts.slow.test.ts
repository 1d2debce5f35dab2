/** Transactions that handlers and jobs start take effect once. */
import { Effect, Fiber, Random, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { describe, expect } from "vitest"
import { call, message, notes, outcomeOf, puppet, range, together, work } from "../stage.js"
import {
  audit,
  Credit,
  credit,
  debit,
  leftovers,
  line,
  move,
  operator,
  part,
  story,
  transaction,
  Wallet,
  walletWith
} from "./market.js"

const later = (effect, millis = 2_000) => Effect.delay(effect, millis)

const outcomes = {
  onCommit: message("note paid"),
  onAbort: message("note given up"),
  onFailure: { NotEnough: message("note declined") }
}
const pay = (self, amount) => self.transaction([debit("ann", Number(amount)), credit("bob", Number(amount))], outcomes)

const Order = puppet("Order", {
  pay,
  regret: (self) => (pay(self, 1), Effect.fail("no")),
  fund: (self) => {
    for (const _ of range(20)) self.send(Wallet, "ann", new Credit({ amount: 10 }))
    pay(self, 300)
  }
})

const control = (node, how, type, id) => node.run(Effect.flatMap(operator, (one) => one[how]({ type, id })))

describe("self.transaction", () => {
  story("follows the commit of its step, and sends the actor its outcome", function*(stage) {
    const a = yield* stage.host("a", [Wallet, Order])
    for (const words of ["pay 60", "regret", "pay 60"]) yield* later(outcomeOf(a.run(call(Order, "o", words))))
    expect([yield* later(a.run(notes(Order, "o"))), yield* a.run(audit("ann", "bob")), yield* leftovers(stage)])
      .toEqual([["paid", "declined"], [40, 160], []])
  })

  story("follows the earlier sends of its actor", function*(stage) {
    const a = yield* stage.host("a", [Wallet, Order], { mailboxCapacity: 3 })
    yield* a.run(call(Order, "o", "fund"))
    expect(yield* later(a.run(notes(Order, "o")), 60_000)).toEqual(["paid"])
  })

  story("in a part starts only if that part's transaction commits", function*(stage) {
    const a = yield* stage.host("a", [Wallet, Order])
    for (const amount of [999, 1]) {
      yield* outcomeOf(a.run(transaction([line(Order, "o", "pay 5"), debit("cy", amount)])))
    }
    expect([yield* later(a.run(notes(Order, "o"))), yield* a.run(audit("ann"))]).toEqual([["paid"], [95]])
  })

  story("outlasts a short outage of a part, is listed meanwhile, and keeps its actor from a purge", function*(stage) {
    const a = yield* stage.host("a", [Wallet, Order])
    yield* Effect.all([control(a, "pause", "Wallet", "bob"), a.run(call(Order, "o", "pay 1"))])
    const { stuck } = yield* later(a.run(Effect.flatMap(operator, (one) => one.report())), 120_000)
    expect(stuck).toMatchObject([{
      id: "o",
      reason: expect.stringMatching(/\(Debit, Credit\) waits: .*paused/)
    }])
    expect(yield* outcomeOf(control(a, "purge", "Order", "o"))).toBe("Conflict")
    yield* control(a, "resume", "Wallet", "bob")
    expect(yield* later(a.run(notes(Order, "o")), 70_000)).toEqual(["paid"])
  })

  story("is not started again by a job that repeats its call", function*(stage) {
    let attempts = 0
    const Worker = puppet("Worker", {
      start: (self) => self.run(work("job")),
      job: () =>
        Effect.flatMap(
          call(Order, "o", "pay 1", { once: "pay" }),
          () => ++attempts < 3 ? Effect.fail("again") : Effect.void
        )
    })
    const a = yield* stage.host("a", [Wallet, Order, Worker])
    yield* a.run(call(Worker, "w", "start"))
    expect([yield* later(a.run(notes(Order, "o")), 5_000), attempts]).toEqual([["paid"], 3])
  })

  story(
    "is given up at once if a part has been quarantined, and no other transaction runs that part",
    function*(stage) {
      let [runs, hasCrashed] = [0, false]
      const Poison = puppet("Poison", {
        slow: () => Effect.sleep(7_000),
        crash: () => (runs++, hasCrashed = true, Effect.never)
      })
      const Buyer = puppet("Buyer", {
        buy: (self) => self.transaction([debit("ann", 1), line(Poison, "p", "crash")], outcomes)
      })
      const a = yield* stage.host("a", [Wallet, Poison, Buyer])
      yield* a.run(call(Buyer, "b", "buy"))
      for (const _ of range(30)) {
        yield* Effect.sleep(500)
        if (hasCrashed) {
          yield* Effect.andThen(
            a.kill,
            Effect.suspend(() => (hasCrashed = false, stage.host(a, [Wallet, Poison, Buyer])))
          )
        }
      }
      expect([yield* a.run(notes(Buyer, "b")), runs < 7, yield* a.run(audit("ann"))]).toEqual([["given up"], true, [
        100
      ]])
      const again = outcomeOf(a.run(transaction([line(Poison, "p", "crash")], { key: "again" })))
      const [, behindSlow] = yield* together([a.run(call(Poison, "p", "slow")), later(again, 10)], (one) => one)
      expect([behindSlow, yield* again, yield* again, hasCrashed])
        .toEqual(["Overloaded", "Unsupported", "Unsupported", false])
    }
  )

  story("keeps a migration unfinished while it has messages of the earlier version", function*(stage) {
    const migration = { from: Order, state: (all) => all, message: (one) => one }
    const Next = puppet("Order", { pay }, { version: 2, migration })
    const a = yield* stage.host("a", [Wallet, Order])
    yield* Effect.all([control(a, "pause", "Wallet", "bob"), a.run(call(Order, "o", "pay 1")), a.stop])
    const b = yield* stage.host("b", [Wallet, Next])
    const migrating = yield* Effect.forkChild(b.run(Stream.runDrain(DurableActors.migrate(Next))))
    expect(yield* later(b.run(DurableActors.migrationStatus(Next)), 10_000))
      .toMatchObject({ isFinished: false, obstacles: ["a transaction with Tell for Order \"o\" has not ended"] })
    yield* Effect.andThen(control(b, "resume", "Wallet", "bob"), Fiber.join(migrating))
    expect(yield* b.run(notes(Next, "o"))).toEqual(["paid"])
  })

  for (const [limit, ending] of [[Infinity, "paid"], [10_000, "given up"]]) {
    story(`waits for a release that reads its parts, with deadLetterUnknownAfter ${limit}`, function*(stage) {
      class Bonus extends Actor.Message("Bonus", {}) {}
      const Later = walletWith({ messages: [...Wallet.declared.messages, Bonus] }, { Bonus: (balance) => balance + 1 })
      const Giver = puppet("Giver", { give: (self) => self.transaction([part(Later, "bob", new Bonus())], outcomes) })
      const options = { maxJobAttempts: 4, deadLetterUnknownAfter: limit }
      const a = yield* stage.host("a", [Wallet, Giver], options)
      yield* a.stop
      const b = yield* stage.host("b", [Later, Giver], options)
      yield* Effect.all([control(b, "pause", "Wallet", "bob"), b.run(call(Giver, "g", "give")), b.stop])
      const c = yield* stage.host("c", [Wallet, Giver], options)
      yield* Effect.andThen(control(c, "resume", "Wallet", "bob"), later(c.stop, 20_000))
      const d = yield* stage.host("d", [Later, Giver], options)
      expect(yield* later(d.run(notes(Giver, "g")), 5_000)).toEqual([ending])
    })
  }

  story("is given up after maxJobAttempts crashes, and outlasts a longer pause", function*(stage) {
    const Broken = puppet("Broken", { crash: () => Effect.die(new Error("a bug")) })
    const Buyer = puppet("Buyer", {
      pay,
      buy: (self) => self.transaction([debit("cy", 1), line(Broken, "b", "crash")], outcomes)
    })
    const a = yield* stage.host("a", [Wallet, Broken, Buyer], { maxJobAttempts: 3 })
    yield* control(a, "pause", "Wallet", "bob")
    yield* together(["pay 1", "buy"], (words) => a.run(call(Buyer, "o", words)))
    yield* later(control(a, "resume", "Wallet", "bob"), 20_000)
    expect([yield* later(a.run(notes(Buyer, "o")), 5_000), yield* a.run(audit("ann", "cy")), yield* leftovers(stage)])
      .toEqual([["given up", "paid"], [99, 100], []])
  }, { crashes: true })

  story("waits for the migration that makes one of its parts too large", function*(stage) {
    const Old = puppet("Room")
    const New = puppet(
      "Room",
      {},
      {
        version: 2,
        collections: { posts: DurableActor.map(Schema.Int, Schema.String) },
        migration: {
          from: Old,
          state: () => [],
          message: (one) => one,
          collections: { posts: (all) => all.entries() }
        }
      }
    )
    const Buyer = puppet("Buyer", {
      buy: (self) => self.transaction([line(New, "r", "note hi"), credit("bob", 1)], outcomes)
    })
    const a = yield* stage.host("a", [Old, Wallet], { maxStepBytes: 40_000 })
    for (const _ of range(12)) yield* a.run(call(Old, "r", `note ${"x".repeat(1_000)}`))
    const b = yield* Effect.andThen(a.stop, stage.host("b", [New, Wallet, Buyer], { maxStepBytes: 40_000 }))
    yield* b.run(call(Buyer, "b", "buy"))
    yield* later(b.run(Stream.runDrain(DurableActors.migrate(New))))
    expect(yield* later(b.run(notes(Buyer, "b")))).toEqual(["paid"])
  })

  story("counts against the outbox of its actor", function*(stage) {
    const a = yield* stage.host("a", [Wallet, Order], { outboxCapacity: 2 })
    yield* control(a, "pause", "Wallet", "bob")
    expect(yield* Effect.forEach(range(3), () => outcomeOf(a.run(call(Order, "o", "pay 1"))))).toEqual([
      "",
      "",
      "OutboxFull"
    ])
  })

  story("takes effect once through kills", function*(stage) {
    const a = yield* stage.host("a", [Wallet, Order])
    yield* together(range(80), (i) => a.run(call(Order, `o${i % 2}`, "pay 1")))
    for (const _ of range(4)) {
      yield* Effect.delay(a.kill, yield* Random.nextIntBetween(1, 120, { halfOpen: true }))
      yield* stage.host(a, [Wallet, Order])
    }
    const seen = yield* later(together(["o0", "o1"], (id) => a.run(notes(Order, id))), 30_000)
    expect([seen.flat(), yield* a.run(audit("ann", "bob"))]).toEqual([range(80).map(() => "paid"), [20, 180]])
  }, { seeds: 3 })
})

describe("the transaction of a job", () => {
  const workerOf = (job) => puppet("Worker", { start: (self) => self.run(work("job")), job })

  story("takes effect once, whatever its attempts do before it", function*(stage) {
    let attempts = 0
    const Worker = workerOf(() =>
      Effect.gen(function*() {
        if (++attempts === 2) yield* move("ann", "cy", 1, { once: "tip" })
        const answers = yield* Effect.forEach(["first", "second"], (once) => move("ann", "bob", 10, { once }))
        return attempts < 3 ? yield* Effect.fail("again") : answers.map(([left]) => left).join()
      })
    )
    const a = yield* stage.host("a", [Wallet, Worker])
    yield* a.run(call(Worker, "w", "start"))
    expect([yield* later(a.run(notes(Worker, "w"))), yield* a.run(audit("ann", "bob", "cy"))])
      .toEqual([["90,80"], [79, 120, 101]])
  })

  story("takes effect once if the next attempt lists its parts in another order", function*(stage) {
    let attempts = 0
    const parts = [debit("ann", 1), debit("bob", 2)]
    const Worker = workerOf(() =>
      ++attempts === 1
        ? Effect.andThen(transaction(parts, { once: "debit" }), Effect.fail("again"))
        : Effect.map(transaction(parts.toReversed(), { once: "debit" }), String)
    )
    const a = yield* stage.host("a", [Wallet, Worker])
    yield* a.run(call(Worker, "w", "start"))
    expect([yield* later(a.run(notes(Worker, "w"))), yield* a.run(audit("ann", "bob"))]).toEqual([["98,99"], [99, 98]])
  })

  story("runs again after a failure, and a later attempt does not repeat its success", function*(stage) {
    let attempts = 0
    const Worker = workerOf(() =>
      Effect.gen(function*() {
        yield* Effect.retry(Effect.delay(move("ann", "bob", 150, { once: "move" }), 400), { times: 9 })
        return ++attempts < 2 ? yield* Effect.fail("again") : "done"
      })
    )
    const a = yield* stage.host("a", [Wallet, Worker])
    yield* Effect.all([a.run(call(Worker, "w", "start")), later(a.run(transaction([credit("ann", 500)])), 1_000)])
    expect([yield* later(a.run(notes(Worker, "w")), 5_000), yield* a.run(audit("ann"))]).toEqual([["done"], [450]])
  })
})
