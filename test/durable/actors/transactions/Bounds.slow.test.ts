/** A limit refuses new transactions, and never keeps the accepted ones from ending. */
import { Effect, Fiber } from "effect"
import { describe, expect } from "vitest"
import { call, message, notes, outcomeOf, puppet, range, together } from "../stage.js"
import { balanceOf, credit, debit, line, makeJudge, move, operator, story, transaction, Wallet } from "./market.js"

const later = (effect, millis) => Effect.delay(effect, millis)
const outcomes = { onCommit: message("note paid"), onAbort: message("note given up") }
const pay = (self, i) => self.transaction([debit(`a${i}`, 1), credit("shop", 1)], outcomes)
const Order = puppet("Order", { pay, payAll: (self) => range(60).forEach((i) => pay(self, i)) })

const order = (node, i) => outcomeOf(node.run(call(Order, `o${i}`, `pay ${i}`)))
const moved = (node, i) => outcomeOf(node.run(Effect.as(move(`a${i}`, `b${i}`, 1), "moved")))
const control = (node, how, id) => node.run(Effect.flatMap(operator, (one) => one[how]({ type: "Wallet", id })))
const count = (list, wanted) => list.filter((one) => one === wanted).length

describe("maxOutboxBytes", () => {
  const options = { maxOutboxBytes: 40_000 }

  story("lets a burst of self.transaction end", function*(stage) {
    const a = yield* stage.host("a", [Wallet, Order], options)
    const answers = yield* together(range(40), (i) => order(a, i))
    expect(answers).toContain("OutboxFull")
    expect(yield* later(a.run(balanceOf("shop")), 20_000)).toBe(100 + count(answers, ""))
  })

  story("lets the transactions of one step end, although they exceed it", function*(stage) {
    const a = yield* stage.host("a", [Wallet, Order], options)
    yield* a.run(call(Order, "o", "payAll"))
    expect(yield* later(a.run(balanceOf("shop")), 20_000)).toBe(160)
  })

  story("lets callers pass a backlog, which ends when its cause has gone", function*(stage) {
    const a = yield* stage.host("a", [Wallet, Order], options)
    yield* control(a, "pause", "shop")
    const answers = yield* Effect.forEach(range(40), (i) => later(order(a, i), 20))
    expect([answers.includes("OutboxFull"), yield* later(moved(a, "x"), 500)]).toEqual([true, "moved"])
    yield* control(a, "resume", "shop")
    expect(yield* later(a.run(balanceOf("shop")), 20_000)).toBe(100 + count(answers, ""))
  })

  story("keeps the backlog for one actor from refusing the transactions of others", function*(stage) {
    const Giver = puppet("Giver", { give: (self, id) => self.transaction([credit(id, 1)], outcomes) })
    const a = yield* stage.host("a", [Wallet, Giver], options)
    const give = (i, id) => outcomeOf(a.run(call(Giver, `g${i}`, `give ${id}`)))
    yield* control(a, "pause", "shop")
    expect(yield* Effect.forEach(range(30), (i) => give(i, "shop"))).toContain("OutboxFull")
    expect([yield* give("x", "ann"), yield* later(a.run(balanceOf("ann")), 2_000)]).toEqual(["", 101])
  })

  story("lets the parts of a backlog send and start further transactions", function*(stage) {
    const Own = puppet("Own", {
      pay: (self) => range(40).forEach(() => self.transaction([line(Own, "o", "next")], outcomes)),
      next: (self) => (pay(self, "x"), ["p", "q"].forEach((id) => self.send(Own, id, message("pass"))))
    })
    const a = yield* stage.host("a", [Wallet, Own], options)
    yield* a.run(call(Own, "o", "pay"))
    expect(yield* later(a.run(balanceOf("shop")), 20_000)).toBe(140)
  })

  story("lets neither callers nor one busy lock keep other transactions from running", function*(stage) {
    const { Judge, waiting } = makeJudge()
    const a = yield* stage.host("a", [Wallet, Order, Judge], options)
    yield* Effect.forkChild(together(range(20), () => outcomeOf(a.run(transaction([debit("busy", 1), waiting])))))
    expect([yield* later(moved(a, "x"), 100), yield* order(a, 1), yield* later(a.run(balanceOf("shop")), 500)])
      .toEqual(["moved", "", 101])
  })

  story("lets one transaction end whose locks exceed it", function*(stage) {
    const Large = puppet("Large", { grow: () => "x".repeat(20_000) })
    const a = yield* stage.host("a", [Large], options)
    expect(yield* a.run(transaction(range(5).map((i) => line(Large, `l${i}`, "grow"))))).toHaveLength(5)
  })

  story("admits no more calls than can get their locks", function*(stage) {
    const a = yield* stage.host("a", [Wallet], options)
    expect(new Set(yield* together(range(60), (i) => moved(a, i)))).toEqual(new Set(["moved", "OutboxFull"]))
  })
})

story("verdicts arrive while their callers take all of maxCalls", function*(stage) {
  const a = yield* stage.host("a", [Wallet], { maxCalls: 8 })
  const answers = yield* together(range(8), (i) => Effect.replicateEffect(moved(a, i), 3))
  expect(count(answers.flat(), "moved")).toBe(24)
})

story("a transaction that only queues for a lock uses none of its attempts", function*(stage) {
  const Slow = puppet("Slow", { wait: () => Effect.sleep(200) }, { hot: () => true })
  const Payer = puppet("Payer", {
    pay: (self) => self.transaction([credit("shop", 1), line(Slow, "s", "wait")], outcomes)
  })
  const a = yield* stage.host("a", [Wallet, Slow, Payer], { transactionTimeout: 500, maxJobAttempts: 2 })
  yield* together(range(12), () => a.run(call(Payer, "p", "pay")))
  expect(count(yield* later(a.run(notes(Payer, "p")), 15_000), "paid")).toBe(12)
})

story("waiting transactions do not keep each other's parts from sending", function*(stage) {
  const Own = puppet("Own", {
    pay: (self, to) => range(4).forEach(() => self.transaction([line(Own, to, "mail"), credit("shop", 1)], outcomes)),
    mail: (self) => self.send(Own, "other", message("pass"))
  })
  const a = yield* stage.host("a", [Wallet, Own], { outboxCapacity: 4 })
  yield* together([["x", "pay y"], ["y", "pay x"]], ([id, words]) => a.run(call(Own, id, words)))
  expect(yield* later(a.run(balanceOf("shop")), 10_000)).toBe(108)
})

describe("a store with a maximum", () => {
  const Shop = puppet("Shop", { delete: (self) => self.delete() })
  const types = [Wallet, Order, Shop]
  const fill = function*(node) {
    for (const size of [2_000, 200, 20]) {
      const text = "x".repeat(size)
      for (let i = 0; (yield* outcomeOf(node.run(call(Shop, `${size}.${i}`, `note ${text}`)))) !== "Full";) i++
    }
  }

  story("refuses self.transaction while it is full, also after a restart", function*(stage) {
    const a = yield* stage.host("a", types)
    yield* fill(a)
    const b = yield* Effect.andThen(a.stop, stage.host("b", types))
    expect(count(yield* later(together(range(20), (i) => order(b, i)), 2_000), "Full")).toBeGreaterThan(17)
  }, { maxBytes: 15_000 })

  story("is not filled by a backlog", function*(stage) {
    const a = yield* stage.host("a", types)
    yield* later(control(a, "pause", "shop"), 2_000)
    const answers = yield* Effect.forEach(range(90), (i) => later(order(a, i), 20))
    yield* control(a, "resume", "shop")
    expect(new Set(answers)).toEqual(new Set(["", "Full"]))
    expect(yield* later(a.run(balanceOf("shop")), 10_000)).toBe(100 + count(answers, ""))
  }, { maxBytes: 15_000 })
})

story("a locked actor with finalizers stays awake, so they learn of an abort", function*(stage) {
  const exits = []
  const { Judge, refuse, waiting } = makeJudge()
  const Shop = puppet("Shop", { hold: () => Effect.addFinalizer((exit) => Effect.sync(() => exits.push(exit._tag))) })
  const a = yield* stage.host("a", [Shop, Judge], { maxAwakeActors: 2 })
  const open = yield* Effect.forkChild(outcomeOf(a.run(transaction([line(Shop, "s", "hold"), waiting]))))
  yield* later(together(range(5), (i) => a.run(call(Shop, `x${i}`, "pass"))), 100)
  yield* later(refuse, 1_000)
  expect([yield* Fiber.join(open), exits]).toEqual(["no", ["Failure"]])
})
