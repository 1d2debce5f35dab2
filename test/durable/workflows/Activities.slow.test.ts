/** Activities through many replays, and through long retries. */
import { Effect } from "effect"
import { Activity } from "effect/workflow"
import { expect } from "vitest"
import { tell } from "../actors/bank.js"
import { range } from "../actors/stage.js"
import { balanceOf, Credit, move, Wallet } from "../actors/transactions/market.js"
import { body, finish, sleep, start, story } from "./office.js"

const pay = (amount, to = "ann") => Effect.orDie(tell(Wallet, to, new Credit({ amount }), { once: "pay" }))

story("parallel activities replay at any concurrency", function*({ host, log, step }) {
  const names = range(30).map(String)
  const a = yield* host(
    "a",
    body(function*() {
      const all = yield* Effect.forEach(names, (name) => step(name, Effect.sleep(37 * name % 11)), { concurrency: 4 })
      yield* sleep("night", "2 minutes")
      return all.join()
    })
  )
  expect(yield* a.run(finish())).toBe(names.join())
  expect(log.toSorted()).toEqual(names.toSorted())
}, { seeds: 3 })

story("calls and transactions take effect once through retries that are days apart", function*({ host, step }) {
  let failures = 2
  const work = Effect.all([pay(5), Effect.orDie(move("bob", "eve", 10, { once: "move" }))]).pipe(
    Effect.andThen(Effect.suspend(() => failures-- > 0 ? Effect.fail("again") : Effect.void))
  )
  const layer = body(function*() {
    const once = Effect.tapError(
      step("pay", work),
      () => Effect.flatMap(Activity.CurrentAttempt, (n) => sleep(`${n}`, "3 days"))
    )
    return yield* Activity.retry(once, { times: 5 })
  })
  const a = yield* host("a", layer, { actors: [Wallet], lostAfter: "1 hour", timeout: "1 hour" })
  yield* a.run(start())
  yield* Effect.sleep("7 days")
  expect(yield* a.run(Effect.all([finish(), ...["ann", "bob", "eve"].map((id) => balanceOf(id))]))).toEqual([
    "pay",
    105,
    90,
    110
  ])
}, { partitions: 1, maxTurns: 50_000_000 })
