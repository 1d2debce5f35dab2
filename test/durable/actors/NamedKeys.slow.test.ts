/** The keys that calls get from `once`: what repeats them, and how long they last. */
import { Effect, Schedule, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { describe, expect } from "vitest"
import { ask } from "./bank.js"
import { call, deadLetters, message, notes, outcomeOf, post, puppet, range, story, work } from "./stage.js"

const Bank = puppet("Bank", { slow: (_, text) => Effect.as(Effect.sleep(1_500), text) })
const once = { once: "pay" }
const starts = { handler: (script) => script, job: (script) => `run ${script}` }
const run = (self, script) => self.run(work(script))

for (const [place, start] of Object.entries(starts)) {
  story(`Effect.retry in a ${place} repeats a call whose outcome is unknown with the same key`, function*({ host }) {
    let attempts = 0
    const pay = Effect.suspend(() => (attempts++, call(Bank, "x", "slow paid", { ...once, timeout: 1_000 })))
    const Shop = puppet("Shop", { run, pay: () => Effect.orDie(Effect.retry(pay, { times: 5 })) })
    const a = yield* host("a", [Shop, Bank])
    yield* Effect.andThen(a.run(call(Shop, "x", start("pay"))), Effect.sleep(5_000))
    expect(attempts).toBe(2)
    expect(yield* a.run(Effect.all([notes(Shop, "x"), notes(Bank, "x")]))).toEqual([["paid"], ["paid"]])
  })

  story(`a ${place} that repeats a call with eachAttempt makes a new one`, function*({ host }) {
    const Shop = puppet("Shop", {
      run,
      pay: () => Effect.replicateEffect(call(Bank, "x", "note paid", { eachAttempt: true }), 2)
    })
    const a = yield* host("a", [Shop, Bank])
    yield* Effect.andThen(a.run(call(Shop, "x", start("pay"))), Effect.sleep(500))
    expect(yield* a.run(notes(Bank, "x"))).toEqual(["paid", "paid"])
  })

  story(`the named keys of a ${place} go long before those of users`, function*({ host, keys }) {
    const Shop = puppet("Shop", { run, pay: () => call(Bank, "x", "note paid", once) })
    const a = yield* host("a", [Shop, Bank], { sessionLifetime: 10_000, lostAfter: 20_000 })
    yield* a.run(Effect.all([call(Shop, "x", start("pay")), call(Bank, "x", "note own", { key: "k" })]))
    expect(yield* Effect.delay(keys("keys"), 60_000)).toHaveLength(2)
    yield* Effect.sleep(60_000)
    expect([(yield* keys("keys")).length, (yield* keys("expiry")).length]).toEqual([1, 1])
    yield* a.run(call(Bank, "x", "note own", { key: "k" }))
    expect(yield* a.run(notes(Bank, "x"))).toHaveLength(2)
  })
}

story("a call that Effect.timeout has interrupted is repeated with the same key", function*({ host }) {
  const pay = Effect.timeout(call(Bank, "x", "slow paid", once), 1_000)
  const Shop = puppet("Shop", { pay: () => Effect.orDie(Effect.retry(pay, { times: 5 })) })
  const a = yield* host("a", [Shop, Bank])
  expect(yield* a.run(call(Shop, "x", "pay"))).toBe("paid")
  expect(yield* Effect.delay(a.run(notes(Bank, "x")), 5_000)).toEqual(["paid"])
})

story("a call with another name after an unknown outcome has its own effect", function*({ host }) {
  const first = Effect.ignore(call(Bank, "x", "slow first", { once: "first", timeout: 1_000 }))
  const Shop = puppet("Shop", { pay: () => Effect.andThen(first, call(Bank, "x", "slow second", { once: "second" })) })
  const a = yield* host("a", [Shop, Bank])
  expect(yield* a.run(call(Shop, "x", "pay"))).toBe("second")
})

story("the named key of a step that has not ended stays", function*({ host }) {
  let runs = 0
  const Shop = puppet("Shop", {
    send: (self) => self.send(Shop, "y", message("pay")),
    pay: () => Effect.tap(call(Bank, "x", "note paid", once), () => ++runs === 1 ? Effect.never : Effect.void)
  })
  const a = yield* host("a", [Shop, Bank], { sessionLifetime: 10_000, lostAfter: 20_000 })
  yield* Effect.all([a.run(call(Shop, "x", "send")), Effect.sleep(150_000), a.stop, a.restart(), Effect.sleep(30_000)])
  expect(yield* a.run(Effect.all([notes(Shop, "y"), notes(Bank, "x")]))).toEqual([["paid"], ["paid"]])
})

describe("a call has its effect once", () => {
  const deposit = Effect.orDie(call(Bank, "x", "note paid", once))
  /** Runs an effect, and then crashes this many times. */
  const crashing = (times, effect) => () => Effect.tap(effect(), () => times-- > 0 ? Effect.die("later") : Effect.void)

  story("if onWake makes it with a key and is tried again", function*({ host }) {
    const pay = () => Effect.orDie(call(Bank, "x", "note paid", { key: "k" }))
    const Shop = puppet("Shop", { wake: crashing(5, pay) }, { onWake: () => message("wake") })
    const a = yield* host("a", [Shop, Bank])
    yield* Effect.andThen(a.run(notes(Shop, "x")), Effect.sleep(8_000))
    expect(yield* a.run(Effect.all([notes(Shop, "x"), notes(Bank, "x")]))).toEqual([["paid"], ["paid"]])
  }, { crashes: true })

  story("if an actor without a state passes it on, and gets another message the second time", function*({ host }) {
    let runs = 0
    const Relay = puppet("Relay", { pay: () => Effect.asVoid(deposit) })
    const Shop = puppet("Shop", { pay: crashing(1, () => call(Relay, "x", `pay ${++runs}`, once)) })
    const a = yield* host("a", [Shop, Relay, Bank])
    yield* a.run(post(Shop, "x", "pay"))
    expect([runs, yield* a.run(notes(Bank, "x"))]).toEqual([2, ["paid"]])
  }, { crashes: true })

  story("if its keyed message is repeated with a record in another order", function*({ host }) {
    const tags = Schema.Record(Schema.String, Schema.Int)
    class Pay extends Actor.Request("Pay", { payload: { tags }, success: Schema.String }) {}
    const pay = crashing(1, () => deposit)
    const Relay = DurableActor.make("Relay", { messages: [Pay], state: Schema.Int, initial: () => 0 }).on({
      Pay: (n) => Effect.map(pay(), (answer) => Actor.reply(answer, n + 1))
    })
    const a = yield* host("a", [Relay, Bank])
    const repeat = (tags) => a.run(outcomeOf(ask(Relay, "x", new Pay({ tags }), { key: "k" })))
    expect([yield* repeat({ a: 1, b: 2 }), yield* repeat({ b: 2, a: 1 })]).toEqual(["StepFailed", "paid"])
    expect(yield* a.run(notes(Bank, "x"))).toEqual(["paid"])
  }, { crashes: true })

  story("if a reminder makes it, and onWake of the next owner gives that another message", function*({ host }) {
    let [wakes, runs] = [0, 0]
    const Shop = puppet(
      "Shop",
      {
        wake: (self) => self.remind("r", { every: 60_000, after: 500 }, message(`pay ${++wakes}`)),
        pay: () => Effect.tap(deposit, () => ++runs === 1 ? Effect.never : Effect.void)
      },
      { onWake: () => message("wake") }
    )
    const a = yield* host("a", [Shop, Bank])
    yield* Effect.all([a.run(notes(Shop, "x")), Effect.sleep(1_000), a.restart(), Effect.sleep(5_000)])
    expect([runs, yield* a.run(notes(Bank, "x"))]).toEqual([2, ["paid"]])
  })

  story("if a job makes it, whose attempts outlast keyLifetime", function*({ host }) {
    const jobOptions = { Work: { retry: Schedule.spaced(5_000) } }
    const Shop = puppet("Shop", { run, pay: crashing(3, () => deposit) }, { jobOptions })
    const a = yield* host("a", [Shop, Bank], { keyLifetime: 2_000 })
    yield* Effect.andThen(a.run(call(Shop, "x", "run pay")), Effect.sleep(16_000))
    expect(yield* a.run(Effect.all([notes(Shop, "x"), notes(Bank, "x")]))).toEqual([["paid"], ["paid"]])
  }, { crashes: true })
})

story("the key of a job's call lasts for as long as its attempts repeat it", function*({ host }) {
  let attempts = 0
  const pay = () =>
    Effect.andThen(call(Bank, "x", "note paid", once), ++attempts < 4 ? Effect.fail("down") : Effect.void)
  const Shop = puppet(
    "Shop",
    { run, pay },
    { jobOptions: { Work: { retry: Schedule.min([Schedule.exponential("10 hours"), Schedule.spaced("20 hours")]) } } }
  )
  const a = yield* host("a", [Shop, Bank], { lostAfter: "2 hours", timeout: "1 hour" })
  yield* Effect.andThen(a.run(call(Shop, "x", "run pay")), Effect.sleep("3 days"))
  expect([attempts, yield* a.run(notes(Bank, "x"))]).toEqual([4, ["paid"]])
})

describe("the key of a job's call", () => {
  const slow = { lostAfter: "2 hours", timeout: "1 hour" }
  const shopOf = (retry, afterCall) => {
    let attempts = 0
    const pay = () => Effect.andThen(call(Bank, "x", "note paid", once), afterCall(++attempts))
    return puppet("Shop", { run, pay }, { jobOptions: { Work: { retry } } })
  }
  const failsOnce = (attempt) => attempt === 1 ? Effect.fail("down") : Effect.succeed("done")
  const notesOf = (Shop) => Effect.all([notes(Shop, "x"), notes(Bank, "x")])

  story("outlasts a delay of days", function*({ host }) {
    const Shop = shopOf(Schedule.spaced("50 hours"), failsOnce)
    const a = yield* host("a", [Shop, Bank], slow)
    yield* Effect.andThen(a.run(call(Shop, "x", "run pay")), Effect.sleep("51 hours"))
    expect(yield* a.run(notesOf(Shop))).toEqual([["done"], ["paid"]])
  })

  story("lasts while the job is a dead letter, and expires after the job", function*({ host, keys }) {
    const Shop = shopOf(Schedule.recurs(0), failsOnce)
    const a = yield* host("a", [Shop, Bank], slow)
    yield* Effect.andThen(a.run(call(Shop, "x", "run pay")), Effect.sleep("30 hours"))
    const [{ key }] = yield* a.run(deadLetters)
    yield* Effect.andThen(a.run(DurableActors.resend(key)), Effect.sleep("30 hours"))
    expect(yield* a.run(notesOf(Shop))).toEqual([["done"], ["paid"]])
    expect([yield* keys("keys"), yield* keys("expiry")]).toEqual([[], []])
  })

  story("lasts if the job dies again before its call, at another owner", function*({ host }) {
    let attempts = 0
    const pay = () =>
      ++attempts === 2 ? Effect.fail("down") : Effect.andThen(call(Bank, "x", "note paid", once), failsOnce(attempts))
    const Shop = puppet("Shop", { run, pay }, { jobOptions: { Work: { retry: Schedule.recurs(0) } } })
    const a = yield* host("a", [Shop, Bank], slow)
    const resend = a.run(Effect.flatMap(deadLetters, ([{ key }]) => DurableActors.resend(key)))
    yield* Effect.all([a.run(call(Shop, "x", "run pay")), Effect.sleep(1_000), a.stop, a.restart()])
    yield* Effect.all([resend, Effect.sleep("30 hours"), resend, Effect.sleep(1_000)])
    expect([attempts, yield* a.run(notesOf(Shop))]).toEqual([3, [["done"], ["paid"]]])
  })

  story("lasts throughout an attempt of days with many calls", function*({ host }) {
    const many = Effect.forEach(range(270), (i) => call(Bank, "x", `note ${i}`, { once: `${i}` }), { concurrency: 90 })
    const late = Effect.delay(call(Bank, "x", "note late", { once: "late" }), "40 hours")
    const first = Effect.all([many, late, Effect.sleep("11 hours"), Effect.fail("down")])
    const Shop = shopOf(Schedule.recurs(1), (attempt) => attempt === 1 ? first : Effect.as(many, "done"))
    const a = yield* host("a", [Shop, Bank], { ...slow, jobTimeout: "9 days" })
    yield* Effect.andThen(a.run(call(Shop, "x", "run pay")), Effect.sleep("55 hours"))
    const [results, payments] = yield* a.run(notesOf(Shop))
    expect([results, payments.length]).toEqual([["done"], 272])
  })
})

for (const [place, start] of Object.entries(starts)) {
  story(
    `the next run of a ${place} does not repeat a retried call whose failed try had called on`,
    function*({ host }) {
      let [tries, runs] = [0, 0]
      const Audit = puppet("Audit")
      const pay = () =>
        Effect.andThen(
          Effect.orDie(call(Audit, "x", "note tried", once)),
          tries++ === 0 ? Effect.fail("busy") : Effect.succeed("paid")
        )
      const Till = puppet("Till", { pay })
      const buy = () =>
        Effect.andThen(
          Effect.retry(call(Till, "x", "pay", once), { times: 2 }),
          runs++ === 0 ? Effect.die("later") : Effect.void
        )
      const Shop = puppet("Shop", { run, buy })
      const a = yield* host("a", [Audit, Till, Shop])
      yield* Effect.andThen(Effect.sleep(2_000), a.run(post(Shop, "x", start("buy"))))
      yield* Effect.sleep(2_000)
      expect([runs, yield* a.run(notes(Till, "x"))]).toEqual([2, ["paid"]])
    },
    { crashes: true }
  )
}
