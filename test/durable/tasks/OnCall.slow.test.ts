/** The person on call lists, counts, hurries, retries and cancels tasks by their kind, state and serial key. */
import { Effect, Redacted, Schedule, Schema } from "effect"
import { DurableActors, Task } from "synod"
import { RepairPass } from "synod/cluster/contract/actors/RepairPass"
import { joinCounts, noTasks } from "synod/cluster/contract/actors/taskTexts"
import { repairTasks } from "synod/durable/actors/internal/operations/repairTasks"
import { IsMasked } from "synod/durable/actors/internal/operations/values"
import { shardOf } from "synod/durable/tasks/internal/names"
import { describe, expect } from "vitest"
import { operator } from "../actors/cronTasks.js"
import { operatorAt } from "../actors/operations/operator.js"
import { whileError } from "../actors/schedules.js"
import { range, story, together } from "../actors/stage.js"
import { keysOfOneShard, probe } from "./world.js"

const { sleep } = Effect
const type = "Probe"
const serialKey = "ann"
const hour = 3_600_000
const hourly = { retry: Schedule.spaced(hour) }

/** Returns all pages of a list. */
function* pagesOf(read, query) {
  const pages = [yield* read(query)]
  while (pages.at(-1).cursor !== null) pages.push(yield* read({ ...query, cursor: pages.at(-1).cursor }))
  return pages
}

function* listed(node, query = {}) {
  return (yield* pagesOf(operatorAt(node).tasks, { type, ...query })).flatMap(({ items }) => items)
}

function* counted(node, query = {}) {
  const pages = yield* pagesOf(operatorAt(node).taskCounts, { type, ...query })
  return joinCounts(pages.flatMap(({ items }) => items))[0].counts
}

const textOf = ({ json }) => JSON.parse(json).text

const repairPage = (node, request) =>
  node.run(Effect.flatMap(DurableActors.DurableActors, (one) => repairTasks(one, "on call", { type, ...request })))

/** Makes a preview and then the repair, in pages of seven. `meanwhile` runs after the preview, and after each page. */
function* repaired(node, input, meanwhile = (_page: number) => sleep(100)) {
  const preview = new RepairPass()
  while (!preview.isDone) preview.take(yield* repairPage(node, { ...input, ...preview.request }), 0)
  const pass = new RepairPass(7, preview)
  for (let page = 0; !pass.isDone; page++) {
    yield* meanwhile(page)
    pass.take(yield* repairPage(node, { ...input, ...pass.request }), 0)
  }
  return { ready: preview.tally.ready, repaired: pass.tally.repaired, skipped: pass.tally.skipped }
}

const byText = (text) => {
  if (text.startsWith("running")) return Effect.never
  return text.startsWith("ok") ? Effect.void : Effect.fail(text.startsWith("failed") ? "gone" : "down")
}
const untilGone = { retry: whileError(Schedule.spaced(hour), (error) => error !== "gone") }

describe("lists and counts", () => {
  story("have each state, and the time of the next attempt", function*({ caller, host }) {
    const p = probe(untilGone, byText)
    const a = yield* host("a", p.types)
    const now = yield* a.run(Effect.clockWith((clock) => clock.currentTimeMillis))
    yield* a.run(Effect.forEach(["failed", "retrying", "waiting"], (text) => p.add(text, { serialKey })))
    yield* a.run(p.add("delayed", { serialKey, key: "k", after: 2 * hour }))
    yield* a.run(Effect.all([p.add("running"), p.add("ok"), p.add("retrying too", { serialKey: "bob" })]))
    yield* sleep(5_000)

    const c = yield* caller("c", [p.task])
    const rows = (yield* listed(c)).map((one) => [
      textOf(one),
      one.state,
      one.task,
      one.nextAt && Math.round((one.nextAt - now) / 60_000),
      one.failures,
      one.cause
    ])
    expect(rows.sort()).toEqual([
      ["delayed", "Delayed", { key: "k", serialKey }, 120, 0, null],
      ["failed", "Failed", { serialKey }, null, null, expect.stringMatching(/gone/)],
      ["retrying too", "Retrying", { serialKey: "bob" }, 60, 1, expect.stringMatching(/down/)],
      ["retrying", "Retrying", { serialKey }, 60, 1, expect.stringMatching(/down/)],
      ["running", "Running", {}, null, 0, null],
      ["waiting", "Waiting", { serialKey }, null, 0, null]
    ])
    expect(yield* counted(c)).toEqual({ Delayed: 1, Waiting: 1, Running: 1, Retrying: 2, Held: 0, Failed: 1 })
    expect(yield* counted(c, { serialKey })).toEqual({
      Delayed: 1,
      Waiting: 1,
      Running: 0,
      Retrying: 1,
      Held: 0,
      Failed: 1
    })
    for (const state of Object.keys(noTasks)) {
      const expected = rows.filter((row) => row[1] === state).map(([text]) => text)
      expect((yield* listed(c, { state, limit: 1 })).map(textOf).sort()).toEqual(expected.sort())
    }
  })

  story("read a bounded part of a shard in each request", function*({ host }) {
    const p = probe()
    const a = yield* host("a", p.types)
    const [large, small] = keysOfOneShard(2)
    yield* a.run(Effect.forEach(range(300), () => p.add("x".repeat(60_000), { serialKey: large, after: hour })))
    yield* a.run(p.add("small", { serialKey: small, after: hour }))

    const pages = yield* pagesOf(operatorAt(a).tasks, { type, limit: 1_000 })
    expect(pages.map(({ items }) => items.length)).toEqual([140, 141, 20])
    expect(new Set(pages.flatMap(({ items }) => items.map(({ key }) => key))).size).toBe(301)
    const counts = yield* pagesOf(operatorAt(a).taskCounts, { type, serialKey: small })
    expect(counts.map(({ items }) => items[0].counts.Delayed).sort()).toEqual([0, 0, 1])
    expect(yield* pagesOf(operatorAt(a).taskCounts, { type })).toHaveLength(1)
  })

  story("hide Redacted values from a reader, also in a pending onGiveUp", function*({ host }) {
    const Login = Task.make("Login", {
      payload: { secret: Schema.Redacted(Schema.String) },
      retry: Schedule.recurs(1).pipe(Schedule.addDelay(() => Effect.succeed(30_000)))
    })
    const fail = () => Effect.fail("down")
    const a = yield* host("a", [Login.on(fail, { onGiveUp: fail })])
    yield* a.run(Task.add(Login, { secret: Redacted.make("hunter2") }, { serialKey }))
    const read = (isMasked) =>
      a.run(Effect.flatMap(operator, (one) =>
        Effect.all([
          one.tasks({ type: "Login" }),
          one.rows({ type: "Login", id: shardOf(serialKey), collection: "tasks" }),
          one.describe({ type: "Login", id: shardOf(serialKey) })
        ]).pipe(Effect.provideService(IsMasked, isMasked))))
    for (const [millis, isGiveUp] of [[5_000, false], [30_000, true]]) {
      yield* sleep(millis)
      const [tasks, rows, shard] = yield* read(true)
      expect(tasks.items[0]).toMatchObject({ state: "Retrying", isGiveUp, json: `{"secret":"<redacted>"}` })
      expect(JSON.parse(rows.items[0].value).payload).toEqual({ secret: "<redacted>" })
      expect(rows.items[0].value).not.toMatch(/bytes|note/)
      expect(JSON.stringify(shard.jobs)).not.toMatch(/bytes|hunter2/)
      expect((yield* read(false))[0].items[0].json).toMatch(/hunter2/)
    }
  })

  story("refuse what would mislead", function*({ host }) {
    const a = yield* host("a", probe().types)
    const { taskCounts, tasks } = operatorAt(a)
    const refusalOf = (effect) => Effect.map(Effect.flip(effect), ({ detail }) => detail)
    expect(yield* refusalOf(tasks({ type: "Prob" }))).toMatch(/no task "Prob"; this node has Probe/)
    expect(yield* refusalOf(tasks({ type, serialKey: "" }))).toMatch(/must not be empty/)
    expect(yield* refusalOf(tasks({ type, cursor: "99." }))).toMatch(/cursor/)
    expect(yield* refusalOf(taskCounts({ serialKey }))).toMatch(/one kind/)
    expect(yield* refusalOf(repairPage(a, { action: "cancel", preview: true }))).toMatch(/needs a serial key/)
    expect(yield* refusalOf(repairPage(a, { action: "cancel", serialKey, previewedAt: 1 }))).toMatch(/needs upTo/)
    expect(yield* refusalOf(repairPage(a, { action: "hurry", state: "Failed", preview: true }))).toMatch(/only a task/)
  })
})

describe("the repairs of a serial key", () => {
  const [ann, bob] = keysOfOneShard(2)

  for (const first of ["running", "retrying"]) {
    for (const key of [undefined, "first"]) {
      story(`a cancellation lets none begin behind a ${first} task with the key ${key}`, function*({ host, logged }) {
        const p = probe(untilGone, byText)
        const a = yield* host("a", p.types)
        yield* a.run(Effect.all([p.add("failed", { serialKey: ann }), p.add(first, { serialKey: ann, key })]))
        yield* a.run(together(range(30), (i) => p.add(`ok ${i}`, { serialKey: ann, key: i % 2 ? `k${i}` : undefined })))
        yield* a.run(Effect.forEach([ann, bob], (serialKey) => p.add(`ok ${serialKey}`, { serialKey, after: 60_000 })))
        yield* sleep(2_000)

        const addLater = (page) => page === 0 ? a.run(p.add("ok later", { serialKey: ann })) : sleep(500)
        expect(yield* repaired(a, { action: "cancel", serialKey: ann }, addLater))
          .toEqual({ ready: 33, repaired: 33, skipped: 0 })
        yield* sleep(70_000)
        expect(p.begun).toEqual(["failed", first, "ok later", `ok ${bob}`])
        expect(yield* counted(a)).toEqual(noTasks)
        expect(logged(/cancel the task "Probe" with .*the serial key.*, by on call: done/)).toHaveLength(32)
      })
    }
  }

  story("a cancellation finds a task that keeps changing between a job and a row", function*({ host }) {
    const p = probe({ retry: Schedule.spaced(150) }, () => Effect.andThen(sleep(150), Effect.fail("down")))
    const a = yield* host("a", p.types)
    for (const round of range(6)) {
      yield* a.run(Effect.forEach(range(20), (i) => p.add(`${i}`, { serialKey })))
      yield* repaired(a, { action: "cancel", serialKey }, () => sleep(70 + 45 * round))
      yield* sleep(1_000)
      expect(yield* counted(a)).toEqual(noTasks)
    }
    expect(new Set(p.begun)).toEqual(new Set(["0"]))
  })

  story("a cancellation spares a task that has come to match its state after the preview", function*({ host }) {
    const p = probe(hourly, (text, attempt) => text === "first" && attempt > 1 ? Effect.void : Effect.fail("down"))
    const a = yield* host("a", p.types)
    yield* a.run(
      Effect.andThen(Effect.forEach(["first", "second"], (text) => p.add(text, { serialKey })), sleep(2_000))
    )
    const input = { action: "cancel", serialKey, state: "Retrying" }
    const recover = Effect.andThen(Effect.gen(() => repaired(a, { action: "hurry", serialKey })), sleep(2_000))
    expect(yield* repaired(a, input, (page) => page === 0 ? recover : sleep(0))).toMatchObject({
      ready: 1,
      repaired: 0
    })
    expect((yield* listed(a)).map(textOf)).toEqual(["second"])
    expect(yield* repaired(a, input)).toMatchObject({ ready: 1, repaired: 1 })
  })

  story("a cancellation deletes only the tasks that it names", function*({ host }) {
    const p = probe()
    const a = yield* host("a", p.types)
    yield* a.run(Effect.forEach(["1", "2", "3"], (text) => p.add(text, { serialKey, after: hour })))
    const input = { action: "cancel", serialKey }
    const { items, time, upTo } = yield* repairPage(a, { ...input, preview: true })
    yield* repairPage(a, { ...input, previewedAt: time, upTo, only: [items[0].key] })
    expect(yield* listed(a)).toHaveLength(2)
  })

  story("a hurry ends the delays of retries, and those of delayed tasks only on request", function*({ host }) {
    const p = probe(hourly, (text, attempt) => attempt === 1 && text !== "delayed" ? Effect.fail("down") : Effect.void)
    const a = yield* host("a", p.types)
    yield* a.run(Effect.forEach([ann, bob], (serialKey) => p.add(serialKey, { serialKey })))
    yield* a.run(Effect.all([p.add("delayed", { serialKey: ann, after: hour }), p.add("keyed", { key: "k" })]))
    yield* sleep(2_000)
    const hurry = function*(filter) {
      yield* repaired(a, { action: "hurry", ...filter })
      yield* sleep(2_000)
      return p.ended.splice(0).sort()
    }
    expect(yield* hurry({ serialKey: ann })).toEqual([ann])
    expect(yield* hurry({})).toEqual([bob, "keyed"].sort())
    expect(yield* hurry({ serialKey: ann, state: "Delayed" })).toEqual(["delayed"])
  })

  story("a retry goes from the oldest to the newest, and repeats nothing", function*({ host }) {
    let isDown = true
    const p = probe({ retry: Schedule.recurs(0) }, (text) => isDown || text === "5" ? Effect.fail("down") : sleep(30))
    const a = yield* host("a", p.types)
    yield* a.run(Effect.forEach(range(30), (i) => p.add(`${i}`, { serialKey: ann })))
    yield* a.run(p.add("other", { serialKey: bob }))
    yield* sleep(60_000)
    isDown = false
    expect(yield* repaired(a, { action: "retry", serialKey: ann })).toEqual({ ready: 30, repaired: 30, skipped: 0 })
    yield* sleep(10_000)
    expect(p.ended).toEqual(range(30).filter((i) => i !== 5).map(String))
    expect(yield* repaired(a, { action: "retry", serialKey: ann })).toEqual({ ready: 0, repaired: 0, skipped: 1 })
  })
})

story(
  "`describe` and `due` show a task that awaits a retry, with a key for `retry` and `discard`",
  function*({ host }) {
    const p = probe(hourly, (_, attempt) => attempt === 1 ? Effect.fail("down") : Effect.void)
    const a = yield* host("a", p.types)
    const one = operatorAt(a)
    const serialKeys = keysOfOneShard(4)
    yield* a.run(
      Effect.forEach(serialKeys, (serialKey, i) => p.add(`${i}`, { serialKey, key: i < 2 ? "k" : undefined }))
    )
    yield* sleep(2_000)

    const { activity, jobs } = yield* one.describe({ type, id: "0" })
    expect(activity.jobs).toMatchObject(range(4).map(() => ({ status: "delayed", failures: 1, lastError: "down" })))
    const keys = range(4).map((i) => jobs.items.find(({ json }) => json.includes(`"text":"${i}"`)).key)
    const due = (yield* pagesOf(one.due, {})).flatMap(({ items }) => items)
    expect(due.map(({ key }) => key).sort()).toEqual(keys.toSorted())

    for (const [i, key] of keys.entries()) expect(yield* one[i % 2 ? "discard" : "retry"]({ key })).toBe(true)
    yield* sleep(2_000)
    expect([p.ended, yield* counted(a)]).toEqual([["0", "2"], noTasks])
    for (const key of keys) expect([yield* one.retry({ key }), yield* one.discard({ key })]).toEqual([false, false])
  }
)

story("a preview tells tasks without keys apart", function*({ host }) {
  const p = probe(hourly, byText)
  const a = yield* host("a", p.types)
  yield* a.run(Effect.andThen(Effect.forEach(range(7), () => p.add("retrying")), sleep(5_000)))
  const { items } = yield* repairPage(a, { action: "hurry", preview: true })
  expect(new Set(items.map(({ name }) => name)).size).toBe(7)
})
