/** A repair of many tells what it repeats, skips what is in doubt, and lists only what concerns it. */
import { Clock, Effect, Schedule } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { operatorOf } from "synod/durable/workflows/internal/operations/operator"
import { expect } from "vitest"
import { ask } from "../actors/bank.js"
import { range, together } from "../actors/stage.js"
import { Add, Till } from "./histories.js"
import { body, declare, finish, start, story, wait } from "./office.js"

/** Returns the items of all pages of a repair. */
const repair = (node, input) =>
  node.run(Effect.gen(function*() {
    const { repairMany } = operatorOf(yield* DurableActors.DurableActors, "a test")
    const { time } = yield* repairMany({ ...input, preview: true })
    const items = []
    let cursor
    do {
      const page = yield* repairMany({ ...input, previewedAt: time, cursor, limit: 2 })
      for (const item of page.items) items.push(item)
      cursor = page.cursor ?? undefined
      yield* Effect.sleep(1_000)
    } while (cursor !== undefined)
    return items.toSorted((a, b) => a.name.localeCompare(b.name))
  }))

const outcomesOf = (items) => items.map(({ name, outcome }) => `${name} ${outcome}`)

const restart = { action: "restart", workflow: "Job", undone: ["debit"] }

const scheduled = (activity) => Activity.retry(activity, { schedule: Schedule.recurs(1) })

story("a restart skips an execution whose compensation has ignored a failed refund", function*({ host, log, step }) {
  const refund = step("refund", Effect.fail("closed"))
  const compensations = {
    alone: Effect.ignore(refund),
    mailed: Effect.ignore(Effect.andThen(Effect.ignore(refund), step("mail"))),
    scheduled: Effect.ignore(scheduled(refund))
  }
  const layer = body(function*(id) {
    yield* Workflow.withCompensation(step("debit"), () => compensations[id])
    return yield* step("pay", Effect.fail("down"))
  })
  const a = yield* host("a", layer)
  yield* a.run(together(Object.keys(compensations), (id) => finish(id)))
  expect(outcomesOf(yield* repair(a, restart))).toEqual(["alone skipped", "mailed skipped", "scheduled skipped"])
  expect(log.filter((name) => name === "debit")).toHaveLength(3)

  for (const id of ["alone", "scheduled"]) {
    const { timeline } = yield* a.run(ActorWorkflows.describe("Job", id))
    expect(timeline.items.findLast(({ kind }) => kind === "compensate")).toMatchObject({ outcome: "failed" })
  }
})

story("a compensation that has called no actor does not show that a debit was undone", function*({ host, log, step }) {
  const add = (id, amount) => Effect.orDie(ask(Till, id, new Add({ amount }), { once: "add" }))
  const refunds = {
    direct: add("direct", 5),
    forced: Effect.void,
    inner: step("refund", step("inner", add("inner", 5))),
    paid: Effect.void,
    refunded: step("refund", add("refunded", 5))
  }
  const ids = Object.keys(refunds)
  let isBroken = true
  const layer = body(function*(id) {
    const refund = Effect.orDie(Effect.andThen(step("cancel"), refunds[id]))
    yield* Workflow.withCompensation(step("debit", add(id, -5)), () => refund)
    return yield* step("pay", isBroken ? Effect.fail("no answer") : Effect.void)
  })
  const a = yield* host("a", layer, { actors: [Till] })
  yield* a.run(together(ids, (id) => finish(id)))
  isBroken = false

  const named = yield* repair(a, restart)
  expect(outcomesOf(named))
    .toEqual(["direct repaired", "forced skipped", "inner repaired", "paid skipped", "refunded repaired"])
  expect(named[3].detail).toContain(`the history does not show that "debit" was undone`)

  const preview = (force) => ActorWorkflows.previewRestart("Job", "forced", { undone: ["debit"], force })
  expect((yield* a.run(Effect.flip(preview(false)))).message).toMatch(/does not show.*force/)
  const { revision } = yield* a.run(preview(true))
  yield* a.run(ActorWorkflows.restart("Job", "forced", { undone: ["debit"], force: true, revision }))
  yield* a.run(finish("forced"))

  log.length = 0
  expect(yield* repair(a, { ...restart, undone: [] }))
    .toMatchObject([{ name: "paid", outcome: "repaired", detail: expect.stringContaining("does not show") }])
  expect(log).toEqual(["pay"])
  expect(yield* a.run(together(ids, (id) => add(id, 0)))).toEqual([-5, -10, -5, -5, -5])
})

story("the plan of a restart names the successful steps that run again", function*({ host, step, undoable }) {
  const failing = (name, id) => scheduled(step(name, name === id ? Effect.fail("no connection") : Effect.void))
  const layer = body(function*(id) {
    yield* undoable("debit")
    yield* failing("pay", id)
    return yield* failing("notify", id)
  })
  const a = yield* host("a", layer)
  yield* a.run(together(["pay", "notify"], (id) => finish(id)))
  const [late, early] = yield* repair(a, { ...restart, preview: true })
  expect(late.detail).toContain(`"pay" has succeeded, and runs again`)
  expect(early.detail).not.toContain("runs again")
})

story("what has used up its Schedule is restarted or retried", function*({ host, log, step }) {
  let isDown = true
  const call = (name) => scheduled(step(name, Effect.suspend(() => isDown ? Effect.fail("down") : Effect.void)))
  const layer = body(function*(id) {
    if (id === "body") return yield* call("pay")
    yield* Workflow.withCompensation(step("debit"), () => Effect.orDie(call("refund")))
    return yield* Effect.fail("declined")
  })
  const a = yield* host("a", layer)
  yield* a.run(together(["body", "compensation"], (id) => finish(id)))
  const [early] = yield* repair(a, { action: "retry", trouble: "compensation" })
  expect(early.detail).toBe(null)
  yield* Effect.sleep(5_000)
  expect(log.filter((name) => name === "refund")).toHaveLength(4)

  isDown = false
  const again = yield* a.run(Clock.currentTimeMillis)
  const [restarted] = yield* repair(a, { action: "restart", idempotencyKey: "body", undone: [] })
  const [retried] = yield* repair(a, { action: "retry", trouble: "compensation", again })
  expect([restarted.detail, retried.detail]).toEqual([`from "pay"; no compensation has run`, null])
  expect(yield* a.run(finish("body"))).toBe("pay")
  expect(yield* a.run(ActorWorkflows.describe("Job", "compensation")))
    .toMatchObject({ status: "failed", needsAttention: false })
}, { crashes: true })

for (const action of ["interrupt", "terminate", "signal"]) {
  story(`to ${action} all of a workflow leaves out those that have ended`, function*({ host }) {
    const layer = body(function*(id) {
      return id === "ended" ? id : yield* wait("go")
    })
    const a = yield* host("a", layer)
    const ids = range(5).map(String)
    yield* a.run(together([...ids, "ended"], (id) => start(id)))
    yield* Effect.sleep(5_000)
    expect(outcomesOf(yield* repair(a, { action, workflow: "Job", name: "go", json: `"now"` })))
      .toEqual(ids.map((id) => `${id} repaired`))
  })
}

story("to resume all of a workflow leaves out the healthy ones", function*({ host }) {
  let isBroken = true
  const Export = declare("Export").annotate(Workflow.SuspendOnFailure, true)
  const layer = body(function*(id) {
    return yield* isBroken && id !== "healthy" ? Effect.fail("down") : wait("go")
  }, Export)
  const a = yield* host("a", layer)
  const ids = range(5).map(String)
  yield* a.run(together([...ids, "healthy"], (id) => start(id, Export)))
  yield* Effect.sleep(5_000)
  isBroken = false
  expect(outcomesOf(yield* repair(a, { action: "resume", workflow: "Export" })))
    .toEqual(ids.map((id) => `${id} repaired`))
})
