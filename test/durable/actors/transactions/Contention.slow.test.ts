/** Transactions that compete for the same actors all end, and each counts once. */
import { Effect, Exit, Random } from "effect"
import { describe, expect } from "vitest"
import { range, together } from "../stage.js"
import { audit, balanceOf, credit, debit, leftovers, move, story, transaction, Wallet } from "./market.js"

const sum = (numbers) => numbers.reduce((a, b) => a + b, 0)

describe("under contention", () => {
  // github.com/dotnet/orleans/issues/5297 and 5454: locks queued in opposite orders, and ten transfers at once broke theirs
  story("opposite transfers neither deadlock nor fail, and a busy actor is logged with the remedy", function*(stage) {
    const [a, b] = yield* together(["a", "b"], (name) => stage.host(name, [Wallet]))
    yield* Effect.sleep(5_000)
    yield* together(range(60), (i) => i % 2 === 0 ? a.run(move("ann", "bob", 1)) : b.run(move("bob", "ann", 2)))
    expect(yield* a.run(audit("ann", "bob"))).toEqual([130, 70])
    expect(stage.logged(/transactions queue for the lock of Wallet "ann".*`hot`.*self\.send/)).not.toEqual([])
  })

  story("a hot actor is never locked", function*(stage) {
    const a = yield* stage.host("a", [Wallet])
    yield* together(range(60), (i) => a.run(transaction([credit("fees", 1), debit(`z${i}`, 1)])))
    expect([yield* a.run(balanceOf("fees")), stage.logged(/queue for the lock/)]).toEqual([160, []])
  })

  story("each audit sees the exact sum while hosts are killed, and each transfer counts once", function*(stage) {
    const ids = ["a", "b", "c", "fees"]
    const hosts = yield* together(["a", "b"], (name) => stage.host(name, [Wallet]))
    const x = yield* stage.caller("x", [Wallet])
    const expected = Object.fromEntries(ids.map((id) => [id, 100]))
    const transfer = (i) =>
      Effect.gen(function*() {
        const [from, to] = yield* Random.shuffle(ids)
        // without a key, only the node repeats a call, so it gets all the time that it needs
        const options = i % 2 === 0 ? { key: `t${i}` } : { timeout: "10 minutes" }
        const exit = yield* Effect.exit(
          Effect.retry(Effect.delay(x.run(move(from, to, 1, options)), 10), { times: 50 })
        )
        expect(Exit.isSuccess(exit)).toBe(true)
        expected[from]--
        expected[to]++
      })
    const audits = Effect.forever(
      Effect.map(
        Effect.option(Effect.delay(x.run(audit(...ids)), 20)),
        ({ value = [400] }) => expect(sum(value)).toBe(400)
      )
    )
    const kills = Effect.forever(Effect.gen(function*() {
      const host = hosts[yield* Random.nextIntBetween(0, 2, { halfOpen: true })]
      yield* Effect.delay(host.kill, yield* Random.nextIntBetween(20, 200, { halfOpen: true }))
      yield* stage.host(host, [Wallet])
    }))
    yield* Effect.raceFirst(Effect.forEach(range(60), transfer, { concurrency: 4 }), Effect.raceFirst(audits, kills))
    for (const host of hosts) yield* stage.host(host, [Wallet])
    expect([yield* x.run(audit(...ids)), yield* leftovers(stage)]).toEqual([Object.values(expected), []])
  }, { seeds: 3 })
})
