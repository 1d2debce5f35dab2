/** A transaction has the deadline of its caller, and a part that hangs locks other actors only once. */
import { Effect, Schedule } from "effect"
import { describe, expect } from "vitest"
import { call, message, notes, outcomeOf, post, puppet, range, together } from "../stage.js"
import { balanceOf, debit, line, story, transaction, Wallet } from "./market.js"

const count = (items, item) => items.filter((one) => one === item).length

describe("beyond the capacity of an actor", () => {
  const Seller = puppet("Zeller", { sell: (_, millis) => Effect.as(Effect.sleep(Number(millis)), "sold") })
  const Till = puppet("Till", {}, { hot: (id) => id === "fees" })
  const loads = {
    "a slow part in the middle": (i) => [debit(`b${i}`, 1), line(Seller, "s", "sell 100"), line(Till, "fees", "pass")],
    "a quick actor that a slow last part keeps locked": () => [line(Till, "t", "pass"), line(Seller, "s", "sell 400")]
  }
  for (const [name, partsOf] of Object.entries(loads)) {
    story(`each transaction is answered or refused, with ${name}`, function*(stage) {
      const [a] = yield* together(["a", "b"], (host) => stage.host(host, [Wallet, Seller, Till]))
      yield* Effect.sleep(5_000)
      const buy = (i) => outcomeOf(Effect.as(transaction(partsOf(i), { timeout: 2_000 }), "paid"))
      const results = yield* a.run(together(range(90), (i) => Effect.delay(buy(i), 66 * i)))
      const booked = yield* Effect.delay(a.run(notes(Seller, "s")), 10_000)
      expect(new Set(results)).toEqual(new Set(["paid", "Overloaded"]))
      expect(booked).toHaveLength(count(results, "paid"))
      expect(count(results.slice(45), "paid")).toBeGreaterThan(4)
    })
  }

  story("no part begins after the deadline of its caller", function*(stage) {
    const a = yield* stage.host("a", [Seller])
    const parts = [line(Seller, "p", "sell 600"), line(Seller, "q", "sell 0")]
    expect(yield* a.run(outcomeOf(transaction(parts, { timeout: 500 })))).toBe("Deadline")
    expect(yield* Effect.delay(a.run(together(["p", "q"], (id) => notes(Seller, id))), 2_000)).toEqual([[], []])
  })
})

describe("an actor that hangs", () => {
  const outcomes = { onCommit: message("note paid"), onAbort: message("note given up") }
  const retries = {
    "a caller": (Shop, parts) => Effect.retry(transaction(parts(), { key: "order" }), Schedule.spaced(100)),
    "self.transaction": (Shop) => call(Shop, "order", "start")
  }
  for (const [name, begin] of Object.entries(retries)) {
    for (const place of ["the part", "an earlier message"]) {
      story(`in ${place} locks another one only in the first attempt of ${name}`, function*(stage) {
        let isMended = false
        const parts = () => [debit("ann", 1), line(Shop, "z", place === "the part" ? "stall" : "pass")]
        const Shop = puppet("Zhop", {
          stall: () => Effect.repeat(Effect.sleep(500), { until: () => isMended }).pipe(Effect.asVoid),
          start: (self) => self.transaction(parts(), outcomes)
        })
        const a = yield* stage.host("a", [Wallet, Shop])
        if (place !== "the part") yield* Effect.forkChild(outcomeOf(a.run(post(Shop, "z", "stall"))))
        yield* Effect.forkChild(Effect.delay(a.run(begin(Shop, parts)), 10))
        yield* Effect.sleep(6_000)
        // other transactions pass their trials meanwhile
        const other = outcomeOf(transaction([debit("bob", 1), line(Shop, "z", "pass")]))
        yield* Effect.forkChild(a.run(other))
        const read = (i) => Effect.delay(outcomeOf(balanceOf("ann", { timeout: 500 })), 1_000 * i)
        expect(yield* a.run(together(range(20), read))).toEqual(range(20).map(() => 100))
        isMended = true
        expect(yield* Effect.delay(a.run(balanceOf("ann")), 30_000)).toBe(99)
      }, { crashes: true })
    }
  }
})
