/** Operators see executions, and steer them. */
import { Effect, Fiber, Layer, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { DurableActor, DurableActors } from "synod"
import { findWorkflows } from "synod/durable/actors/internal/attachments"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { operatorAt } from "../actors/operations/operator.js"
import { call, outcomeOf, puppet, range, together } from "../actors/stage.js"
import { body, declare, finish, Job, race, signal, sleep, start, story, wait } from "./office.js"

const Child = declare("a/Child")

/** Calls `ActorWorkflows[name]` for the execution with the payload `{ id }`. */
const operate = (name, id = "a", options?, workflow = Job) =>
  Effect.flatMap(
    workflow.executionId({ id }),
    (executionId) => Reflect.get(ActorWorkflows, name)(workflow, executionId, options)
  )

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
  yield* a.run(Effect.andThen(signal("webhook"), finish()))
  expect(linesOf(yield* a.run(operate("describe")))).toEqual([
    ...past,
    "sleep patience abandoned 95..100",
    "signal webhook succeeded 95..100",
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
  yield* Effect.delay(a.run(Effect.andThen(signal("go"), finish())), "10 seconds")
  const pages = []
  do pages.push(yield* a.run(operate("describe", "a", { limit: 3, cursor: pages.at(-1)?.timeline.cursor })))
  while (pages.at(-1).timeline.cursor !== null)
  expect(pages.map(linesOf)).toEqual([
    ["start 0..0", "activity s0 succeeded 0..1"],
    ["activity s1 succeeded 1..2", "activity s2 continued 2..?"],
    ["activity s2 succeeded 2..3", "signal go succeeded 3..10"],
    ["sleep long succeeded 10..71"],
    ["end succeeded 71..71"]
  ])
  expect(pages[4].timeline.items[0]).toMatchObject({ json: null, detail: expect.stringContaining("70002 characters") })
  const first = yield* a.run(operate("describe", "a", { limit: 10 }))
  const second = linesOf(yield* a.run(operate("describe", "a", { cursor: first.timeline.cursor })))
  expect([linesOf(first).at(-1), second[0]]).toEqual(["sleep long continued 10..?", "sleep long succeeded ?..71"])
  for (const cursor of ["x", "99_0_0"]) {
    expect(yield* a.run(outcomeOf(operate("describe", "a", { cursor })))).toBe("Invalid")
  }
})

story("a timeline shows the activity that is running", function*({ host, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* Effect.andThen(step("quick"), step("slow", Effect.never))
    })
  )
  yield* a.run(start())
  expect(linesOf(yield* Effect.delay(a.run(operate("describe", "a")), "2 seconds")))
    .toEqual(["start 0..0", "activity quick succeeded 0..0", "activity slow open 0..?"])
  yield* a.kill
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
  const results = yield* Effect.forkChild(a.run(together(["a", "b"], (id) => finish(id))))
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
  expect(
    logged(/the execution "\w+" of "Job", by the application/).map((line) => line.replace(/ the .*:/, "")).toSorted()
  )
    .toEqual(
      ["interrupt done", "interrupt nothing to do", "terminate done", "terminate nothing to do"].map((text) =>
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

story("code cannot discard the timer of an execution, or purge an open one", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* Effect.as(sleep("rest", "2 minutes"), "rested")
    })
  )
  const id = `Job/${yield* a.run(start())}`
  yield* Effect.sleep(5_000)
  const [{ key }] = (yield* operatorAt(a).describe({ type: "WorkflowExecution", id })).reminders.items
  const purge = Effect.flatMap(DurableActor.ref(ActorWorkflows.engine(), id), DurableActors.purge)
  expect(yield* a.run(Effect.all([DurableActors.discard(key), purge].map(Effect.flip)))).toMatchObject([
    { _tag: "Refused", reason: "Unsupported", detail: expect.stringMatching(/would wait for it forever/) },
    { _tag: "OperationRefused", reason: "Conflict", detail: expect.stringMatching(/Interrupt it first/) }
  ])
  expect(yield* a.run(finish())).toBe("rested")
  yield* a.run(purge)
  expect(yield* a.run(outcomeOf(operate("describe")))).toBe("NotFound")
})

story("a timeline shows an activity that has called actors and has no result", function*({ host, step }) {
  const [Notes, Books] = [puppet("Notes"), puppet("Books")]
  const note = (type) => Effect.orDie(call(type, "n", "note x", { once: "note" }))
  const layer = body(function*() {
    yield* Workflow.withCompensation(step("first", note(Notes)), () => note(Books))
    return yield* step("debit", Effect.as(Effect.all([note(Notes), note(Books), Effect.sleep("1 minute")]), "done"))
      .pipe(Effect.andThen(Effect.fail("no")))
  })
  const a = yield* host("a", layer, { actors: [Notes, Books] })
  yield* a.run(together(["a", "b"], (id) => start(id)))
  yield* Effect.sleep(5_000)
  const lines = (id) =>
    Effect.map(a.run(operate("describe", id)), (one) => linesOf(one).map((line) => line.replace(/ \S+$/, "")))
  expect(yield* lines("a")).toEqual(["start", "activity first succeeded", "activity debit open"])
  yield* a.run(operate("terminate"))
  expect((yield* a.run(operate("describe"))).timeline.items.slice(2)).toMatchObject([
    {
      name: "debit",
      outcome: "abandoned",
      detail: expect.stringMatching(/calls of Notes, Books may have taken effect/)
    },
    { kind: "end" }
  ])
  yield* a.run(finish("b"))
  expect((yield* lines("b")).slice(2)).toEqual([
    "activity debit succeeded",
    "compensate",
    "compensate first succeeded",
    "end failed"
  ])
})

/** The execution "poison" ends its host, and "slow" has an activity that never ends. */
const poisoned = ({ host, step }, { before = Layer.empty } = {}) => {
  const lab = { node: undefined, hosts: 0, deaths: 0, isDead: false }
  const layer = body(function*(id) {
    const kill = Effect.sync(() => {
      lab.deaths++
      lab.isDead = true
      Effect.runFork(lab.node.kill)
    })
    return yield* step("work", Effect.andThen(id === "poison" ? Effect.delay(kill, 50) : Effect.void, Effect.never))
  })
  const next = Effect.gen(function*() {
    lab.isDead = false
    lab.node = yield* host(`${lab.hosts++}`, Layer.provide(layer, before), { handoverTimeout: 30_000 })
  })
  /** Waits for some time, and replaces each host that is lost meanwhile. */
  const watch = (seconds, isOver = () => false) =>
    Effect.gen(function*() {
      for (let i = 0; i < 10 * seconds && !isOver(); i++) yield* lab.isDead ? next : Effect.sleep(100)
    })
  return { lab, next, watch }
}

story("the quarantine finds an activity although each host registers its workflow late", function*(office) {
  const { lab, next, watch } = poisoned(office, { before: Layer.effectDiscard(Effect.sleep(6_000)) })
  yield* next
  yield* lab.node.run(start("poison"))
  yield* watch(20, () => lab.deaths > 6)
  expect(lab.deaths).toBe(5)
  expect((yield* lab.node.run(operate("describe", "poison"))).cause).toMatch(/quarantined.*the activity "work"/)
})

story("a suspect that waits for its turn is stuck, and a clean stop does not acquit it", function*(office) {
  const { lab, next, watch } = poisoned(office)
  yield* next
  yield* lab.node.run(together(range(4), (i) => start(`slow ${i}`)))
  yield* Effect.sleep(1_000)
  const id = `Job/${yield* lab.node.run(start("poison"))}`
  yield* watch(60, () => lab.deaths === 5)
  yield* next
  const stuck = Effect.map(operatorAt(lab.node).report(), ({ stuck }) => stuck)
  for (let i = 0; i < 50 && (yield* stuck).length === 0 && !lab.isDead; i++) yield* Effect.sleep(100)
  expect(yield* stuck).toMatchObject([{ id, reason: expect.stringMatching(/lost 2 times while it ran alone/) }])
  // its turn comes while the layer of the workflow waits for the slow activities
  yield* lab.node.stop
  yield* next
  yield* watch(120, () => lab.deaths > 6)
  expect(lab.deaths).toBe(6)
  expect((yield* lab.node.run(operate("describe", "poison"))).status).toBe("blocked")
}, { partitions: 1 })

story("starts leave room in the outbox for the executions that are open", function*({ host, step }) {
  const layer = body(function*(id) {
    if (id.startsWith("busy")) return yield* step("hangs", Effect.never)
    yield* id === "timer" ? sleep("rest", "70 seconds") : wait("go")
    return yield* id === "interrupted" ? Effect.succeed(id) : step("last", id === "timer" ? Effect.void : Effect.never)
  })
  const a = yield* host("a", layer, { maxOutboxBytes: 12_000, engine: { timeout: 1_000 } })
  yield* a.run(together(["timer", "interrupted", "signal", ...range(5).map(String)], (id) => start(id)))
  yield* Effect.sleep(5_000)
  const starts = yield* a.run(together(range(30), (i) => Effect.exit(start(`busy ${i}`))))
  expect(String(starts.find(({ _tag }) => _tag === "Failure").cause)).toMatch(/maxOutboxBytes.* raise that option/)
  expect(yield* a.run(outcomeOf(operate("interrupt", "interrupted")))).toBe(true)
  yield* a.run(signal("go", "", "signal"))
  expect(yield* a.run(finish("interrupted"))).toBe("interrupted")
  // these take the rest of the room, so that the timer is declined
  yield* a.run(together(range(5), (i) => Effect.exit(signal("go", "", `${i}`))))
  yield* Effect.sleep("80 seconds")
  expect((yield* operatorAt(a).report()).stuck).toMatchObject([
    { reason: expect.stringMatching(/Fire was declined.*It runs when that cause is gone$/) }
  ])
})
