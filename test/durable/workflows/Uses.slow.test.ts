/** Each use of a name runs, with keys of its own. A retry keeps the keys of the use that has failed. */
import { Effect, Schedule } from "effect"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { call, notes, puppet, together } from "../actors/stage.js"
import { body, capturing, declare, finish, Job, race, signalOf, sleep, start, stateOf, story, wait } from "./office.js"

const people = ["ann", "bob", "eve"]

/** A bank that ignores a key which it knows. It loses its first answer to each person in `unlucky`, after it has paid. */
const bankOf = (step, unlucky = []) => {
  const books = new Map()
  const lost = new Set(unlucky)
  const transfer = (person, name) =>
    Effect.flatMap(Activity.idempotencyKey(name), (key) => {
      if (!books.has(key)) books.set(key, person)
      return Effect.delay(lost.delete(person) ? Effect.fail("lost") : Effect.succeed(books.get(key)), 100)
    })
  const pay = (person, name) =>
    Effect.suspend(() => typeof name === "string" ? step(name, transfer(person, name)) : pay(person, "pay"))
  return { pay, paid: () => [...books.values()].toSorted() }
}

/** It outlasts `suspendAfter`, so what follows it happens in a replay. */
const rest = sleep("rest", "2 minutes")

const places = {
  "a loop": (pay) => Effect.forEach(people, pay),
  "a loop with sleeps": (pay) => Effect.forEach(people, (one) => Effect.tap(pay(one), rest)),
  "concurrent branches": (pay) => Effect.forEach(people, pay, { concurrency: 2 }),
  "timeouts": (pay) =>
    Effect.forEach(people, (one) => Effect.andThen(Activity.idempotencyKey(one), Effect.timeout(pay(one), 5_000))),
  "races": (pay) => Effect.forEach(people, (one) => Effect.tap(race("r", [pay(one), wait("never")]), rest)),
  "other activities": (pay, step) => Effect.forEach(people, (one) => Effect.tap(step(one, pay(one)), rest)),
  "Effect.repeat": (pay) => {
    const receipts = []
    const next = Effect.suspend(() => Effect.map(pay(people[receipts.length]), (one) => receipts.push(one)))
    return Effect.as(Effect.repeat(Effect.andThen(next, rest), Schedule.recurs(2)), receipts)
  }
}

for (const [name, place] of Object.entries(places)) {
  story(`each use of a name pays in ${name}, and a replay gives each its result`, function*({ host, log, step }) {
    const { paid, pay } = bankOf(step)
    const a = yield* host(
      "a",
      body(function*() {
        return String(yield* Effect.tap(place(pay, step), rest))
      })
    )
    expect([yield* a.run(finish()), paid(), log.filter((one) => one === "pay").length])
      .toEqual(["ann,bob,eve", people, 3])
  })
}

const patiently = Effect.retry(Schedule.spaced("2 minutes"))
const retries = {
  "Effect.retry": (pay) => patiently(pay),
  "Activity.retry": (pay) => Activity.retry(pay, { times: 1 }),
  "a retry around a timeout": (pay) => patiently(Effect.timeout(pay, 5_000)),
  "a retry around a race": (pay) => patiently(race("r", [pay])),
  "a retry around another activity": (pay, step) => patiently(step("outer", pay))
}

for (const [name, retry] of Object.entries(retries)) {
  for (const concurrency of [1, 2]) {
    story(`${name} keeps the keys of each failed use, ${concurrency} at once`, function*({ host, log, step }) {
      const { paid, pay } = bankOf(step, ["ann", "bob"])
      const a = yield* host(
        "a",
        body(function*() {
          const each = (one) => retry(pay(one), step)
          return String(yield* Effect.tap(Effect.forEach(people, each, { concurrency }), rest))
        })
      )
      expect([yield* a.run(finish()), paid(), log.filter((one) => one === "pay").length])
        .toEqual(["ann,bob,eve", people, 5])
    })
  }
}

story("a retry keeps the keys although a round between has not reached the activity", function*({ host, step }) {
  const { paid, pay } = bankOf(step, ["ann"])
  let checks = 0
  const check = step("check", Effect.suspend(() => ++checks === 2 ? Effect.fail("busy") : Effect.void))
  const a = yield* host(
    "a",
    body(function*() {
      return yield* patiently(Effect.andThen(check, pay("ann")))
    })
  )
  expect([yield* a.run(finish()), paid()]).toEqual(["ann", ["ann"]])
})

story("Activity.retry does not take the use of an earlier round for its own", function*({ host, step }) {
  const { paid, pay } = bankOf(step)
  let checks = 0
  const check = step("check", Effect.suspend(() => ++checks === 2 ? Effect.fail("busy") : Effect.void))
  const a = yield* host(
    "a",
    body(function*() {
      yield* Effect.repeat(Activity.retry(Effect.andThen(check, pay("ann")), { times: 1 }), Schedule.recurs(1))
      return "done"
    })
  )
  expect([yield* a.run(finish()), paid()]).toEqual(["done", ["ann", "ann"]])
})

const asValue = { "an exit": Effect.exit, "its error": Effect.catch(Effect.succeed) }
const everyone = (pay) => Effect.forEach(people, pay)
const loops = {
  "a loop that ignores a failure": (pay) => everyone((one) => Effect.ignore(pay(one))),
  ...Object.fromEntries(
    Object.entries(asValue).map(([name, handle]) => [`a repeat that gets ${name} as a value`, (pay) => {
      const left = [...people]
      return Effect.repeat(Effect.suspend(() => handle(pay(left.shift()))), { times: 2 })
    }])
  ),
  "a retry whose Schedule has a retry": (pay) =>
    everyone((one) => Effect.retry(pay(one), { while: () => Effect.retry(Effect.succeed(true), { times: 1 }) })),
  "a retry with a fallback of the same name": (pay, step) =>
    everyone((one) => patiently(Effect.catch(step("pay", Effect.fail("closed")), () => pay(one)))),
  "a retry around a loop that names its elements, and skips the paid ones": (pay) => {
    const left = new Set(people)
    const each = (one) => Effect.map(pay(one, `pay ${one}`), () => left.delete(one))
    return patiently(Effect.suspend(() => Effect.forEach([...left], each)))
  }
}

for (const [name, loop] of Object.entries(loops)) {
  story(`${name} pays each person once`, function*({ host, step }) {
    const { paid, pay } = bankOf(step, ["bob", "eve"])
    const a = yield* host("a", Job.toLayer(() => Effect.as(Effect.andThen(loop(pay, step), rest), "done")))
    expect([yield* a.run(finish()), paid()]).toEqual(["done", people])
  })
}

const Wallet = puppet("Wallet")
const retriedLoops = {
  "a retry around a loop": (pay) => patiently(everyone(pay)),
  "Activity.retry around a loop": (pay) =>
    Activity.retry(everyone(pay), { name: "all", schedule: Schedule.spaced("2 minutes") }),
  "a retry around a loop of races": (pay) => patiently(everyone((one) => race("r", [pay(one)]))),
  "a retry around a loop of retries": (pay) => patiently(everyone((one) => Effect.retry(pay(one), { times: 1 }))),
  "a retry around a repeat": (pay) => patiently(Effect.repeat(pay("ann"), { times: 2 })),
  "a retry around a loop of other activities": (pay, step) => patiently(everyone((one) => step("outer", pay(one)))),
  "a retry around a loop of calls": (_, step) =>
    patiently(everyone((one) => step("pay", Effect.orDie(call(Wallet, "w", `note ${one}`, { once: "pay" }))))),
  "a retry around a loop with compensations": (_, step) =>
    patiently(everyone(() => Workflow.withCompensation(step("pay"), () => Effect.die("undone")))),
  "a loop inside an activity": (_, step) => step("all", everyone(() => step("pay")))
}

for (const [name, loop] of Object.entries(retriedLoops)) {
  story(`${name} is refused without a failure, because it might skip an element`, function*({ host, step }) {
    const layer = Job.toLayer(() => Effect.as(loop(bankOf(step).pay, step), "done"))
    const a = yield* host("a", layer, { actors: [Wallet] })
    expect(yield* a.run(Effect.andThen(start(), Effect.delay(stateOf(), 3_000))))
      .toMatchObject({ status: "blocked", detail: expect.stringMatching(/is used several times inside/) })
  }, { crashes: true })
}

story("a retry may poll under one name, because that needs no key", function*({ host, step }) {
  let polls = 0
  const poll = Effect.repeat(step("poll", Effect.suspend(() => ++polls === 3 ? Effect.fail("down") : Effect.void)), {
    times: 3
  })
  const a = yield* host("a", Job.toLayer(() => Effect.as(patiently(poll), "done")))
  expect([yield* a.run(finish()), polls]).toEqual(["done", 7])
})

story("one Activity gets a new key in each month, also after a declined one", function*({ host, step }) {
  const keys = new Set()
  const charge = step(
    "charge",
    Effect.flatMap(
      Activity.idempotencyKey("charge"),
      (key) => keys.add(key).size === 2 ? Effect.fail("no") : Effect.void
    )
  )
  const month = Effect.andThen(Effect.catch(charge, () => step("reminder")), rest)
  const a = yield* host("a", Job.toLayer(() => Effect.as(Effect.replicateEffect(month, 4), "done")))
  expect([yield* a.run(finish()), keys.size]).toEqual(["done", 4])
})

story("a loop of races inside an activity is refused in its first round", function*({ host, log, step }) {
  const a = yield* host("a", Job.toLayer(() => step("all", Effect.retry(race("r", [step("pay")]), { times: 1 }))))
  expect([yield* a.run(Effect.andThen(start(), Effect.delay(stateOf(), 3_000))), log])
    .toMatchObject([{ status: "blocked", detail: expect.stringMatching(/Move the loop out/) }, ["all"]])
})

story("branches whose order depends on a promise block their execution", function*({ host, log, step }) {
  const answers = []
  const outside = Effect.callback((resume) => void answers.push(() => resume(Effect.void)))
  const a = yield* host(
    "a",
    body(function*() {
      return String(yield* together([1, 2], () => Effect.andThen(outside, step("pay", Effect.sleep(1_000)))))
    })
  )
  yield* a.run(start())
  for (const n of [1, 0]) yield* Effect.delay(Effect.sync(() => answers[n]()), 300)
  expect([yield* a.run(Effect.delay(stateOf(), 3_000)), log])
    .toMatchObject([{ status: "blocked", detail: expect.stringMatching(/Give each use its own name/) }, ["pay"]])
})

story("each use of a sleep sleeps, and a later use makes the same tokens", function*({ host, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const began = yield* Effect.clockWith((clock) => clock.currentTimeMillis)
      for (const duration of ["2 minutes", "30 seconds", "2 minutes", "30 seconds"]) yield* sleep("pause", duration)
      const ended = yield* Effect.clockWith((clock) => clock.currentTimeMillis)
      // the token of a later use names the same execution
      yield* step("ask")
      const token = DurableDeferred.token(signalOf("go"))
      yield* step(
        "ask",
        Effect.flatMap(token, (token) => DurableDeferred.succeed(signalOf("go"), { token, value: "yes" }))
      )
      return `${Math.floor((ended - began) / 30_000)} ${yield* wait("go")}`
    })
  )
  expect(yield* a.run(finish())).toBe("10 yes")
})

story("equal calls of a loop and of its compensations each take effect once", function*({ host, step }) {
  const note = (text) =>
    step(text, Effect.andThen(Effect.orDie(call(Wallet, "w", `note ${text}`, { once: text })), Effect.sleep(1_000)))
  const layer = body(function*() {
    for (const _ of [1, 2]) yield* Workflow.withCompensation(note("debit"), () => Effect.orDie(note("refund")))
    return yield* Effect.fail("no")
  })
  const a = yield* host("a", layer, { actors: [Wallet] })
  yield* a.run(start())
  yield* Effect.delay(a.kill, 3_600)
  const b = yield* host("b", layer, { actors: [Wallet] })
  expect(yield* b.run(Effect.all([finish(), notes(Wallet, "w")])))
    .toEqual(["failed: no", ["debit", "debit", "refund", "refund"]])
})

story("a restart gives new keys to the steps that were undone, and to no others", function*({ host, step }) {
  const keys = { charge: [], mail: [] }
  const keyed = (name) => step(name, Effect.map(Activity.idempotencyKey(name), (key) => void keys[name].push(key)))
  const a = yield* host(
    "a",
    body(function*() {
      yield* Workflow.withCompensation(keyed("charge"), () => Effect.orDie(step("refund")))
      yield* keyed("mail")
      return keys.mail.length === 1 ? yield* Effect.fail("no") : "done"
    })
  )
  yield* a.run(finish())
  const undone = ["charge"]
  const { revision } = yield* a.run(ActorWorkflows.previewRestart(Job, "a", { undone }))
  yield* a.run(Effect.andThen(ActorWorkflows.restart(Job, "a", { revision, undone }), finish()))
  expect([keys.charge, keys.mail].map((all) => [all.length, new Set(all).size])).toEqual([[2, 2], [2, 1]])
})

story("the key of a child with another payload is refused", function*({ host }) {
  const Child = declare("Child", { idempotencyKey: () => "one" })
  const a = yield* host("a", [
    body(function*() {
      return String(yield* Effect.forEach(["x", "x", "y"], (id) => Child.execute({ id })))
    }),
    Child.toLayer(({ id }) => Effect.succeed(id))
  ])
  const { trouble } = yield* a.run(Effect.andThen(start(), Effect.delay(stateOf(), 2_000)))
  expect(trouble?.text).toMatch(/used again with another payload/)
}, { crashes: true })

/** A provider that ignores a key which it knows. */
const providerOf = () => {
  const books = new Map()
  const send = (name, what) => Effect.map(Activity.idempotencyKey(name), (key) => void books.getOrInsert(key, what))
  return { send, done: () => [...books.values()] }
}

story("a further use of an activity in a compensation is new work", function*({ host, step }) {
  const { done, send } = providerOf()
  const use = (name, what) => Effect.orDie(step(name, send(name, what)))
  const a = yield* host(
    "a",
    body(function*() {
      yield* use("mail", "received")
      yield* Workflow.withCompensation(
        use("transfer", 10),
        () => Effect.andThen(use("transfer", -10), use("mail", "cancelled"))
      )
      return yield* Effect.fail("declined")
    })
  )
  expect([yield* a.run(finish()), done()]).toEqual(["failed: declined", ["received", 10, -10, "cancelled"]])
})

story("the compensations of a loop each derive a key of their own", function*({ host, step }) {
  const { done, send } = providerOf()
  const a = yield* host(
    "a",
    body(function*() {
      for (const one of people) yield* Workflow.withCompensation(step("charge"), () => send("refund", one))
      return yield* Effect.fail("declined")
    })
  )
  expect([yield* a.run(finish()), done()]).toEqual(["failed: declined", people.toReversed()])
})

story("a parent compensates when its child has ended with a captured defect", function*({ host, log, step, undoable }) {
  const Child = capturing(declare("Child"))
  const a = yield* host("a", [
    Job.toLayer(() => Effect.andThen(undoable("charge"), Child.execute({ id: "a" }))),
    Child.toLayer(() => step("ship", Effect.die(new Error("bug"))))
  ])
  const { status } = yield* a.run(Effect.andThen(start(), Effect.delay(stateOf(), 60_000)))
  expect([status, log]).toEqual(["failed", ["charge", "ship", "undo charge"]])
}, { crashes: true })
