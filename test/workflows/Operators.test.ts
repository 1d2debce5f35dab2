/** Operators see executions, and steer them. */
import { Activity, Workflow } from "@effect/workflow"
import { Effect, Fiber, Schema } from "effect"
import { DurableActors } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { findWorkflows } from "synod/durable/internal/attachments"
import { expect } from "vitest"
import { outcomeOf, range, together } from "../durable-actors/stage.js"
import { operatorAt } from "../operations/operator.js"
import { body, declare, finish, Job, race, signal, sleep, start, story, wait } from "./office.js"

const Child = declare("a/Child")

/** Calls `ActorWorkflows[name]` for the execution with the payload `{ id }`. */
const operate = (name, id = "a", options?, workflow = Job) =>
  Effect.flatMap(workflow.executionId({ id }), (executionId) => ActorWorkflows[name](workflow, executionId, options))

/** The lines of a timeline, with whole seconds since the start. */
const linesOf = ({ startedAt: zero, timeline }) =>
  timeline.items.map(({ endedAt, kind, name, outcome, startedAt }) => {
    const [from, to] = [startedAt, endedAt].map((time) => time === null ? "?" : Math.round((time - zero) / 1_000))
    return [kind, name, outcome, `${from}..${to}`].filter(Boolean).join(" ")
  })

const waiter = (workflow = Job) =>
  body(function*() {
    return yield* wait("go")
  }, workflow)

story("a timeline has each activity and each wait with its times", function*({ host, step }) {
  const a = yield* host("a", [
    body(function*() {
      yield* step("charge", Effect.sleep("3 seconds"))
      yield* Effect.ignore(step("notify", Effect.fail("no address")))
      yield* sleep("short", "2 seconds")
      yield* wait("approval")
      yield* sleep("long", "70 seconds")
      yield* Child.execute({ id: "c" })
      return yield* race("answer", [wait("webhook"), Effect.as(sleep("patience", "3 days"), "late")])
    }),
    waiter(Child)
  ])
  yield* a.run(start())
  yield* Effect.delay(a.run(signal("approval", "yes")), "20 seconds")
  yield* Effect.sleep("75 seconds")
  const [id, childId] = yield* a.run(Effect.all([Job.executionId({ id: "a" }), Child.executionId({ id: "c" })]))
  const child = { workflow: "a/Child", executionId: childId }
  expect((yield* a.run(operate("describe"))).children).toEqual({ items: [child], isComplete: true })
  expect((yield* a.run(operate("describe", "c", {}, Child))).parents.items).toEqual([{
    workflow: "Job",
    executionId: id
  }])
  yield* a.run(signal("go", "done", "c", Child))
  yield* Effect.sleep("5 seconds")
  const open = yield* a.run(operate("describe"))
  expect(open).toMatchObject({ status: "waiting", version: 1, cause: null, endedAt: null })
  expect(open.waitsFor).toEqual([{ kind: "sleep", name: "patience" }, { kind: "signal", name: "webhook" }])
  const past = [
    "start 0..0",
    "activity charge succeeded 0..3",
    "activity notify failed 3..3",
    "sleep short succeeded 3..5",
    "signal approval succeeded 5..20",
    "sleep long succeeded 20..90",
    "child a/Child succeeded 90..95"
  ]
  expect(linesOf(open)).toEqual([...past, "sleep patience open 95..?", "signal webhook open 95..?"])
  const { items } = open.timeline
  expect(items.map(({ json }) => json).slice(0, 2)).toEqual([`{"id":"a"}`, `"charge"`])
  expect([items[2].detail, items[6].child, items[7].dueAt - items[7].startedAt]).toEqual([
    "no address",
    child,
    259_200_000
  ])
  yield* a.run(Effect.zipRight(signal("webhook"), finish()))
  expect(linesOf(yield* a.run(operate("describe")))).toEqual([
    ...past,
    "sleep patience abandoned 95..100",
    "signal webhook succeeded 100..100",
    "race answer succeeded 95..100",
    "end succeeded 100..100"
  ])
})

story("the pages of a timeline lose nothing, and leave out a large value", function*({ host, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      for (const i of range(3)) yield* step(`s${i}`, Effect.sleep("1 second"))
      yield* wait("go")
      yield* sleep("long", "61 seconds")
      return "x".repeat(70_000)
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(Effect.zipRight(signal("go"), finish())), "10 seconds")
  const pages = []
  do pages.push(yield* a.run(operate("describe", "a", { limit: 2, cursor: pages.at(-1)?.timeline.cursor })))
  while (pages.at(-1).timeline.cursor !== null)
  expect(pages.map(linesOf)).toEqual([
    ["start 0..0", "activity s0 succeeded 0..1"],
    ["activity s1 succeeded 1..2", "activity s2 succeeded 2..3"],
    ["signal go succeeded 3..10"],
    ["sleep long succeeded 10..71"],
    ["end succeeded 71..71"]
  ])
  expect(pages[4].timeline.items[0]).toMatchObject({ json: null, detail: expect.stringContaining("70002 characters") })
  const first = yield* a.run(operate("describe", "a", { limit: 7 }))
  const second = linesOf(yield* a.run(operate("describe", "a", { cursor: first.timeline.cursor })))
  expect([linesOf(first).at(-1), second[0]]).toEqual(["sleep long continued 10..?", "sleep long succeeded ?..71"])
  for (const cursor of ["x", "99_0_0"]) {
    expect(yield* a.run(outcomeOf(operate("describe", "a", { cursor })))).toBe("Invalid")
  }
})

story("a list has each execution once, by status, workflow and version", function*({ caller, host }) {
  const Second = Job.annotate(ActorWorkflows.Version, 2)
  const Longer = declare("Jobs")
  const a = yield* host("a", [waiter(), waiter(Second), waiter(Longer)])
  yield* a.run(together(range(5), (i) => start(`${i}`, i < 3 ? Job : Second)))
  yield* a.run(Effect.all([start("0", Longer), signal("go", "go", "0"), finish("0"), signal("go", "go", "unstarted")]))
  yield* Effect.sleep(5_000)
  const c = yield* caller("c")
  function* listed(query) {
    const found = []
    let cursor
    do {
      const page = yield* c.run(ActorWorkflows.list({ ...query, limit: 2, cursor }))
      for (const item of page.items) found.push(item)
      cursor = page.cursor
    } while (cursor !== null)
    expect(new Set(found.map((one) => one.workflow + one.executionId)).size).toBe(found.length)
    return found.map(({ status, version, workflow }) => `${status} ${workflow} ${version}`)
  }
  const [first, second] = [["waiting Job 1", "waiting Job 1"], ["waiting Job 2", "waiting Job 2"]]
  expect(yield* listed({})).toEqual([...first, ...second, "waiting Jobs 1", "early Job null", "succeeded Job 1"])
  expect(yield* listed({ workflow: "Job", status: "waiting" })).toEqual([...first, ...second])
  expect(yield* listed({ workflow: "Job", version: 1 })).toEqual([...first, "succeeded Job 1"])
  const wrong = [{ version: 1 }, { status: "absent" }, { limit: 0 }, { cursor: "x" }, { cursor: "waiting.x" }]
  expect(yield* c.run(Effect.forEach(wrong, (query) => outcomeOf(ActorWorkflows.list(query))))).toEqual(
    ["Invalid", "Invalid", "Invalid", "Invalid", "InvalidCursor"]
  )
})

story("interrupt compensates, terminate does not, and both are logged", function*({ host, log, logged, undoable }) {
  const a = yield* host("a", [
    body(function*(id) {
      yield* undoable(`hold ${id}`)
      return yield* Child.execute({ id })
    }),
    waiter(Child)
  ])
  const results = yield* Effect.fork(a.run(together(["a", "b"], (id) => finish(id))))
  yield* Effect.sleep(5_000)
  for (const isFirst of [true, false]) {
    expect(yield* a.run(Effect.all([operate("interrupt"), operate("terminate", "b")]))).toEqual([isFirst, isFirst])
  }
  expect(yield* Fiber.join(results)).toEqual(["interrupted", "interrupted"])
  yield* Effect.sleep(5_000)
  expect(log.toSorted()).toEqual(["hold a", "hold b", "undo hold a"])
  expect((yield* a.run(ActorWorkflows.list())).items.map(({ status }) => status)).toEqual(
    ["terminated", "terminated", "interrupted", "interrupted"]
  )
  expect(logged(/the execution "\w+" of "Job", by the application/).map((line) => line.replace(/ the .*:/, "")))
    .toEqual(
      ["interrupt done", "terminate done", "interrupt nothing to do", "terminate nothing to do"].map((text) =>
        `durable actors: ${text}`
      )
    )
})

story("resume runs only an execution that is suspended or blocked", function*({ host }) {
  let isBroken = true
  const a = yield* host(
    "a",
    body(function*() {
      const execute = Effect.suspend(() => isBroken ? Effect.fail("the provider is down") : Effect.void)
      yield* Activity.make({ name: "call", error: Schema.String, execute })
      return yield* wait("go")
    }, Job.annotate(Workflow.SuspendOnFailure, true))
  )
  yield* a.run(start())
  yield* Effect.sleep(5_000)
  expect(yield* a.run(operate("describe"))).toMatchObject({
    status: "suspended",
    cause: expect.stringContaining("the provider is down")
  })
  isBroken = false
  expect(yield* a.run(operate("resume"))).toBe(true)
  yield* Effect.sleep(5_000)
  expect(yield* a.run(operate("resume"))).toBe(false)
  expect((yield* a.run(operate("describe"))).status).toBe("waiting")
})

story("a blocked execution is stuck with its cause, and can be terminated without its code", function*({ host }) {
  const a = yield* host("a", [])
  const stuck = Effect.map(operatorAt(a).report(), ({ stuck }) => stuck.map(({ reason }) => reason))
  yield* a.run(start())
  yield* Effect.sleep(20_000)
  expect(yield* stuck).toEqual([
    expect.stringMatching(/is blocked, because this host has no version 1 of the workflow Job/)
  ])
  expect(yield* a.run(operate("resume", "a", { force: true }))).toBe(true)
  yield* Effect.sleep(10_000)
  expect((yield* a.run(operate("describe"))).timeline.items.at(-1)).toMatchObject({
    kind: "resume",
    detail: "with force"
  })
  expect(yield* stuck).toHaveLength(1)
  expect(yield* a.run(operate("terminate"))).toBe(true)
  yield* Effect.sleep(10_000)
  expect(yield* stuck).toEqual([])
})

story("a call for an execution that does not exist says so, and stores nothing", function*({ host, keys, start }) {
  const a = yield* host("a", waiter())
  const calls = ["describe", "interrupt", "terminate", "resume"]
  const outcomes = (node) => node.run(Effect.forEach(calls, (name) => outcomeOf(operate(name))))
  const before = yield* keys("actors")
  expect(yield* outcomes(a)).toEqual(calls.map(() => "NotFound"))
  expect(yield* keys("actors")).toEqual(before)
  yield* a.run(signal("go"))
  expect(yield* outcomes(a)).toMatchObject([{ status: "early", startedAt: null }, "Conflict", "Conflict", "Conflict"])
  const plain = yield* start("plain", DurableActors.layerCaller([]))
  expect((yield* plain.run(Effect.flip(ActorWorkflows.list()))).message).toMatch(/this node runs no workflows/)
})

story(
  "a pause of its actor holds an execution, which still can be seen and loses nothing",
  function*({ host, log, step }) {
    const a = yield* host(
      "a",
      body(function*() {
        yield* step("slow", Effect.sleep("10 seconds"))
        return yield* step("next")
      })
    )
    const actor = { type: "WorkflowExecution", id: `Job/${yield* a.run(start())}` }
    yield* Effect.delay(operatorAt(a).pause(actor), 2_000)
    yield* Effect.sleep("2 minutes")
    expect(yield* a.run(operate("describe"))).toMatchObject({ status: "running", isPaused: true })
    expect([yield* a.run(outcomeOf(operate("terminate"))), log]).toEqual(["Paused", ["slow"]])
    yield* operatorAt(a).resume(actor)
    expect([yield* a.run(finish()), log]).toEqual(["next", ["slow", "next"]])
  }
)

story("the start of a child cannot be discarded while it waits for its receiver", function*({ host }) {
  const a = yield* host("a", [
    body(function*(id) {
      return yield* Child.execute({ id })
    }),
    waiter(Child)
  ])
  const actor = { type: "WorkflowExecution", id: `a/Child/${yield* a.run(Child.executionId({ id: "a" }))}` }
  yield* operatorAt(a).pause(actor)
  yield* a.run(start())
  yield* Effect.sleep(5_000)
  const [{ key }] = (yield* operatorAt(a).describe(actor)).incoming.items
  const operator = findWorkflows(yield* a.run(Effect.map(DurableActors.DurableActors, (node) => node)), "on call")
  expect(yield* a.run(outcomeOf(operator.guard({ action: "discard", key })))).toBe("Conflict")
})
