/** Logs and reports name tasks by their keys, and never by their shards. */
import { Effect, Schedule } from "effect"
import { DurableActors } from "synod"
import { dueRow } from "synod/cli/internal/actors/dueRow"
import { troublesOf } from "synod/cluster/contract/actors/troubles"
import { shardOf } from "synod/durable/tasks/internal/names"
import { describe, expect } from "vitest"
import { operator } from "../actors/cronTasks.js"
import { puppet, range, story, together } from "../actors/stage.js"
import { probe } from "./world.js"

const { sleep } = Effect
const serialKey = "ann"
const report = Effect.flatMap(operator, (one) => one.report())
const stuckRows = Effect.map(report, (one) => troublesOf([one]).stuck.items.map(({ reason }) => reason))
const letters = (cause?) =>
  Effect.map(Effect.flatMap(operator, (one) => one.deadLetters({ cause })), (page) => page.items)
const backlogs = Effect.map(
  report,
  ({ backlogs }) =>
    backlogs.map(({ name, oldestSeconds, task, waiting }) => [name, task, waiting, Math.round(oldestSeconds)])
)

describe("a failing task", () => {
  story("has its keys in the log and among the stuck work", function*({ host, logged }) {
    const p = probe({ retry: Schedule.max([Schedule.spaced(1_000), Schedule.recurs(5)]) }, () => Effect.fail("no"))
    const a = yield* host("a", p.types)
    yield* a.run(p.add("x", { key: "k\n1", serialKey }))
    yield* sleep(3_500)
    const title = `the task "Probe" with the key "k\\n1" and the serial key "ann"`
    expect((yield* a.run(report)).stuck).toMatchObject([{ task: {}, reason: `${title} has failed 4 times: no` }])
    yield* sleep(5_000)
    expect(logged(/Probe/).filter((line) => !line.includes(title))).toEqual([])
    expect([logged(/has failed: no/).length, logged(/is a dead letter/).length]).toEqual([1, 1])
  })

  story("is counted in one row for its kind, also without keys", function*({ host }) {
    const p = probe({ retry: Schedule.spaced(1_000) }, () => Effect.fail("no"))
    const a = yield* host("a", p.types)
    yield* a.run(together(range(40), (i) => p.add(i < 20 ? "equal" : `text ${i}`)))
    yield* sleep(3_500)
    expect(yield* a.run(stuckRows)).toEqual([`40 tasks, for example: the task "Probe" has failed 4 times: no`])
  })

  story("has one row for each cause, whatever its keys and its number of attempts", function*({ host }) {
    const p = probe({ retry: Schedule.spaced(1_000) }, (text) => Effect.fail(text))
    const a = yield* host("a", p.types)
    yield* a.run(p.add("HTTP 503", { serialKey }))
    yield* sleep(2_000)
    yield* a.run(
      together(range(200), (i) => p.add("HTTP 503", i % 2 === 0 ? { key: `an order ${"x".repeat(i)}` } : {}))
    )
    yield* sleep(1_000)
    yield* a.run(together(range(20), (i) => p.add(`no customer ${i}`)))
    yield* sleep(100)
    yield* a.run(p.add("HTTP 410"))
    yield* sleep(3_400)
    expect(yield* a.run(stuckRows)).toEqual([
      expect.stringMatching(/^201 tasks, for example: the task "Probe" .*has failed \d times: HTTP 503$/),
      expect.stringMatching(/^20 tasks, for example: .*: no customer \d+$/),
      `the task "Probe" has failed 4 times: HTTP 410`
    ])
  })

  story("is found by its key at a node that lacks the task", function*({ caller, host }) {
    const p = probe({ retry: Schedule.recurs(0) }, () => Effect.fail("no"))
    const a = yield* host("a", p.types)
    // the list shows no payload of this size
    yield* a.run(Effect.forEach(["k1", "k10"], (key) => Effect.delay(p.add("x".repeat(70_000), { key }), 100)))
    yield* sleep(1_000)
    const c = yield* caller("c", [puppet("Other")])
    expect((yield* c.run(letters(`the key "k1"`))).map(({ task }) => task)).toEqual([{ key: "k1" }])
    expect(yield* c.run(letters(`the task "Probe"`))).toHaveLength(2)
    const { causes } = yield* a.run(Effect.andThen(report, Effect.delay(report, 1_000)))
    expect(causes.groups).toMatchObject([{ name: "Probe", task: {}, count: 2, example: "k10" }])
  })
})

describe("waiting tasks", () => {
  story("are counted with the age of the oldest, also after a restart", function*({ host, keys, logged }) {
    let millis = 90_000
    const p = probe({ concurrency: 1 }, () => sleep(millis))
    const a = yield* host("a", p.types)
    yield* a.run(Effect.all([together(range(50), () => p.add("equal")), p.add("later", { after: "1 day" })]))
    yield* a.run(Effect.forEach(["1", "2", "3"], (key) => p.add(key, { key, serialKey })))
    yield* a.run(p.cancel("3", serialKey))
    yield* sleep(20_000)
    expect(yield* a.run(backlogs)).toEqual([["Probe", {}, 51, 20]])
    yield* a.kill
    const b = yield* host("b", p.types)
    yield* sleep(20_000)
    const [[, , waiting, seconds]] = yield* b.run(backlogs)
    expect([waiting, seconds >= 40]).toEqual([51, true])
    millis = 1
    yield* sleep(100_000)
    expect([yield* b.run(backlogs), logged(/wait for a concurrency slot/)]).toEqual([[], []])
    expect((yield* keys("counters")).filter((key) => key.startsWith("~backlog"))).toEqual([])
  })

  story("have the age of one that urgent tasks keep passing", function*({ host }) {
    const p = probe({}, () => sleep(1_000))
    const a = yield* host("a", p.types)
    yield* a.run(Effect.forEach([0, 0, 9], (priority) => p.add("x", { serialKey, priority })))
    yield* a.run(Effect.forEach(range(30), () => Effect.delay(p.add("x", { serialKey }), 1_000)))
    expect((yield* a.run(backlogs))[0][3]).toBe(30)
  })

  for (const [options, warnings] of [[{}, 1], [{ serialKey }, 0]]) {
    story(
      `are logged unless the program has asked for the wait: ${JSON.stringify(options)}`,
      function*({ host, logged }) {
        const p = probe({}, () => sleep(4_000))
        const a = yield* host("a", p.types, { warnAfter: 10_000 })
        yield* a.run(together(range(200), () => p.add("equal", options)))
        yield* sleep(20_000)
        expect(logged(/the tasks "Probe" wait for a concurrency slot \(\d+ waiting/)).toHaveLength(warnings)
      }
    )
  }
})

story("a paused store lists its due tasks, and none of their timers", function*({ caller, host, restorePaused }) {
  const p = probe({ retention: 1_000 }, (text) => text === "done" ? Effect.void : Effect.never)
  const a = yield* host("a", p.types)
  yield* a.run(Effect.forEach(["1", "2", "3"], (key) => p.add(key, { key, serialKey })))
  yield* a.run(Effect.all([p.add("soon", { key: "soon", after: 60_000 }), p.add("later", { after: "1 day" })]))
  yield* a.run(p.add("done", { key: "done" }))
  yield* a.kill
  yield* restorePaused
  const b = yield* host("b", p.types)
  yield* sleep(70_000)
  const c = yield* caller("c", [puppet("Other")])
  let rows = []
  for (let cursor; cursor !== null;) {
    const page = yield* c.run(Effect.flatMap(operator, (one) => one.due({ cursor })))
    rows = rows.concat(page.items.map(dueRow).filter(([, name]) => !name.endsWith("done")))
    cursor = page.cursor
  }
  const like = (pattern) => expect.stringMatching(pattern)
  expect(rows.sort((x, y) => x[1] < y[1] ? -1 : 1)).toEqual([
    [like(/^job\//), "task Probe 1 (serial key ann)", null, like(/"text":"1"/)],
    [like(/^task\/Probe\//), "task Probe soon", like(/Z$/), like(/"text":"soon"/)]
  ])
  expect(yield* b.run(DurableActors.discard(rows[1][0]))).toBe(true)
  expect(yield* b.run(p.status("soon"))).toBe("Cancelled")
})

story("the reminders of a shard cannot be discarded, and `due` shows what stops a task", function*(stage) {
  const p = probe({}, (text) => text === "first" ? Effect.never : Effect.void)
  const a = yield* stage.host("a", p.types)
  for (const text of ["first", "second"]) yield* a.run(p.add(text, { serialKey }))
  for (const text of ["small", "x".repeat(70_000)]) yield* a.run(p.add(text, { serialKey, after: 60_000 }))
  yield* a.kill
  yield* stage.restorePaused
  const b = yield* stage.host("b", p.types)
  yield* sleep(70_000)
  const one = yield* b.run(operator)
  const jobs = yield* b.run(one.due({}))
  const reminders = yield* b.run(one.due({ cursor: jobs.cursor }))
  const own = (yield* b.run(one.describe({ type: "Probe", id: shardOf(serialKey) }))).reminders.items
  expect([reminders.items.length, own.length]).toEqual([2, 3])
  for (const { key } of own) {
    expect((yield* b.run(Effect.flip(DurableActors.discard(key)))).detail).toMatch(/To stop a task, cancel it/)
  }
  for (const item of reminders.items) expect(yield* b.run(one.discard({ key: dueRow(item)[0] }))).toBe(true)
  yield* b.run(DurableActors.discard(jobs.items[0].key))
  yield* b.run(one.resumeStore())
  yield* sleep(10_000)
  expect(p.begun).toEqual(["first", "second"])
  expect(yield* stage.keys("actors")).toHaveLength(1)
})
