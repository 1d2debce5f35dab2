/** An open execution says why it gets no further, and its queue items follow its fate. */
import { Effect, Metric, Schedule, Schema } from "effect"
import { DurableQueue, Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import { reasonOf } from "synod/cluster/contract/actors/executionTexts"
import * as ActorQueues from "synod/durable/ActorQueues"
import { makeScrape } from "synod/durable/actors/internal/admin/scrape"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { operatorAt } from "../actors/operations/operator.js"
import { body, capturing, declare, finish, interrupt, Job, signal, start, story, timed, wait } from "./office.js"

const Held = declare()
const Pay = DurableQueue.make({
  name: "Pay",
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id,
  success: Schema.String
})
const pay = (id) => DurableQueue.process(Pay, { id })
function* paying(id) {
  return yield* pay(id)
}
const worker = (work) => DurableQueue.worker(Pay, ({ id }) => Effect.suspend(() => work(id)))
const queues = { actors: [ActorQueues.store()], lostAfter: 60_000 }
const begin = (node, id, millis) => node.run(Effect.andThen(start(id), Effect.sleep(millis)))
const reason = (node, id = "a") =>
  Effect.map(node.run(ActorWorkflows.describe("Job", id)), (one) => reasonOf(one, String))
function readCoupon() {
  throw new TypeError("no coupon")
}

story("a held defect of a worker is shown, and is tried beyond ten attempts", function*({ host }) {
  let attempts = 0
  const a = yield* host(
    "a",
    [body(paying, Held), worker((id) => ++attempts < 12 ? readCoupon() : Effect.succeed(id))],
    queues
  )
  yield* begin(a, "a", 5_000)
  expect(yield* reason(a)).toMatch(/queue "Pay" has failed.*no coupon/)
  expect(yield* a.run(finish())).toBe("a")
  expect(yield* reason(a)).toBe(null)
}, { crashes: true })

story("a captured defect of a worker keeps its stack", function*({ host, logged }) {
  const a = yield* host("a", [body(paying, capturing(Job)), worker(readCoupon)], queues)
  expect(yield* a.run(finish())).toBe("died: no coupon")
  expect(logged(/at \S*readCoupon/)).toHaveLength(1)
  expect(JSON.stringify(yield* a.run(ActorWorkflows.describe("Job", "a")))).toMatch(/at \S*readCoupon/)
})

for (const suspendAfter of [100, 60_000]) {
  story(`no order is both refunded and paid (suspendAfter ${suspendAfter})`, function*({ host, log, undoable }) {
    const layer = body(function*(id) {
      yield* undoable(id)
      return yield* id === "late" ? timed(pay(id), 500, Effect.fail(id)) : pay(id)
    })
    const slow = worker((id) => Effect.delay(Effect.sync(() => (log.push(`pay ${id}`), id)), 15_000))
    const a = yield* host("a", [layer, slow], { ...queues, engine: { suspendAfter } })
    for (const id of ["taken", "queued", "late"]) yield* begin(a, id, 2_000)
    expect(yield* reason(a, "queued")).toBe("waits for a worker of the queue Pay")
    yield* a.run(Effect.all([interrupt("taken"), interrupt("queued"), Effect.sleep(45_000)]))
    expect(log.slice(3)).toEqual(["undo late", "undo queued", "pay taken"])
    expect(yield* a.run(Effect.all([finish("taken"), finish("queued")]))).toEqual(["taken", "interrupted"])
  })
}

story("a worker that hangs is reported, and its withdrawn item goes to no other", function*({ host, logged }) {
  const a = yield* host("a", [body(paying), worker(() => Effect.never)], { ...queues, warnAfter: 8_000 })
  yield* begin(a, "a", 13_000)
  expect(logged(/the item .* has not ended/)).toHaveLength(1)
  expect(yield* reason(a)).toMatch(/with its worker/)
  expect((yield* a.run(ActorWorkflows.list({ trouble: "retries" }))).items).toEqual([])
  expect((yield* a.run(ActorWorkflows.list({ status: "waiting" }))).items).toHaveLength(1)
  yield* Effect.andThen(a.run(interrupt()), Effect.delay(a.stop, 1_000))
  const b = yield* host("b", [body(paying), worker(Effect.succeed)], queues)
  expect(yield* b.run(finish())).toBe("interrupted")
  expect(logged(/has withdrawn the item/)).toHaveLength(1)
})

story("a running execution gives its error, and a held refund is not dismissed", function*({ host, step }) {
  let isDown = true
  const call = Effect.suspend(() => isDown ? Effect.fail("503") : Effect.void)
  const layer = body(function*(id) {
    if (id === "bug") yield* Effect.orDie(call)
    if (id === "retry") yield* step("charge", Effect.retry(call, Schedule.spaced(500)))
    yield* Workflow.withCompensation(step("debit"), () => Effect.orDie(step("refund", Effect.orDie(call))))
    return yield* id === "refund" ? Effect.fail("lost") : step("ship", Effect.sleep(40_000))
  }, Held)
  const a = yield* host("a", layer)
  for (const id of ["bug", "retry", "refund"]) {
    yield* begin(a, id, 3_000)
    expect(yield* reason(a, id)).toMatch(/503/)
    expect((yield* operatorAt(a).report()).stuck.map((one) => one.reason).join()).toContain(`key "${id}"`)
  }
  for (const repair of [ActorWorkflows.dismiss, ActorWorkflows.retry]) {
    expect((yield* a.run(Effect.flip(repair("Job", "refund")))).message).toMatch(/by itself.*503/)
  }
  isDown = false
  yield* Effect.sleep(20_000)
  expect([yield* reason(a, "bug"), yield* reason(a, "retry")]).toEqual([null, null])
}, { crashes: true })

story("a gauge has the age of the oldest wait for a signal", function*({ host }) {
  const layer = body(function*(id) {
    return (yield* wait("first")) + (yield* wait("second")) + (yield* pay(id))
  })
  const a = yield* host("a", layer, queues)
  const tens = Effect.flatten(Effect.flatMap(DurableActors.DurableActors, makeScrape)).pipe(
    Effect.scoped,
    Effect.map((all) =>
      all.find(({ name }) => name.includes("signal_wait"))?.samples.map(({ value }) => Math.round(value / 10))
    )
  )
  for (const id of ["a", "b"]) yield* begin(a, id, 10_000)
  expect(yield* a.run(tens)).toEqual([2])
  yield* a.run(signal("first"))
  expect(yield* a.run(Effect.delay(tens, 500))).toEqual([1])
  yield* a.run(Effect.all([signal("second"), interrupt("b")]))
  expect(yield* a.run(Effect.delay(tens, 500))).toBeUndefined()
})

story("a workflow has its counters before its first execution", function*({ host }) {
  yield* host("a", body(paying, declare("Unused")), queues)
  expect((yield* Metric.snapshot).map(({ attributes }) => attributes?.workflow)).toContain("Unused")
})

story("the log names the key of an execution that a defect holds", function*({ host, logged, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* step("charge", readCoupon())
    }, Held)
  )
  yield* begin(a, "order 17", 100)
  expect(logged(/key "order 17": its run has crashed/)).toHaveLength(1)
}, { crashes: true })
