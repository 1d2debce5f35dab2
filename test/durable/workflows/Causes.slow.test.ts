/** An operator sees all failures by their causes, with true counts that cost no further reads. */
import { Clock, Effect, Schedule } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import { causesOf, filterOf } from "synod/cluster/contract/actors/troubles"
import { makeScrape } from "synod/durable/actors/internal/admin/scrape"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { operatorAt } from "../actors/operations/operator.js"
import { post, puppet, range } from "../actors/stage.js"
import { body, capturing, declare, finish, Job, start, story } from "./office.js"

/** The first request begins the count. */
const counted = (node) =>
  Effect.map(Effect.andThen(operatorAt(node).overview(), Effect.delay(operatorAt(node).overview(), 3_000)), causesOf)

const countsOf = ({ groups }) => groups.map(({ cause, count, trouble }) => `${count} ${trouble}: ${cause}`)

const all = (read) =>
  Effect.gen(function*() {
    const items = []
    let cursor
    do {
      const page = yield* read(cursor)
      for (const item of page.items) items.push(item)
      cursor = page.cursor ?? undefined
    } while (cursor !== undefined)
    return items
  })

const listed = (node, query) => all((cursor) => node.run(ActorWorkflows.list({ limit: 16, ...query, cursor })))

const scraped = (node) =>
  node.run(Effect.scoped(Effect.flatten(Effect.flatMap(DurableActors.DurableActors, makeScrape))))

const failing = (step, bug = { isFixed: false }) =>
  body(function*(id) {
    if (bug.isFixed || id.startsWith("good")) return id
    if (id.startsWith("declined")) return yield* Effect.fail("declined")
    const error = id.startsWith("iban") ? new TypeError(`no IBAN for "${id}"`) : new Error(`HTTP 502 for ${id}`)
    return yield* step("pay", Effect.die(error))
  }, capturing(Job))

const run = (node, prefix, count, from = 0) =>
  node.run(Effect.forEach(range(count), (i) => finish(`${prefix}-${from + i}`), { concurrency: 20 }))

story("the counts are true beyond a page, and follow failures, repairs and moves", function*({ host, step }) {
  const bug = { isFixed: false }
  const a = yield* host("a", failing(step, bug), { release: "bad" })
  const b = yield* host("b", failing(step, bug), { release: "bad" })
  yield* run(a, "iban", 110)
  yield* run(a, "declined", 21)
  yield* run(a, "good", 5)
  // these fail while the hosts scan
  yield* Effect.all([run(a, "bank", 15), counted(b)], { concurrency: 2 })
  const since = yield* a.run(Clock.currentTimeMillis)
  yield* run(a, "bank", 5, 15)
  const before = yield* counted(a)
  expect(before.gap).toBe(null)
  expect((yield* operatorAt(a).overview()).hosts.map(({ report }) => report.label)).toEqual(["bad", "bad"])
  expect(countsOf(before)).toEqual([
    `110 defect: no IBAN for "#"`,
    "20 defect: HTTP 502 for bank-#",
    "21 failed: declined"
  ])
  for (const group of before.groups) {
    const items = yield* listed(b, filterOf(group))
    expect(new Set(items.map((one) => one.executionId)).size).toBe(group.count)
    expect(items).toHaveLength(group.count)
    const times = items.map((one) => one.failedAt)
    expect(group).toMatchObject({ first: Math.min(...times), last: Math.max(...times), releases: ["bad"] })
    expect(items.map((one) => one.idempotencyKey)).toContain(group.example)
  }
  expect(yield* listed(a, { since })).toHaveLength(5)
  expect(yield* listed(a, { cause: "http 502", until: since })).toHaveLength(15)
  expect((yield* a.run(Effect.flip(ActorWorkflows.list({ cause: "" })))).message).toMatch(/must not be empty/)

  bug.isFixed = true
  const { revision } = yield* a.run(ActorWorkflows.previewRestart("Job", "bank-0", { undone: [] }))
  yield* a.run(ActorWorkflows.restart("Job", "bank-0", { undone: [], revision }))
  const { executionId } = yield* a.run(ActorWorkflows.describe("Job", "bank-1"))
  yield* operatorAt(a).purge({ type: "WorkflowExecution", id: `Job/${executionId}` })
  expect((yield* counted(b)).groups.map(({ count }) => count)).toEqual([110, 18, 21])

  yield* Effect.andThen(a.stop, Effect.sleep(5_000))
  expect(causesOf(yield* operatorAt(b).overview()).gap).toMatch(/b is still counting/)
  expect((yield* counted(b)).groups.map(({ count }) => count)).toEqual([110, 18, 21])
}, { crashes: true })

let rowsRead = 0
const counting = (store) => ({
  ...store,
  // a scrape would otherwise read rows to measure the tables
  sizes: Effect.succeed({}),
  get: (keys) =>
    Effect.tap(
      store.get(keys),
      () => Effect.sync(() => rowsRead += keys.filter(({ table }) => table === "actors").length)
    ),
  scan: (ranges) =>
    Effect.tap(store.scan(ranges), (pages) => Effect.sync(() => {
      for (const [i, { rows }] of pages.entries()) if (ranges[i].table === "actors") rowsRead += rows.length
    }))
})

story("one scan reads only the failures, and later counts read nothing", function*({ host, step }) {
  const a = yield* host("a", failing(step))
  yield* run(a, "iban", 30)
  yield* run(a, "good", 40)
  rowsRead = 0
  yield* counted(a)
  expect(rowsRead).toBeGreaterThanOrEqual(30)
  expect(rowsRead).toBeLessThan(100)
  yield* run(a, "iban", 3, 30)
  rowsRead = 0
  expect((yield* counted(a)).groups[0].count).toBe(33)
  expect((yield* scraped(a)).find(({ name }) => name === "synod_durable_failures").samples[0].value).toBe(33)
  expect(rowsRead).toBe(0)
}, { crashes: true, wrap: counting })

story("dead letters are counted and filtered, and rare causes share a group", function*({ host }) {
  const Notes = puppet("Notes", { crash: (_, text) => Effect.die(new Error(text)) })
  const a = yield* host("a", [], { actors: [Notes] })
  for (const i of range(12)) yield* a.run(post(Notes, `n${i}`, `crash no row ${i}`))
  expect(countsOf(yield* counted(a))).toEqual([expect.stringMatching(/^12 dead letter: .*no row #$/)])
  const since = yield* a.run(Clock.currentTimeMillis)
  for (const i of range(60)) yield* a.run(post(Notes, `m${i}`, `crash rare ${"x".repeat(i + 1)}`))
  const { groups } = yield* counted(a)
  expect(groups.map(({ count, id }) => [count, id !== null]).slice(0, 2)).toEqual([[12, true], [11, false]])
  expect(groups.reduce((sum, { count }) => sum + count, 0)).toBe(72)

  const letters = (query) => all((cursor) => operatorAt(a).deadLetters({ ...query, limit: 5, cursor }))
  const found = yield* letters(filterOf(groups[0]))
  expect(found).toHaveLength(12)
  expect(yield* letters({ since })).toHaveLength(60)
  expect(yield* letters({ until: since - 1 })).toEqual(found)
  yield* operatorAt(a).discard(found[0])
  expect((yield* counted(a)).groups.find(({ id }) => id === groups[0].id).count).toBe(11)
}, { crashes: true })

const linesOf = (node, id, workflow = "Job") =>
  Effect.map(
    node.run(ActorWorkflows.describe(workflow, id)),
    ({ timeline }) => timeline.items.map(({ kind, name, outcome }) => [kind, name, outcome].filter(Boolean).join(" "))
  )

story("the filters and the alert find each trouble of a payout in the style of the guide", function*({ host, step }) {
  const Payout = declare("Payout")
  const bug = Effect.die(new TypeError("no IBAN"))
  const unanswered = Effect.orDie(Effect.retry(Effect.fail(new Error("HTTP 503")), Schedule.spaced("5 minutes")))
  const layer = body(function*(id) {
    yield* Workflow.withCompensation(step("debit"), () => Effect.orDie(step("refund", bug)))
    yield* step("transfer", id === "bug" ? bug : id === "down" ? unanswered : Effect.void)
    return yield* id === "refund" ? Effect.fail("not paid") : step("slow", Effect.never)
  }, Payout)
  const a = yield* host("a", layer, { lostAfter: 600_000 })
  yield* counted(a)
  for (const id of ["bug", "down", "refund", "healthy"]) yield* a.run(start(id, Payout))
  yield* Effect.sleep("16 minutes")
  for (const [trouble, key] of [["defect", "bug"], ["retries", "down"], ["compensation", "refund"]]) {
    expect((yield* listed(a, { trouble })).map((one) => one.idempotencyKey)).toEqual([key])
  }
  const { samples } = (yield* scraped(a)).find(({ name }) => name === "synod_durable_failures")
  expect(samples.map(({ labels, value }) => `${labels.status} ${labels.trouble} ${value}`).sort())
    .toEqual(["running compensation 1", "running defect 1", "running retries 1"])
  expect((yield* linesOf(a, "bug", "Payout")).at(-1)).toBe("activity transfer failed")
  expect((yield* linesOf(a, "down", "Payout")).at(-1)).toBe("activity transfer open")
  expect((yield* linesOf(a, "refund", "Payout")).at(-1)).toBe("activity refund failed")
}, { crashes: true })

story("a timeline has each attempt once, and the outcome of each compensation", function*({ host, step, undoable }) {
  const Held = declare("Held").annotate(Workflow.SuspendOnFailure, true)
  const refunding = body(function*() {
    yield* undoable("debit")
    yield* Workflow.withCompensation(step("reserve"), () => Effect.orDie(step("release", Effect.fail("down"))))
    return yield* Activity.retry(step("pay", Effect.fail("declined")), { times: 1 })
  })
  const held = body(function*() {
    return yield* step("pay", Effect.fail("declined"))
  }, Held)
  const a = yield* host("a", [refunding, held])
  yield* a.run(Effect.all([start("a", Held), finish(), Effect.sleep(1_000)]))
  expect((yield* linesOf(a, "a")).slice(3)).toEqual([
    "activity pay failed",
    "activity pay failed",
    "compensate",
    "activity release failed",
    "activity undo debit succeeded",
    "compensate reserve failed",
    "compensate debit succeeded",
    "end failed"
  ])
  expect(yield* linesOf(a, "a", "Held")).toEqual(["start", "activity pay failed"])
})
