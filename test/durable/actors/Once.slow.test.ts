/** Ordinary programs with their options are right in each place: without a fault, after one failure, and after a kill. */
import { Clock, Effect, Random, Schedule, Schema } from "effect"
import { DurableActor, Task } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import { describe, expect } from "vitest"
import { story } from "../workflows/office.js"
import { places, queueOf, queues } from "./places.js"
import { call, deadLetters, notes, outcomeOf, post, puppet, range, request, together } from "./stage.js"

const Book = puppet("Book")
const written = (id = "x") => notes(Book, id)
const now = Clock.currentTimeMillis
const eachAttempt = { eachAttempt: true }

/** Each gets the effect at which the fault strikes. It returns its work, and a check that gets the number of attempts. */
const programs = {
  "a message with the time takes effect once, and later attempts get its answer": (fault) => {
    const answers = new Set()
    const work = Effect.gen(function*() {
      answers.add(yield* call(Book, "x", `note started ${yield* now}`, { once: "status" }))
      yield* fault
    })
    return { work, check: Effect.map(written(), (all) => expect(all).toEqual([...answers])) }
  },
  "each attempt takes a mutex again": (fault) => {
    let attempts = 0
    const work = Effect.acquireUseRelease(
      Effect.tap(call(Book, "x", "note acquire", eachAttempt), () => Effect.sync(() => attempts++)),
      () => fault,
      () => Effect.ignore(post(Book, "x", "note release", eachAttempt))
    )
    const check = Effect.map(written(), (all) => {
      expect(all.filter((one) => one === "acquire")).toHaveLength(attempts)
      expect(all.slice(-2)).toEqual(["acquire", "release"])
    })
    return { work, check }
  },
  "ten equal sales are credited, although an attempt skips the settled ones": (fault) => {
    const open = new Set(range(10))
    const work = Effect.gen(function*() {
      for (const id of open) {
        yield* post(Book, "x", "note 999", { once: `sale ${id}` })
        if (id === 4) yield* fault
        open.delete(id)
      }
    })
    return { work, check: Effect.map(written(), (all) => expect(all).toHaveLength(10)) }
  },
  "a sweep reads what is left, and marks each row": (fault) => {
    const work = Effect.gen(function*() {
      const done = yield* written()
      for (const row of ["a", "b", "c", "d"].filter((one) => !done.includes(one))) {
        if (row === "c") yield* fault
        yield* post(Book, "x", `note ${row}`, { once: `mark ${row}` })
      }
    })
    return { work, check: Effect.map(written(), (all) => expect(all).toEqual(["a", "b", "c", "d"])) }
  },
  "the loop of an agent keeps the first text of each turn": (fault) => {
    const turn = (number) =>
      Effect.gen(function*() {
        yield* call(Book, "x", `note ${number} ${yield* Random.nextInt}`, { once: `turn ${number}` })
        if (number === 1) yield* fault
      })
    const check = Effect.map(written(), (all) => expect(all.map((one) => one[0])).toEqual(["0", "1", "2"]))
    return { work: Effect.forEach(range(3), turn), check }
  },
  "a retry inside the attempt repeats a name, also from other fibers": (fault) => {
    const note = (id) => Effect.flatMap(now, (time) => post(Book, "x", `note ${time}`, { once: `note ${id}` }))
    const all = Effect.andThen(together(range(3), (id) => Effect.retry(note(id), { times: 2 })), fault)
    const work = Effect.retry(all, Schedule.spaced(10))
    return { work, check: Effect.map(written(), (all) => expect(all).toHaveLength(3)) }
  },
  "a retry that is written by hand takes effect once, although its message has the time": (fault) => {
    const pay = Effect.flatMap(now, (time) => post(Book, "x", `note ${time}`, { once: "pay" }))
    const check = Effect.map(written(), (all) => expect(all).toHaveLength(1))
    return { work: Effect.eventually(Effect.andThen(pay, fault)), check }
  },
  "a call that has changed nothing leaves its name free": (fault) => {
    const work = Effect.gen(function*() {
      yield* call(Book, "x", "pass", { once: "try" })
      yield* call(Book, "x", "note second", { once: "try" }).pipe(Effect.when(Effect.map(written(), (all) => !all[0])))
      yield* fault
    })
    return { work, check: Effect.map(written(), (all) => expect(all).toEqual(["second"])) }
  },
  "a key counts for all callers": (fault) => ({
    work: Effect.andThen(post(Book, "x", "note paid", { key: "payment" }), fault),
    check: Effect.map(
      Effect.andThen(post(Book, "x", "note paid", { key: "payment" }), written()),
      (all) => expect(all).toEqual(["paid"])
    )
  })
}

/** A handler makes no transaction, and its additions need no option. */
const outsideOfHandlers = {
  "a transaction with a random id takes effect once, and one that reads needs no option": (fault) => {
    const work = Effect.gen(function*() {
      const parts = (words, other) => ["x", other].map((id) => DurableActor.part(Book, id, request(words)))
      yield* DurableActor.transaction(parts("pass", "y"))
      yield* DurableActor.transaction(parts(`note ${yield* now}`, String(yield* Random.nextInt)), { once: "order" })
      yield* fault
    })
    return { work, check: Effect.map(written(), (all) => expect(all).toHaveLength(1)) }
  },
  "tasks and items with the time are added once": (fault) => {
    const Mail = Task.make("Mail", { payload: { at: Schema.Number } })
    const sent = []
    const work = Effect.gen(function*() {
      const at = yield* now
      yield* Task.addAll(Mail, range(3).map((i) => ({ payload: { at }, once: `mail ${i}` })))
      yield* ActorQueues.offer(yield* queueOf("other"), `${at}`, { once: "offer" })
      yield* fault
    })
    const check = Effect.gen(function*() {
      const take = outcomeOf(Effect.timeout((yield* queueOf("other")).take(() => Effect.succeed("item")), 1_000))
      expect([sent.length, yield* take, yield* take]).toEqual([3, "item", "TimeoutError"])
    })
    return { work, check, actors: [Mail.on(({ at }) => Effect.sync(() => sent.push(at)))] }
  }
}

for (const [place, make] of Object.entries(places)) {
  for (const kind of ["no fault", "one failure", "a kill"]) {
    describe(`${place} with ${kind}`, () => {
      for (const [name, program] of Object.entries({ ...programs, ...place !== "a handler" && outsideOfHandlers })) {
        story(name, function*({ host }) {
          let [strikes, isDone] = [0, false]
          const strike = kind === "a kill" ? Effect.never : Effect.delay(Effect.fail("down"), 5)
          const fault = Effect.suspend(() => strikes++ === 0 && kind !== "no fault" ? strike : Effect.void)
          const { actors: own = [], check, work } = program(fault)
          const { actors = [], begin, layers = [] } = make(Effect.tap(work, () => Effect.sync(() => isDone = true)))
          const options = { actors: [Book, queues, ...own, ...actors] }

          let a = yield* host("a", layers, options)
          yield* a.run(Effect.andThen(begin, Effect.sleep(1_000)))
          if (kind === "a kill") a = yield* Effect.andThen(a.kill, host(a, layers, options))
          yield* Effect.sleep(kind === "a kill" ? 10_000 : 2_000)
          expect({ isDone, hasStruck: strikes > 0 }).toEqual({ isDone: true, hasStruck: true })
          yield* a.run(check)
          expect(yield* a.run(deadLetters)).toEqual([])
        }, { allowsDefect: (defect) => defect === "down" || /has already used/.test(String(defect)) })
      }
    })
  }
}
