/** A further round of a retry has the effects of its uses once. Other loops get new uses, and no signal twice. */
import { Effect, Schedule, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { call, notes, puppet, together } from "../actors/stage.js"
import { declare, interrupt, Job, race, signal, sleep, start, statusAfter, story, wait } from "./office.js"

const Wallet = puppet("Wallet")
const note = (text) => Effect.orDie(call(Wallet, "w", `note ${text}`, { once: text }))
const force = Effect.flatMap(Job.executionId({ id: "a" }), (id) => ActorWorkflows.resume(Job, id, { force: true }))
const serve = (host, effect, ...layers) =>
  Effect.tap(
    host("a", [Job.toLayer(() => Effect.as(effect, "done")), ...layers], { actors: [Wallet] }),
    (a) => a.run(start())
  )
const outcomeAfter = (a, millis) => Effect.all([statusAfter(a, millis), a.run(notes(Wallet, "w"))])

/** Ends in this way the first `times` times, and succeeds from then on. */
const atFirst = (times, effect) => Effect.suspend(() => times-- > 0 ? effect : Effect.void)

const retries = {
  "Activity.retry": Activity.retry({ times: 2 }),
  "Effect.retry": Effect.retry({ times: 2 }),
  "a retry with replays": Effect.retry({ times: 2, schedule: Schedule.spaced("2 minutes") })
}

for (const [name, retry] of Object.entries(retries)) {
  for (const failures of [2, 3]) {
    story(`${name} debits once, and refunds at most once after ${failures} failures`, function*({ host, step }) {
      const refund = () => Effect.orDie(step("refund", note("refund")))
      const debit = Workflow.withCompensation(step("debit", note("debit")), refund)
      const a = yield* serve(host, retry(Effect.andThen(debit, step("ship", atFirst(failures, Effect.fail("busy"))))))
      expect(yield* outcomeAfter(a, 300_000))
        .toEqual(failures === 2 ? ["succeeded", ["debit"]] : ["failed", ["debit", "refund"]])
    })
  }
}

story("a child in a retry is compensated once, by each of its compensations", function*({ host, log, step }) {
  const undo = (name) => Workflow.withCompensation(() => Effect.orDie(step(name)))
  const child = Child.execute({ id: "c" }).pipe(undo("inner"), undo("outer"))
  const whole = Effect.retry(Effect.andThen(child, step("ship", Effect.fail("busy"))), { times: 1 })
  const a = yield* serve(host, whole, Child.toLayer(() => Effect.succeed("")))
  expect([yield* statusAfter(a, 5_000), log]).toEqual(["failed", ["ship", "ship", "outer", "inner"]])
})

story("an inner retry does not take the use before its loop for its own", function*({ host, step }) {
  const check = step("check", atFirst(1, Effect.fail("busy")))
  const pay = step("pay", note("pay"))
  const inner = Effect.retry(Effect.andThen(check, pay), { times: 1 })
  const a = yield* serve(host, Effect.repeat(Effect.andThen(pay, inner), { times: 0 }))
  expect(yield* outcomeAfter(a, 5_000)).toEqual(["succeeded", ["pay", "pay"]])
})

for (const isOneObject of [false, true]) {
  story(`the round after an ignored failure is a new use, of one object: ${isOneObject}`, function*({ host, step }) {
    const work = Effect.andThen(note("bill"), atFirst(1, Effect.fail("no mail")))
    const bill = isOneObject ? step("bill", work) : Effect.suspend(() => step("bill", work))
    const a = yield* serve(host, Effect.repeat(Effect.ignore(bill), { times: 2 }))
    expect(yield* outcomeAfter(a, 5_000)).toEqual(["succeeded", ["bill", "bill", "bill"]])
  })
}

const approval = (n) => race(`end ${n}`, [wait("approval"), Effect.as(sleep(`timeout ${n}`, "3 days"), "")])
const waits = {
  "a loop": (pay) => Effect.forEach([1, 2], () => Effect.andThen(wait("approval"), pay)),
  "a loop of races": (pay) => Effect.forEach([1, 2], (n) => Effect.all([approval(n), pay, sleep("rest", "2 minutes")])),
  "a loop in a branch": (pay) =>
    together([1], () => Effect.forEach([1, 2], () => Effect.andThen(Effect.race(wait("approval"), Effect.never), pay))),
  "one round of a retry": (pay) =>
    Effect.retry(Effect.forEach([1, 2], () => Effect.andThen(wait("approval"), pay)), { times: 1 })
}

for (const [name, place] of Object.entries(waits)) {
  story(`one signal does not end a second wait in ${name}`, function*({ host, log, step }) {
    const a = yield* serve(host, place(step("pay")))
    yield* Effect.delay(a.run(signal("approval")), 1_000)
    expect(yield* statusAfter(a, 200_000)).toBe("blocked")
    yield* a.run(force)
    expect(yield* statusAfter(a, 200_000)).toBe("blocked")
    expect(log.length).toBeLessThan(2)
    yield* a.run(interrupt())
    expect(yield* statusAfter(a, 20_000)).toBe("interrupted")
  })
}

const orCancel = (name) => Effect.race(sleep(name, "10 minutes"), wait("cancel"))
const sharing = {
  "concurrent branches": () => together(["pack", "bill"], orCancel),
  "concurrent durable races": () =>
    together([1, 2], (n) => race(`end ${n}`, [orCancel(`step ${n}`).pipe(Effect.as(""))])),
  "a branch that begins after the signal": () => Effect.forEach(["a", "b", "c"], orCancel, { concurrency: 2 }),
  "a branch that waits in a later run": () =>
    together(
      [0, 1],
      (n) => Effect.andThen(n === 0 ? Effect.void : sleep("late", "2 minutes"), race(`end ${n}`, [wait("cancel")]))
    ),
  "the rounds of a retry": (step) =>
    Effect.retry(Effect.andThen(wait("cancel"), step("ship", atFirst(1, Effect.fail("busy")))), { times: 1 })
}

for (const [name, place] of Object.entries(sharing)) {
  story(`one signal ends the waits of ${name}`, function*({ host, step }) {
    const a = yield* serve(host, Effect.andThen(place(step), sleep("rest", "2 minutes")))
    yield* Effect.delay(a.run(signal("cancel")), 20_000)
    expect(yield* statusAfter(a, 250_000)).toBe("succeeded")
  })
}

const [Child, Middle] = [declare("Child"), declare("Middle")]
const delivery = Child.execute({ id: "c" })
const parents = {
  "its body": () => delivery,
  "an activity": ({ step }) => step("deliver", delivery),
  "a race": () => race("end", [delivery]),
  "a branch beside a running step": ({ step }) =>
    Effect.all([delivery, step("slow", Effect.sleep(15_000))], { concurrency: 2 }),
  "another child": () => Middle.execute({ id: "m" })
}

for (const [name, place] of Object.entries(parents)) {
  story(`a parent compensates if the child of ${name} is interrupted`, function*(office) {
    const children = [Child.toLayer(() => wait("never")), Middle.toLayer(() => delivery)]
    const a = yield* serve(office.host, Effect.andThen(office.undoable("charge"), place(office)), ...children)
    yield* Effect.delay(a.run(interrupt("c", Child)), 10_000)
    expect([yield* statusAfter(a, 30_000), office.log.at(-1)]).toEqual(["failed", "undo charge"])
  }, { crashes: true })
}

story("a parent compensates if its child fails, and a compensation of that dies", function*({ host, log, undoable }) {
  const child = Child.toLayer(() => Effect.andThen(Workflow.addFinalizer(() => Effect.die("bug")), Effect.fail("no")))
  const a = yield* serve(host, Effect.andThen(undoable("charge"), delivery), child)
  expect([yield* statusAfter(a, 10_000), log]).toEqual(["failed", ["charge", "undo charge"]])
}, { crashes: true })

story("a wait that has lost its race has received nothing", function*({ host }) {
  const round = race("end", [wait("approval"), Effect.as(sleep("timeout", "2 minutes"), "")])
  const whole = Effect.repeat(round, { until: (value) => value !== "" })
  const a = yield* serve(host, Effect.andThen(whole, sleep("rest", "2 minutes")))
  yield* Effect.delay(a.run(signal("approval")), 300_000)
  expect(yield* statusAfter(a, 200_000)).toBe("succeeded")
})

story("a result outside of its Schema blocks its execution", function*({ host, undoable }) {
  let paid = 0
  const pay = Activity.make({ name: "pay", success: Schema.Int, execute: Effect.sync(() => ++paid + 0.5) })
  const a = yield* serve(host, Effect.andThen(undoable("debit"), pay))
  expect([yield* statusAfter(a, 20_000), paid]).toEqual(["blocked", 1])
  yield* a.run(interrupt())
  expect([yield* statusAfter(a, 20_000), paid]).toEqual(["interrupted", 1])
}, { crashes: true })

story("a release that throws in one branch does not forget the running step of another", function*(office) {
  const { host, log, step, undoable } = office
  const layer = (bug) =>
    Job.toLayer(() => {
      const fast = Effect.all([undoable("fast"), bug, step("send", Effect.sleep(5_000))])
      const both = Effect.all([fast, undoable("slow", Effect.sleep(5_000))], { concurrency: 2 })
      return Effect.andThen(both, wait("never"))
    })
  const a = yield* host("a", layer(Effect.void))
  yield* a.run(start())
  yield* Effect.delay(a.kill, 1_000)
  const b = yield* host("b", layer(Effect.die("bug")))
  expect(yield* statusAfter(b, 30_000)).toBe("blocked")
  yield* b.run(interrupt())
  yield* Effect.delay(b.kill, 1_000)
  const c = yield* host("c", layer(Effect.void))
  expect([yield* statusAfter(c, 60_000), log.filter((one) => one.startsWith("undo"))])
    .toEqual(["interrupted", ["undo slow", "undo fast"]])
}, { crashes: true })
