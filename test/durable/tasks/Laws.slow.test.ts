import { Clock, Effect, Schedule } from "effect"
import { DurableActors } from "synod"
import { call, targetOf } from "synod/durable/actors/internal/calls/calls"
import { relayOn } from "synod/durable/inbox/internal/behavior"
import { addTaskBody, cancelTaskBody } from "synod/durable/inbox/internal/tasks"
import { shardOfAdd } from "synod/durable/tasks/internal/calls"
import { shardOf, shardOfKeys } from "synod/durable/tasks/internal/names"
import { addOf } from "synod/durable/tasks/internal/options"
import { describe, expect } from "vitest"
import { it } from "../../simulated.js"
import { operator } from "../actors/cronTasks.js"
import { deadLetters, range, story, together } from "../actors/stage.js"
import { makeTable } from "../inbox/table.js"
import { keysOfOneShard, probe } from "./world.js"

const { sleep } = Effect
const slow = (...texts) => (text) => sleep(texts.includes(text) ? 10_000 : 10)
const failing = (...texts) => (text) => texts.includes(text) ? Effect.fail("the provider is down") : Effect.void
const thrice = Schedule.max([Schedule.spaced(10_000), Schedule.recurs(2)])
const never = Schedule.recurs(0)
const serialKey = "ann"

describe("law 1: an accepted task runs at least once, and never early", () => {
  story("also if its host is killed", function*({ host }) {
    const times = new Map()
    const p = probe(
      {},
      (text) => Effect.andThen(Effect.map(Clock.currentTimeMillis, (now) => times.set(text, now)), sleep(500))
    )
    const [a, b] = [yield* host("a", p.types), yield* host("b", p.types)]
    const start = yield* Clock.currentTimeMillis
    yield* a.run(p.add("after", { after: "20 seconds" }))
    yield* a.run(p.add("at", { at: new Date(start + 30_000), key: "at" }))
    yield* b.run(together(range(200), (n) => p.add(`${n}`)))
    yield* a.kill
    yield* sleep(40_000)
    expect(new Set(p.ended).size).toBe(202)
    expect(times.get("after")).toBeGreaterThanOrEqual(start + 20_000)
    expect(times.get("at")).toBeGreaterThanOrEqual(start + 30_000)
  })

  story("and two equal additions are two tasks", function*({ host }) {
    const p = probe()
    const a = yield* host("a", p.types)
    yield* a.run(Effect.andThen(p.add("x"), p.add("x")))
    yield* sleep(100)
    expect(p.ended).toEqual(["x", "x"])
    expect(new Set(p.keys).size).toBe(2)
  })
})

describe("law 2: adding a key replaces its task", () => {
  story("that awaits a time", function*({ host }) {
    const p = probe()
    const a = yield* host("a", p.types)
    yield* a.run(p.add("old", { key: "k", after: 1_000 }))
    yield* a.run(p.add("new", { key: "k", after: 5_000 }))
    yield* sleep(3_000)
    expect(p.begun).toEqual([])
    yield* sleep(3_000)
    expect(p.begun).toEqual(["new"])
  })

  story("that awaits a slot, as a job or in the store", function*({ host }) {
    const p = probe({ concurrency: 1 }, slow("first"))
    const a = yield* host("a", p.types)
    const keys = keysOfOneShard(40)
    yield* a.run(p.add("first"))
    for (const text of ["old", "new"]) yield* a.run(Effect.forEach(keys, (key) => p.add(text, { key })))
    yield* sleep(15_000)
    expect(p.begun).toEqual(["first", ...keys.map(() => "new")])
  })

  story("that awaits a retry", function*({ host }) {
    const p = probe({ retry: thrice }, failing("old"))
    const a = yield* host("a", p.types)
    yield* a.run(p.add("old", { key: "k" }))
    yield* sleep(100)
    yield* a.run(p.add("new", { key: "k" }))
    yield* sleep(100)
    expect(p.ended).toEqual(["new"])
    yield* sleep(60_000)
    expect(p.begun).toEqual(["old", "new"])
  })
})

describe("law 3: if that task is running, the latest addition follows it", () => {
  story("after its success", function*({ host }) {
    const p = probe({}, slow("1"))
    const a = yield* host("a", p.types)
    for (const text of ["1", "2", "3"]) yield* Effect.andThen(a.run(p.add(text, { key: "k" })), sleep(100))
    yield* sleep(11_000)
    expect([p.begun, p.ended, p.load.most]).toEqual([["1", "3"], ["1", "3"], 1])
  })

  story("in place of its retry", function*({ host }) {
    const p = probe({ retry: Schedule.spaced(1) }, (text) => Effect.delay(failing("1")(text), 500))
    const a = yield* host("a", p.types)
    for (const text of ["1", "2"]) yield* Effect.andThen(a.run(p.add(text, { key: "k" })), sleep(100))
    yield* sleep(5_000)
    expect(p.begun).toEqual(["1", "2"])
  })
})

describe("law 4: a serial key runs one task at a time, by priority and then by arrival", () => {
  story("also behind a job that has not begun", function*({ host }) {
    const p = probe({ concurrency: 1 }, slow("other"))
    const a = yield* host("a", p.types)
    yield* a.run(p.add("other"))
    for (const [text, priority] of [["d", 2], ["b", 1], ["c", 1], ["a", -1], ["e", 2]]) {
      yield* a.run(p.add(text, { serialKey, priority }))
    }
    yield* sleep(11_000)
    expect(p.ended).toEqual(["other", "a", "b", "c", "d", "e"])
  })

  story("while hosts join and stop", function*({ host }) {
    const probes = probe({}, () => sleep(700))
    const a = yield* host("a", probes.types)
    yield* a.run(Effect.forEach(range(20), (n) => probes.add(`${n}`, { serialKey })))
    const b = yield* host("b", probes.types)
    yield* sleep(3_000)
    yield* a.stop
    yield* host("c", probes.types)
    yield* sleep(3_000)
    yield* b.stop
    yield* sleep(20_000)
    expect(probes.ended).toEqual(range(20).map(String))
    expect(probes.load.most).toBe(1)
  }, { seeds: 3 })
})

story("law 5: a failing task holds its serial key until it is given up", function*({ host }) {
  const p = probe({ retry: thrice }, failing("bad"))
  const a = yield* host("a", p.types)
  for (const text of ["bad", "good"]) yield* a.run(p.add(text, { serialKey }))
  yield* sleep(22_000)
  expect(p.begun).toEqual(["bad", "bad", "bad", "good"])
  expect(new Set(p.keys.slice(0, 3)).size).toBe(1)
})

describe("law 6: cancelling interrupts the attempt, whose finalizers end before the next task begins", () => {
  const lingering = (text) => text === "first" ? Effect.ensuring(Effect.never, sleep(8_000)) : Effect.void
  const options = { handoverTimeout: 20_000 }
  const begin = (p, node) =>
    node.run(Effect.forEach(["first", "second"], (key) => Effect.andThen(p.add(key, { key, serialKey }), sleep(50))))

  story("at its host", function*({ host }) {
    const p = probe({}, lingering)
    const a = yield* host("a", p.types)
    yield* begin(p, a)
    expect(yield* a.run(p.cancel("first", serialKey))).toBe(true)
    expect(yield* a.run(p.cancel("first", serialKey))).toBe(false)
    yield* sleep(7_000)
    expect(p.begun).toEqual(["first"])
    yield* sleep(3_000)
    expect([p.ended, p.load.most]).toEqual([["second"], 1])
  })

  story("at a former host", function*({ host }) {
    const p = probe({}, lingering)
    const a = yield* host("a", p.types, options)
    const serialKeys = range(12).map(String)
    for (const key of ["first", "second"]) {
      yield* a.run(together(serialKeys, (one) => p.add(key, { key, serialKey: one })))
    }
    const b = yield* host("b", p.types, options)
    yield* sleep(4_000)
    expect(yield* b.run(Effect.map(DurableActors.DurableActors, (node) => node.figures().jobs))).toBeGreaterThan(0)
    yield* b.run(together(serialKeys, (one) => p.cancel("first", one)))
    yield* sleep(7_000)
    expect(p.ended).toEqual([])
    yield* sleep(3_000)
    expect(p.ended).toHaveLength(12)
  })

  story("but a lost host does not keep the serial key", function*({ host }) {
    const p = probe({}, lingering)
    const a = yield* host("a", p.types)
    yield* begin(p, a)
    yield* a.run(p.cancel("first", serialKey))
    yield* a.kill
    yield* host("b", p.types)
    yield* sleep(35_000)
    expect(p.ended).toEqual(["second"])
  })
})

const withInbox = (p, intervalMillis) => {
  const database = makeTable()
  const { definition } = p.task
  return {
    database,
    types: [...p.types, relayOn(Effect.succeed(database.table), intervalMillis)],
    added: (text, options) => addTaskBody(definition, { text }, options),
    cancelled: (key) => cancelTaskBody(definition, { key })
  }
}

story("law 7: additions and cancellations in SQL apply in order, and only after a commit", function*({ host }) {
  const p = probe()
  const { added, cancelled, database, types } = withInbox(p, 50)
  yield* host("a", types)
  const [kept, undone] = [database.begin(), database.begin()]
  undone.insert(yield* added("undone", {}))
  kept.insert(yield* added("cancelled", { key: "a", after: 1_000 }))
  kept.insert(yield* cancelled("a"))
  kept.insert(yield* cancelled("b"))
  kept.insert(yield* added("replaced", { key: "b", after: 1_000 }))
  kept.insert(yield* added("kept", { key: "b" }))
  yield* sleep(3_000)
  expect(p.begun).toEqual([])
  undone.rollback()
  kept.commit()
  yield* sleep(5_000)
  expect(p.begun).toEqual(["kept"])
})

story("law 7: a task does not begin after SQL has cancelled or postponed it", function*({ host }) {
  const p = probe()
  const { added, cancelled, database, types } = withInbox(p, 3_600_000)
  const [a] = [yield* host("a", types), yield* host("b", types)]
  const keys = range(6).map((n) => `k${n}`)
  yield* sleep(5_000)
  yield* a.run(Effect.forEach([...keys, "moved", "kept"], (key) => p.add(key, { key, after: 5_000 })))
  database.add(...yield* Effect.forEach(keys, cancelled), yield* added("later", { key: "moved", after: 20_000 }))
  yield* sleep(40_000)
  expect(p.begun).toEqual(["kept", "later"])
})

story("law 7: a task waits without a failure while the inbox cannot be read", function*({ host }) {
  const p = probe({ atMostOnce: true, timeout: 1_000 })
  const { database, types } = withInbox(p, 3_600_000)
  const a = yield* host("a", types)
  yield* a.run(p.add("ship", { key: "a", after: 5_000 }))
  yield* sleep(2_000)
  database.faults.rate = 1
  yield* sleep(30_000)
  expect(p.begun).toEqual([])
  database.faults.rate = 0
  yield* sleep(20_000)
  expect([p.begun, yield* a.run(deadLetters)]).toEqual([["ship"], []])
})

/** An addition that has already passed the inbox. */
const addAtShard = ({ task: { definition } }, text, key) =>
  Effect.flatMap(DurableActors.DurableActors, (node) => {
    const message = addOf(definition, { text }, { key })
    return call(targetOf(node, definition.type, shardOfKeys(message)), message, "execute", undefined)
  })

describe("law 2: a task that was replaced while it waited for the inbox does not begin in a later attempt", () => {
  for (const ending of ["kill", "stop"]) {
    story(`at the next owner, after a ${ending}`, function*({ host }) {
      const p = probe()
      const { database, types } = withInbox(p, 3_600_000)
      const a = yield* host("a", types)
      yield* sleep(2_000)
      database.faults.rate = 1
      for (const [text, key] of [["1", "k"], ["2", "k"], ["other", "l"]]) {
        yield* Effect.andThen(a.run(addAtShard(p, text, key)), sleep(100))
      }
      database.faults.rate = 0
      if (ending === "kill") yield* a.kill
      yield* host("b", types)
      if (ending === "stop") yield* a.stop
      yield* sleep(60_000)
      expect(p.begun.toSorted()).toEqual(["2", "other"])
    })
  }

  story("when a task that has ignored its timeout frees their serial key", function*({ host }) {
    const p = probe({ timeout: 1_000, retry: never }, (text) => Effect.uninterruptible(slow("deaf")(text)))
    const { added, database, types } = withInbox(p, 3_600_000)
    const a = yield* host("a", types)
    yield* a.run(p.add("deaf", { serialKey }))
    yield* a.run(p.add("1", { key: "k", serialKey, after: 7_000 }))
    database.add(yield* added("2", { key: "k", serialKey }))
    yield* sleep(30_000)
    expect(p.begun).toEqual(["deaf", "2"])
  })
})

story("law 8: a shard starts its waiting tasks by priority", function*({ host }) {
  const p = probe({ concurrency: 1 }, slow("first"))
  const a = yield* host("a", p.types)
  const tasks = keysOfOneShard(80).map((key, n) => ({ key, priority: n * 7 % 5 }))
  yield* a.run(p.add("first"))
  yield* a.run(Effect.forEach(tasks, (options) => p.add(options.key, options)))
  yield* sleep(15_000)
  expect(p.begun.slice(1)).toEqual(tasks.toSorted((x, y) => x.priority - y.priority).map(({ key }) => key))
})

describe("law 9: an at-most-once task never begins twice", () => {
  story("if its host is killed, until an operator retries it", function*({ host }) {
    const p = probe({ atMostOnce: true, concurrency: 2 }, () => sleep(1_000))
    const a = yield* host("a", p.types)
    yield* a.run(Effect.forEach(range(6), (n) => p.add(`${n}`, n % 2 === 0 ? {} : { key: `${n}` })))
    yield* sleep(500)
    yield* a.kill
    const b = yield* host("b", p.types)
    yield* sleep(30_000)
    expect(p.begun.toSorted()).toEqual(range(6).map(String))
    const letters = yield* b.run(deadLetters)
    expect(letters.map(({ cause }) => /at most once.*cut off/.test(cause))).toEqual([true, true])
    for (const { key } of letters) yield* b.run(DurableActors.resend(key))
    yield* sleep(2_000)
    expect(p.ended.toSorted()).toEqual(range(6).map(String))
  })

  story("if it fails, and each retry of an operator runs it once", function*({ host }) {
    const p = probe({ atMostOnce: true }, failing("bad"))
    const a = yield* host("a", p.types)
    yield* a.run(p.add("bad"))
    for (const count of [1, 2, 3]) {
      yield* sleep(60_000)
      expect(p.begun).toHaveLength(count)
      yield* a.run(DurableActors.resend((yield* a.run(deadLetters))[0].key))
    }
  })
})

story("law 10: describe reports the state of a key", function*({ host }) {
  const work = (text) => Effect.andThen(sleep(1_000), failing("bad")(text))
  const p = probe({ concurrency: 1, retry: thrice, retention: "1 minute" }, work)
  const a = yield* host("a", p.types)
  yield* a.run(Effect.gen(function*() {
    expect(yield* p.status("k")).toBe("Unknown")
    yield* p.add("good", { key: "k", after: 500 })
    expect(yield* p.status("k")).toBe("Delayed")
    yield* p.add("other")
    yield* sleep(800)
    expect(yield* p.status("k")).toBe("Waiting")
    yield* sleep(500)
    expect(yield* p.describe("k")).toEqual({ _tag: "Running", isFollowed: false })
    while ((yield* p.status("k")) === "Running") yield* sleep(1)
    expect(yield* p.status("k")).toBe("Succeeded")
    yield* Effect.andThen(p.add("good", { key: "k" }), sleep(100))
    yield* p.add("bad", { key: "k" })
    expect(yield* p.describe("k")).toEqual({ _tag: "Running", isFollowed: true })
    yield* sleep(3_000)
    expect(yield* p.describe("k")).toEqual({
      _tag: "Retrying",
      failures: 1,
      cause: "the provider is down",
      nextAt: expect.any(Date)
    })
    yield* sleep(30_000)
    expect(yield* p.describe("k")).toEqual({ _tag: "Failed", deadLetter: (yield* deadLetters)[0].key })
    expect(yield* p.cancel("k")).toBe(true)
    expect(yield* p.status("k")).toBe("Cancelled")
    yield* sleep(61_000)
    expect(yield* p.status("k")).toBe("Unknown")
  }))
})

story("law 11: cancel, describe and add see every committed addition", function*({ caller, host }) {
  const p = probe()
  const { added, database, types } = withInbox(p, 60_000)
  yield* host("a", types)
  const web = yield* caller("web", [p.task])
  yield* sleep(1_000)
  database.add(yield* added("described", { key: "a", after: 5_000 }))
  expect(yield* web.run(p.status("a"))).toBe("Delayed")
  database.add(yield* added("cancelled", { key: "b", after: 5_000 }))
  expect(yield* web.run(p.cancel("b"))).toBe(true)
  database.add(yield* added("older", { key: "c", after: 5_000 }))
  yield* web.run(p.add("newer", { key: "c", after: 5_000 }))
  yield* sleep(130_000)
  expect(p.begun.toSorted()).toEqual(["described", "newer"])
})

story("law 12: discarding a task frees its serial key", function*({ host, keys }) {
  const p = probe({ retry: Schedule.spaced("1 hour") }, failing("bad"))
  const a = yield* host("a", p.types)
  for (const text of ["bad", "good"]) yield* a.run(p.add(text, { serialKey }))
  yield* sleep(5_000)
  const { items } = yield* a.run(Effect.flatMap(operator, (one) => one.tasks({ type: "Probe", state: "Retrying" })))
  yield* a.run(Effect.flatMap(operator, (one) => one.discard({ key: items[0].key })))
  yield* sleep(1_500)
  expect(p.ended).toEqual(["good"])
  expect(yield* keys("reminders")).toEqual([])
})

describe("law 13: a task that is given up becomes a dead letter", () => {
  const failsOnce = (text, attempt) => text === "bad" && attempt === 1 ? Effect.fail("no") : sleep(3_000)

  story("which adding or cancelling its key deletes", function*({ host }) {
    const p = probe({ retry: never }, failing("bad"))
    const a = yield* host("a", p.types)
    for (const key of [undefined, "added", "cancelled"]) yield* a.run(p.add("bad", { key }))
    yield* sleep(100)
    expect(yield* a.run(deadLetters)).toHaveLength(3)
    yield* a.run(Effect.andThen(p.add("good", { key: "added", after: "1 day" }), p.cancel("cancelled")))
    expect(yield* a.run(deadLetters)).toHaveLength(1)
  })

  story("whose retry is the next task of its serial key, with its idempotency key", function*({ host }) {
    const p = probe({ retry: never }, failsOnce)
    const a = yield* host("a", p.types)
    for (const key of ["bad", "second", "third"]) yield* a.run(p.add(key, { key, serialKey }))
    yield* sleep(2_000)
    yield* a.run(DurableActors.resend((yield* a.run(p.describe("bad", serialKey))).deadLetter))
    yield* sleep(100)
    expect(yield* a.run(p.status("bad", serialKey))).toBe("Waiting")
    yield* sleep(3_000)
    expect(yield* a.run(p.status("bad", serialKey))).toBe("Running")
    yield* sleep(10_000)
    expect([p.ended, p.load.most]).toEqual([["second", "bad", "third"], 1])
    expect(p.keys[2]).toBe(p.keys[0])
  })

  story("whose retry can be cancelled while it waits", function*({ host }) {
    const p = probe({ retry: never }, failsOnce)
    const a = yield* host("a", p.types)
    for (const key of ["bad", "second", "third"]) yield* a.run(p.add(key, { key, serialKey }))
    yield* sleep(2_000)
    yield* a.run(DurableActors.resend((yield* a.run(deadLetters))[0].key))
    yield* sleep(100)
    expect(yield* a.run(p.cancel("bad", serialKey))).toBe(true)
    yield* sleep(10_000)
    expect(p.begun).toEqual(["bad", "second", "third"])
  })
})

it("law 14: the shard of a key never changes", () => {
  const { definition } = probe().task
  expect(new Set(range(1_000).map((n) => shardOf(`${n}`))).size).toBe(16)
  expect(["a", "order-17", "größe", "用户"].map((key) => shardOfKeys({ key, serialKey: "" })).join()).toBe("3,8,15,3")
  expect(shardOfKeys({ key: "other", serialKey: "a" })).toBe(shardOfKeys({ key: "a", serialKey: "" }))
  expect(["a", "b", "c"].map((text) => shardOfAdd(definition, addOf(definition, { text }, {}))).join()).toBe("7,10,2")
})
