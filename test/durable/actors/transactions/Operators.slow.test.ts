/** What an operator sees of open transactions, and what they may do about them. */
import { Effect, Fiber } from "effect"
import { descriptionLines, overviewLines } from "synod/cli/internal/actors/views"
import { expect } from "vitest"
import { operatorAt } from "../operations/operator.js"
import { call, outcomeOf, range, together } from "../stage.js"
import {
  audit,
  balanceOf,
  chainStory,
  credit,
  debit,
  leftovers,
  makeJudge,
  move,
  patient,
  story,
  transaction,
  Wallet
} from "./market.js"

const statusAt = (node) => Effect.map(operatorAt(node).overview(), (one) => overviewLines(one, [], null).join("\n"))
const described = (node, id) =>
  Effect.map(operatorAt(node).describe({ type: "Wallet", id }), (one) => descriptionLines(one).join("\n"))

story("status and describe show a lock, its record, and who waits for it", function*(stage) {
  const judge = makeJudge()
  const [a, b] = yield* Effect.forEach(["a", "b"], (name) => stage.host(name, [Wallet, judge.Judge], patient))
  yield* Effect.sleep(10_000)
  const first = yield* Effect.forkChild(a.run(transaction([debit("ann", 1), judge.waiting])))
  const reads = yield* Effect.delay(Effect.forkChild(together(range(2), () => b.run(balanceOf("ann")))), 200)
  const young = yield* Effect.delay(statusAt(b), 200)
  expect(young).toContain("Open transactions: 1. Locked actors: 1. Messages that wait for their locks: 2.")
  expect(young).not.toContain("Lasting")
  const lock = /^ +(\S+) +lock +Wallet ann +2\.\d s +2 +the transaction \1 has locked it for Debit, .* Judge "j"$/m
  const status = yield* Effect.delay(statusAt(b), 2_000)
  expect(status).toMatch(lock)
  const [, record] = /Lasting transactions\n[^]*? (\S+) +record +- +2\.\d s +- +a call .* 2 parts$/m.exec(status) ?? []
  expect(record).toBe(lock.exec(status)[1])
  const description = yield* described(b, "ann")
  expect(description).toMatch(lock)
  expect(description).toMatch(/Mailbox +2: Balance \(ask\), Balance \(ask\)/)
  yield* Effect.all([judge.agree, Fiber.join(first), Fiber.join(reads)])
  expect(`${yield* statusAt(b)}${yield* described(b, "ann")}`.match(/.*transaction.*/gi))
    .toEqual([expect.stringMatching(/Debit .*succeeded: it takes effect only if its transaction commits/)])
})

story("status says if it lists only some of the lasting transactions", function*(stage) {
  const judge = makeJudge()
  const a = yield* stage.host("a", [Wallet, judge.Judge], patient)
  const all = yield* Effect.forkChild(together(range(60), (i) => a.run(transaction([debit(`${i}`, 1), judge.waiting]))))
  expect(yield* Effect.delay(statusAt(a), 500)).not.toContain("Lasting")
  expect(yield* Effect.delay(statusAt(a), 1_000)).toMatch(/Locked actors: 60\..*Lasting transactions \(incomplete/s)
  yield* Effect.all([judge.agree, Fiber.join(all)])
})

chainStory("a part that waits is listed with its message, and only a pause of its receiver ends it", function*(stage) {
  const judge = makeJudge()
  const a = yield* stage.host("a", [Wallet, judge.Judge], patient)
  const operator = operatorAt(a)
  const first = yield* Effect.forkChild(a.run(transaction([credit("bob", 1), judge.waiting])))
  const second = yield* Effect.delay(Effect.forkChild(outcomeOf(a.run(move("ann", "bob", 7)))), 100)
  const status = yield* Effect.delay(statusAt(a), 15_000)
  expect(status).not.toContain("Long jobs")
  expect(status).toMatch(
    /send\S+ +\(transaction\) \S+ +Wallet bob +Credit +14.* it is in the mailbox of Wallet "bob"/
  )
  const description = yield* described(a, "bob")
  const [, key] = /Incoming sends\n.*\n +(send\S+) +\(transaction\) \S+ +Credit \{"amount":7\}/.exec(description) ?? []
  expect(key, description).toBeDefined()
  expect(yield* Effect.flip(operator.discard({ key }))).toMatchObject({
    reason: "Unsupported",
    detail: expect.stringMatching(/part of a transaction.*pause the receiver/)
  })
  yield* operator.pause({ type: "Wallet", id: "bob" })
  expect(yield* Fiber.join(second)).toBe("Paused")
  yield* Effect.all([operator.resume({ type: "Wallet", id: "bob" }), judge.agree, Fiber.join(first)])
  expect([yield* a.run(audit("ann", "bob")), yield* leftovers(stage)]).toEqual([[100, 101], []])
})

story("interrupting the step of the next actor aborts a transaction, and ends its locks", function*(stage) {
  const judge = makeJudge()
  const a = yield* stage.host("a", [Wallet, judge.Judge], patient)
  const running = yield* Effect.forkChild(outcomeOf(a.run(transaction([debit("ann", 1), judge.waiting]))))
  yield* Effect.delay(operatorAt(a).interrupt({ type: "Judge", id: "j" }), 1_000)
  expect([yield* Fiber.join(running), yield* a.run(balanceOf("ann")), yield* a.run(call(judge.Judge, "j", "note up"))])
    .toEqual(["StepFailed", 100, "up"])
})
