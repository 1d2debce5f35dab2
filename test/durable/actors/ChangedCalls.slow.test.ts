/** An attempt whose calls differ from those of an earlier one has no second effect, and does not succeed on an undone one. */
import { Effect, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors, Task } from "synod"
import { describe, expect } from "vitest"
import { ask } from "./bank.js"
import { call, deadLetters, message, notes, outcomeOf, post, puppet, range, request, story, work } from "./stage.js"

const Bank = puppet("Bank", { slow: (_, text) => Effect.as(Effect.sleep(3_000), text) })
const Relay = puppet("Relay", { pass: (_, text) => Effect.asVoid(Effect.orDie(call(Bank, "x", `note ${text}`))) })
const part = (id, text) => DurableActor.part(Bank, id, request(`note ${text}`))
const down = Effect.fail("down")

/** Runs a job for a minute. `attempt` gets the number of each attempt. The host is killed after `killAfter`. */
const runJob = ({ host }, attempt, killAfter?: number) =>
  Effect.gen(function*() {
    let attempts = 0
    const Shop = puppet("Shop", { run: (self) => self.run(work("pay")), pay: () => Effect.asVoid(attempt(++attempts)) })
    const a = yield* host("a", [Shop, Bank, Relay])
    yield* a.run(call(Shop, "x", "run"))
    if (killAfter !== undefined) yield* Effect.all([Effect.sleep(killAfter), a.kill, a.restart()])
    yield* Effect.sleep(60_000)
    const causes = (yield* a.run(deadLetters)).map(({ cause }) => cause)
    return { attempts, causes, paid: yield* a.run(notes(Bank, "x")) }
  })

const failingOnce = (calls) => (n) => Effect.andThen(calls(n), n === 1 ? down : Effect.void)
const refused = (paid) => ({ attempts: 2, causes: [expect.stringMatching(/has not repeated.*`key`/)], paid })

describe("a message that changes with each attempt takes effect once, and its job is given up", () => {
  const ways = {
    "in an ask": (n) => call(Bank, "x", `note ${n}`),
    "in a tell": (n) => post(Bank, "x", `note ${n}`),
    "in a fiber of its own": (n) => Effect.timeout(call(Bank, "x", `note ${n}`), "1 minute"),
    "through an actor without a state": (n) => call(Relay, "x", `pass ${n}`),
    "in a transaction": (n) => DurableActor.transaction([part("x", n), part("y", n)])
  }
  for (const [way, pay] of Object.entries(ways)) {
    story(way, function*(stage) {
      expect(yield* runJob(stage, failingOnce(pay))).toEqual(refused(["1"]))
    })
  }

  story("after messages that stay the same", function*(stage) {
    const pay = (n) => Effect.all([call(Bank, "x", "note fee"), call(Bank, "x", `note ${n}`)])
    expect(yield* runJob(stage, failingOnce(pay))).toEqual(refused(["fee", "1"]))
  })

  story("if the first call is still running", function*(stage) {
    const pay = (n) => call(Bank, "x", `slow ${n}`, { timeout: n === 1 ? 1_000 : 10_000 })
    expect(yield* runJob(stage, pay)).toEqual(refused(["1"]))
  })

  story("after a crash of the host", function*(stage) {
    const pay = (n) => Effect.andThen(call(Bank, "x", `note ${n}`), Effect.never)
    expect(yield* runJob(stage, pay, 500)).toEqual(refused(["1"]))
  })
})

describe("a call that would create another actor in each attempt", () => {
  const open = (id, options?) => call(Bank, String(id), "note open", options)
  const banks = Effect.map(Stream.runCollect(DurableActors.ids(Bank)), (ids) => [...ids].sort())
  const refusal = [expect.stringMatching(/has changed Bank "1".*Bank "2".*`key`/)]

  /** Runs a task for two minutes. Returns the causes of the dead letters, and the actors that exist. */
  const runTask = ({ host }, attempt, { before = Effect.void, killAfter = 0 } = {}) =>
    Effect.gen(function*() {
      let attempts = 0
      const Open = Task.make("Open", { payload: {} })
      const a = yield* host("a", [Bank, Open.on(() => attempt(++attempts))])
      yield* a.run(Effect.andThen(before, Task.add(Open, {})))
      if (killAfter > 0) yield* Effect.all([Effect.sleep(killAfter), a.kill, a.restart()])
      yield* Effect.sleep(120_000)
      return [(yield* a.run(deadLetters)).map(({ cause }) => cause), yield* a.run(banks)]
    })

  story("is refused in a job", function*(stage) {
    const { attempts, causes } = yield* runJob(stage, failingOnce(open))
    expect([attempts, causes]).toEqual([2, refusal])
  })

  story("is refused in a task, also from another fiber", function*(stage) {
    expect(yield* runTask(stage, failingOnce((n) => Effect.timeout(open(n), "5 minutes")))).toEqual([refusal, ["1"]])
  })

  story("is refused after a crash of the host", function*(stage) {
    const attempt = (n) => Effect.andThen(open(n), Effect.never)
    expect(yield* runTask(stage, attempt, { killAfter: 500 })).toEqual([refusal, ["1"]])
  })

  story("is refused if the first attempt has changed nothing", function*(stage) {
    const attempt = (n) => Effect.andThen(n === 1 ? call(Bank, "0", "pass") : open(n - 1), down)
    expect(yield* runTask(stage, attempt)).toEqual([refusal, ["1"]])
  })

  const openBoth = (id) => DurableActor.transaction([id, "fees"].map((one) => part(String(one), "open")))

  story("is refused in a transaction", function*(stage) {
    const refusal = [expect.stringMatching(/a transaction with other actors.*creates Bank "2"/)]
    expect(yield* runTask(stage, failingOnce(openBoth))).toEqual([refusal, ["1", "fees"]])
  })

  story("takes effect in a transaction after the earlier ones", function*(stage) {
    const attempt = (n) => Effect.forEach(range(n), (i) => openBoth(i + 1))
    expect(yield* runTask(stage, failingOnce(attempt))).toEqual([[], ["1", "2", "fees"]])
  })

  story("is refused after the retry of its dead letter at another process", function*({ host }) {
    let attempts = 0
    const Open = Task.make("Open", { payload: {} })
    const a = yield* host("a", [Bank, Open.on(() => failingOnce(open)(++attempts))])
    yield* Effect.all([a.run(Task.add(Open, {})), Effect.sleep(60_000), a.kill, a.restart()])
    const [{ key }] = yield* a.run(deadLetters)
    yield* Effect.andThen(a.run(DurableActors.resend(key)), Effect.sleep(60_000))
    expect([attempts, yield* a.run(banks)]).toEqual([3, ["1"]])
  })

  const passing = {
    "after the earlier calls": (n) => Effect.forEach(range(n), (i) => open(i + 1)),
    "beside the earlier calls": (n) =>
      Effect.forEach(range(n), (i) => Effect.delay(open(i + 1), 1_000 * (n - i)), { concurrency: 2 }),
    "with a key of its own": (n) => open(n, { key: "open" }),
    "with a key of its own after an automatic one": (n) => open(n, n === 1 ? undefined : { key: "open" })
  }
  for (const [way, attempt] of Object.entries(passing)) {
    story(`takes effect ${way}`, function*(stage) {
      expect(yield* runTask(stage, failingOnce(attempt))).toEqual([[], ["1", "2"]])
    })
  }

  story("is not one that skips finished work at actors that exist", function*(stage) {
    const before = Effect.all([open(1), open(2)])
    expect(yield* runTask(stage, failingOnce(open), { before })).toEqual([[], ["1", "2"]])
  })
})

describe("an attempt goes on without a refusal", () => {
  story("if it gives keys of its own", function*(stage) {
    const pay = (n) => Effect.all([call(Bank, "x", `note own ${n}`, { key: `${n}` }), call(Bank, "x", "note fee")])
    expect(yield* runJob(stage, failingOnce(pay))).toEqual({ attempts: 2, causes: [], paid: ["own 1", "fee", "own 2"] })
  })

  story("if only its reads differ", function*(stage) {
    const pay = (n) => Effect.forEach([`pass ${n}`, "note fee", `pass ${n}`], (words) => call(Bank, "x", words))
    expect(yield* runJob(stage, failingOnce(pay))).toEqual({ attempts: 2, causes: [], paid: ["fee"] })
  })

  const part = (id, i) => DurableActor.part(Bank, id, request(`note ${i}`))
  const ways = {
    calls: (i) => call(Bank, "x", `note ${i}`),
    "relayed calls": (i) => call(Relay, "x", `pass ${i}`),
    transactions: (i) => DurableActor.transaction([part("x", i), part("y", i)])
  }
  for (const [way, pay] of Object.entries(ways)) {
    for (const concurrency of [1, 3, "unbounded"] as const) {
      story(`if ${way} with the concurrency ${concurrency} are interrupted anywhere`, function*(stage) {
        // each attempt reaches its calls in another order
        const payAll = (n) =>
          Effect.forEach(range(12), (i) => Effect.delay(pay(i), 100 * ((5 * i + 7 * n) % 12)), { concurrency })
        const { causes, paid } = yield* runJob(stage, (n) => n < 5 ? Effect.timeout(payAll(n), 230 * n) : payAll(n))
        expect([causes, paid.map(Number).sort((a, b) => a - b)]).toEqual([[], range(12)])
      }, { seeds: 2 })
    }
  }

  story("if it adds other tasks with keys", function*({ host }) {
    const [Mail, sent] = [Task.make("Mailing", { payload: { to: Schema.Int } }), []]
    let attempts = 0
    const add = (to) => Task.add(Mail, { to }, { key: `${to}`, serialKey: "all" })
    const Shop = puppet("Shop", { run: (self) => self.run(work("add")), add: () => failingOnce(add)(++attempts) })
    const a = yield* host("a", [Shop, Mail.on(({ to }) => Effect.sync(() => sent.push(to)))])
    yield* Effect.andThen(a.run(call(Shop, "x", "run")), Effect.sleep(5_000))
    expect(sent).toEqual([1, 2])
  })
})

describe("a call that a later one may have undone", () => {
  const reserve = call(Bank, "x", "note reserved")
  const release = post(Bank, "x", "note released")

  story("does not get its stored answer after a failure", function*(stage) {
    let charges = 0
    const book = (n) => Effect.andThen(reserve, n === 1 ? Effect.andThen(release, down) : Effect.sync(() => charges++))
    expect(yield* runJob(stage, book)).toMatchObject({
      attempts: 2,
      causes: [expect.stringContaining("stored answer")]
    })
    expect(charges).toBe(0)
  })

  story("gets it after a crash, also if an attempt has failed before", function*(stage) {
    const book = (n) => n === 1 ? down : Effect.all([reserve, release, n === 2 ? Effect.never : Effect.void])
    expect(yield* runJob(stage, book, 1_000)).toEqual({ attempts: 3, causes: [], paid: ["reserved", "released"] })
  })

  story("does not let an attempt succeed that leaves the later one out", function*(stage) {
    const pay = (n) =>
      Effect.andThen(
        post(Bank, "x", "note debit"),
        n === 1 ? Effect.andThen(post(Bank, "x", "note refund"), down) : Effect.void
      )
    expect(yield* runJob(stage, pay)).toMatchObject({
      attempts: 2,
      causes: [expect.stringContaining("without those that followed")]
    })
  }, { crashes: true })

  const transfer = (text) => DurableActor.transaction([part("x", text), part("y", text)])

  story("does not let an attempt succeed that leaves a later transaction out", function*(stage) {
    const pay = (n) =>
      Effect.andThen(transfer("debit"), n === 1 ? Effect.andThen(transfer("refund"), down) : Effect.void)
    expect(yield* runJob(stage, pay)).toMatchObject({
      attempts: 2,
      causes: [expect.stringContaining("without those that followed")]
    })
  }, { crashes: true })

  story("is not a transaction that an attempt skips or repeats in another order", function*(stage) {
    const pay = (n) => Effect.forEach([["A", "B"], ["B", "A"], ["B"]][n - 1], transfer)
    const attempt = (n) => Effect.andThen(pay(n), n < 3 ? down : Effect.void)
    expect(yield* runJob(stage, attempt)).toEqual({ attempts: 3, causes: [], paid: ["A", "B"] })
  })

  story("is not one that an attempt skips", function*(stage) {
    const pay = (n) => Effect.forEach(n === 1 ? ["A", "B"] : ["B"], (text) => call(Bank, "x", `note ${text}`))
    expect(yield* runJob(stage, failingOnce(pay))).toEqual({ attempts: 2, causes: [], paid: ["A", "B"] })
  })

  story("is not a read that has stored the initial state", function*({ host }) {
    class Balance extends Actor.Request("Balance", { payload: { unit: Schema.String }, success: Schema.Int }) {}
    class Add extends Actor.Request("Add", { payload: {}, success: Schema.Int }) {}
    const Account = DurableActor.make("Account", { messages: [Balance, Add], state: Schema.Int, initial: () => 0 })
      .on({ Balance: (n) => Actor.reply(n, n), Add: (n) => Actor.reply(n + 1, n + 1) })
    const calls = () => Effect.all([ask(Account, "x", new Balance({ unit: "EUR" })), ask(Account, "x", new Add())])
    let attempts = 0
    const Shop = puppet("Shop", { run: (self) => self.run(work("pay")), pay: () => failingOnce(calls)(++attempts) })
    const a = yield* host("a", [Shop, Account])
    yield* Effect.andThen(a.run(call(Shop, "x", "run")), Effect.sleep(5_000))
    expect([attempts, yield* a.run(deadLetters)]).toEqual([2, []])
  })
})

story("the next run of a handler that alternates two messages takes no second item", function*({ host }) {
  let runs = 0
  const Shelf = puppet("Shelf", { take: (_, item) => item === "a" && runs === 0 ? undefined : item })
  const takeOne = Effect.flatMap(
    call(Shelf, "x", "take a"),
    (item) => item ? Effect.succeed(item) : call(Shelf, "x", "take b")
  )
  const Shop = puppet("Shop", {
    buy: () => Effect.tap(outcomeOf(takeOne), () => runs++ === 0 ? Effect.die("later") : Effect.void)
  })
  const a = yield* host("a", [Shelf, Shop])
  yield* a.run(post(Shop, "x", "buy"))
  expect(yield* a.run(Effect.all([notes(Shelf, "x"), notes(Shop, "x")]))).toEqual([["b"], ["KeyReused"]])
}, { crashes: true })

story("onWake may read, and needs a key to change an actor", function*({ host }) {
  const calls = [call(Bank, "x", "pass"), call(Bank, "x", "note paid"), call(Relay, "x", "pass paid")]
  const own = call(Bank, "x", "note own", { key: "k" })
  const Shop = puppet(
    "Shop",
    { wake: () => Effect.map(Effect.forEach([...calls, own], outcomeOf), String) },
    { onWake: () => message("wake") }
  )
  const a = yield* host("a", [Shop, Bank, Relay])
  expect(yield* a.run(Effect.all([notes(Shop, "x"), notes(Bank, "x")]))).toEqual([
    [",KeyReused,KeyReused,own"],
    ["own"]
  ])
})
