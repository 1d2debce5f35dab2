/** What the options `once`, `eachAttempt` and `idempotencyKey` do, and what a handler adds. `Once.slow.test.ts` has the faults. */
import { Clock, Effect, Schedule, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { DurableActor, DurableActors, Task } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { probe } from "../tasks/world.js"
import { body, finish, Job, signal, start, story, wait } from "../workflows/office.js"
import { queueOf, queues } from "./places.js"
import { call, notes, outcomeOf, post, puppet, range, request } from "./stage.js"

const Book = puppet("Book")

story("a retried task repeats the calls with eachAttempt, and not those with once", function*({ host }) {
  const { add, types } = probe({}, (_, attempt) =>
    Effect.gen(function*() {
      yield* post(Book, "x", `note debit at ${yield* Clock.currentTimeMillis}`, { once: "debit" })
      yield* post(Book, "x", `note attempt ${attempt}`, { eachAttempt: true })
      if (attempt < 3) yield* Effect.fail("down")
    }))
  const a = yield* host("a", [], { actors: [Book, ...types] })
  yield* a.run(Effect.andThen(add("it"), Effect.sleep(5_000)))
  const attempts = ["attempt 1", "attempt 2", "attempt 3"]
  expect(yield* a.run(notes(Book, "x"))).toEqual([expect.stringContaining("debit"), ...attempts])
})

story("outside of such work a name changes nothing, and a call takes only one of the options", function*({ host }) {
  const a = yield* host("a", [], { actors: [Book] })
  yield* a.run(Effect.forEach(range(2), () => post(Book, "x", "note a", { once: "a" })))
  expect(yield* a.run(notes(Book, "x"))).toEqual(["a", "a"])
  const both = Effect.catchDefect(post(Book, "x", "pass", { once: "a", key: "a" }), Effect.succeed)
  expect(String(yield* a.run(both))).toContain("give only one of key, once and eachAttempt")
})

story("an async function of a task may only read, unless it has the context of the task", function*({ host }) {
  const calls = {
    read: call(Book, "read", "pass"),
    unmarked: call(Book, "unmarked", "note a"),
    transaction: DurableActor.transaction([DurableActor.part(Book, "transaction", request("note a"))]),
    once: post(Book, "once", "note a", { once: "a" }),
    eachAttempt: post(Book, "eachAttempt", "note a", { eachAttempt: true }),
    context: post(Book, "context", "note a", { once: "a" })
  }
  const { add, begun, ended, types } = probe({}, (id) =>
    Effect.flatMap(
      Effect.context(),
      (own) =>
        Effect.callback((resume) =>
          void Effect.runForkWith(id === "context" ? own : ofNode)(calls[id]).addObserver(resume)
        )
    ))
  const a = yield* host("a", [], { actors: [Book, ...types] })
  const ofNode = yield* a.run(Effect.context())
  yield* a.run(Effect.andThen(Effect.forEach(Object.keys(calls), (id) => add(id)), Effect.sleep(60_000)))
  const changed = yield* a.run(
    Effect.filter(Object.keys(calls), (id) => Effect.map(notes(Book, id), (all) => all.length > 0))
  )
  expect(ended.toSorted()).toEqual(["context", "eachAttempt", "read"])
  expect([changed, begun.length]).toEqual([["eachAttempt", "context"], 6])
}, { crashes: true })

story("a loop under one name never ends well, also if it repeats one message", function*({ host }) {
  const credit = (id) => Effect.exit(post(Book, id, "note credit", { once: "credit" }))
  const loops = {
    plain: Effect.repeat(credit("plain"), { times: 4 }),
    failing: Effect.repeat(Effect.andThen(credit("failing"), Effect.ignore(Effect.fail("declined"))), { times: 4 })
  }
  const { add, begun, task, types } = probe({}, (id) => loops[id])
  const a = yield* host("a", [], { actors: [Book, ...types] })
  yield* a.run(Effect.andThen(add("plain"), Effect.sleep(60_000)))
  expect(begun).toHaveLength(1)
  yield* a.run(Effect.andThen(add("failing", { key: "failing" }), Effect.sleep(60_000)))
  expect(yield* a.run(Task.describe(task, { key: "failing" }))).toMatchObject({ _tag: "Retrying" })
}, { crashes: true })

story("a transaction whose parts differ in number from those under its name is held", function*({ host }) {
  const { add, begun, ended, types } = probe({}, (_, attempt) => {
    const parts = range(attempt).map((id) => DurableActor.part(Book, `${id}`, request("note billed")))
    return Effect.andThen(DurableActor.transaction(parts, { once: "bill" }), Effect.fail("down"))
  })
  const a = yield* host("a", [], { actors: [Book, ...types] })
  yield* a.run(Effect.andThen(add("it"), Effect.sleep(60_000)))
  expect([begun.length, ended]).toEqual([2, []])
}, { crashes: true })

story("each compensation has names of its own", function*({ host, step }) {
  const refund = () => Effect.orDie(post(Book, "x", "note refund", { once: "refund" }))
  const layer = body(function*() {
    for (const _ of range(3)) yield* Workflow.withCompensation(step("pay"), refund)
    return yield* Effect.fail("declined")
  })
  const a = yield* host("a", layer, { actors: [Book] })
  expect(yield* a.run(finish())).toBe("failed: declined")
  expect(yield* a.run(notes(Book, "x"))).toHaveLength(3)
})

story("a compensation that retries its call forever ends with its run", function*({ host, step }) {
  let tries = 0
  const refund = Effect.suspend(() => (tries++, post(Book, "x", "note refund", { once: "refund" })))
  const layer = body(function*() {
    yield* Workflow.withCompensation(step("pay"), () => Effect.orDie(Effect.retry(refund, Schedule.spaced(200))))
    return yield* Effect.fail("declined")
  })
  const a = yield* host("a", layer, { actors: [Book] })
  yield* a.run(Effect.flatMap(DurableActor.ref(Book, "x"), DurableActors.pause))
  yield* a.run(Effect.andThen(start(), Effect.sleep(1_000)))
  yield* a.run(Effect.andThen(ActorWorkflows.terminate(Job, "a"), Effect.sleep(10_000)))
  expect(tries).toBe(2)
})

story("a webhook that is delivered twice ships once, also after its task has ended", function*({ host }) {
  const { add, begun, types } = probe()
  const a = yield* host("a", [], { actors: types })
  const deliver = Effect.flatMap(
    Clock.currentTimeMillis,
    (now) => Effect.andThen(add("ship", { idempotencyKey: "event 1", at: new Date(now + 100) }), Effect.sleep(1_000))
  )
  yield* a.run(Effect.all([deliver, deliver]))
  expect(yield* a.run(outcomeOf(add("other", { idempotencyKey: "event 1" })))).toBe("KeyReused")
  expect(begun).toEqual(["ship"])
})

story("what a handler adds, starts, signals and offers commits with its step", function*({ host, log, step }) {
  const Ship = Task.make("Ship", { payload: { id: Schema.String } })
  const Order = puppet("Order", {
    checkout: (_, id) =>
      Effect.gen(function*() {
        yield* Effect.all([Task.add(Ship, { id }), start(id), signal("paid", id, id)])
        yield* (yield* queueOf("labels")).offer(id)
        if (id === "expired") return yield* Effect.fail(id)
      })
  })
  const layer = body(function*() {
    return yield* step(`pay ${yield* wait("paid")}`)
  })
  const ship = Ship.on(({ id }) => Effect.sync(() => log.push(`ship ${id}`)))
  const a = yield* host("a", layer, { actors: [Order, ship, queues] })
  yield* a.run(Effect.forEach(["expired", "valid"], (id) => outcomeOf(call(Order, id, `checkout ${id}`))))
  yield* a.run(
    Effect.flatMap(queueOf("labels"), (queue) => queue.take((id) => Effect.sync(() => log.push(`label ${id}`))))
  )
  yield* Effect.sleep(1_000)
  expect(log.toSorted()).toEqual(["label valid", "pay valid", "ship valid"])
})
