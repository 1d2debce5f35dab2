/** Code that would skip a payment or a refund in silence is refused. */
import { Activity } from "@effect/workflow"
import { Effect, Schedule } from "effect"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { edition } from "synod/edition/Workflows"
import { describe, expect } from "vitest"
import { body, finish, Job, sleep, start, stateOf, story } from "./office.js"

const settled = (node) => node.run(Effect.zipRight(start(), Effect.delay(stateOf(), "3 minutes")))
const force = Effect.flatMap(Job.executionId({ id: "a" }), (id) => ActorWorkflows.resume(Job, id, { force: true }))

/** It outlasts `suspendAfter`, so what follows it happens in a replay. */
const rest = sleep("rest", "2 minutes")

story("a compensation inside an activity blocks the execution, until it is forced", function*(office) {
  const { host, log, step, undoable } = office
  const a = yield* host(
    "a",
    body(function*() {
      yield* step("trip", undoable("hotel"))
      return yield* step("card", Effect.fail("declined"))
    })
  )
  const { detail, status } = yield* settled(a)
  expect([status, log]).toEqual(["blocked", ["trip", "hotel"]])
  expect(detail).toContain("the activity trip has run with Workflow.withCompensation inside it")
  expect(yield* a.run(Effect.zipRight(force, finish()))).toBe("failed: declined")
  expect(log).toEqual(["trip", "hotel", "trip", "card"])
}, { crashes: true })

story("a compensation inside an activity runs if that activity fails", function*({ host, log, step, undoable }) {
  const trip = step("trip", Effect.zipRight(undoable("hotel"), Effect.fail("no flight")))
  const a = yield* host("a", Job.toLayer(() => trip))
  expect([yield* a.run(finish()), log]).toEqual(["failed: no flight", ["trip", "hotel", "undo hotel"]])
})

story("a defect that holds an activity runs no compensation inside it", function*({ host, log, step, undoable }) {
  const flight = Effect.suspend(() => log.length > 2 ? Effect.fail("no flight") : Effect.die("reset"))
  const a = yield* host("a", Job.toLayer(() => step("trip", Effect.zipRight(undoable("hotel"), flight))))
  expect([yield* a.run(finish()), log]).toEqual(["failed: no flight", ["trip", "hotel", "trip", "undo hotel"]])
}, { crashes: true })

// Effect 3 shows an engine neither the argument of a key nor the key
if (edition === 4) {
  describe("an idempotency key", () => {
    const key = Activity.idempotencyKey("pay")
    const payAll = (pay) => Job.toLayer(() => Effect.map(Effect.forEach(["ann", "bob"], pay), String))

    for (const [when, pause] of [["in one run", Effect.void], ["across a replay", rest]]) {
      story(`is refused to a second activity ${when}`, function*({ host, step }) {
        const paid = []
        const pay = (one) => step(`pay ${one}`, Effect.map(key, () => paid.push(one)))
        const a = yield* host("a", payAll((one) => Effect.zipLeft(pay(one), pause)))
        const { detail, status } = yield* settled(a)
        expect([status, paid]).toEqual(["blocked", ["ann"]])
        expect(detail).toContain(`the activities "pay ann" and "pay bob" both derive the idempotency key "pay"`)
        expect(yield* a.run(Effect.zipRight(force, finish()))).toBe("pay ann,pay bob")
      }, { crashes: true })
    }

    story("is refused to a second round of the body", function*({ host, log, step }) {
      const a = yield* host("a", payAll((one) => Effect.zipRight(key, step(`pay ${one}`))))
      const { detail, status } = yield* settled(a)
      expect([status, log]).toEqual(["blocked", ["pay ann"]])
      expect(detail).toContain("the body derives the idempotency key")
    }, { crashes: true })

    story("is shared with a retry, a fallback and a compensation", function*({ host, step }) {
      const keys = []
      const use = (name, result) => step(name, Effect.flatMap(key, (one) => (keys.push(one), result)))
      const first = Effect.retry(Effect.zipRight(key, use("first", Effect.fail("down"))), Schedule.recurs(1))
      const charge = Effect.orElse(first, () => use("second", Effect.void))
      const undoable = Job.withCompensation(charge, () => Effect.ignore(use("refund", Effect.void)))
      const a = yield* host("a", Job.toLayer(() => Effect.zipRight(undoable, Effect.fail("no"))))
      expect([yield* a.run(finish()), keys.length, new Set(keys).size]).toEqual(["failed: no", 4, 1])
    })
  })
}
