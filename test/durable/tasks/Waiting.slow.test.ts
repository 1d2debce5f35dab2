/** A task that waits is a row. It holds up no other, and keeps what it had as a job. */
import { Clock, Effect, Schedule, Schema } from "effect"
import { DurableActors, Task } from "synod"
import { shardOf } from "synod/durable/tasks/internal/names"
import { describe, expect } from "vitest"
import { operator } from "../actors/cronTasks.js"
import { call, deadLetters, notes, puppet, range, story, together } from "../actors/stage.js"
import { relayOf } from "../inbox/relay.js"
import { makeTable } from "../inbox/table.js"
import { keysOfOneShard, probe } from "./world.js"

const { sleep } = Effect
const hourly = Schedule.spaced("1 hour")
const never = Schedule.recurs(0)
const unlessGood = (text) => text.startsWith("good") ? Effect.void : Effect.fail("HTTP 503")
const figures = Effect.map(DurableActors.DurableActors, (node) => node.figures())
const stuck = Effect.map(Effect.flatMap(operator, (one) => one.report()), (report) => report.stuck)

story("failing tasks take no memory, hold up no other, and are reported after a restart", function*({ host }) {
  const p = probe({ retry: hourly }, unlessGood)
  const settings = { maxOutboxBytes: 2 ** 20, warnAfter: 5_000 }
  const a = yield* host("a", p.types, settings)
  const [healthy, ...serialKeys] = keysOfOneShard(61)
  yield* a.run(together(serialKeys, (serialKey) => p.add("x".repeat(10_000), { serialKey })))
  yield* sleep(20_000)
  yield* a.run(p.add("good", { serialKey: healthy }))
  yield* sleep(100)
  expect([p.begun.length, p.ended, (yield* a.run(figures)).jobs]).toEqual([61, ["good"], 0])
  yield* a.stop
  const b = yield* host("b", p.types, settings)
  yield* sleep(5_000)
  expect(yield* b.run(stuck)).toMatchObject([{ reason: expect.stringMatching(/once: HTTP 503/), tasks: { count: 60 } }])
})

story("a shard whose tasks all wait takes no step, and leaves nothing behind", function*({ host, keys }) {
  const p = probe({ retry: hourly }, unlessGood)
  const a = yield* host("a", p.types)
  for (const key of ["bad", "good"]) yield* a.run(p.add(key, { key, serialKey: "ann" }))
  yield* sleep(5_000)
  const { steps } = yield* a.run(figures)
  yield* sleep(60_000)
  expect([(yield* a.run(figures)).steps, p.begun]).toEqual([steps, ["bad"]])
  yield* a.run(p.cancel("bad", "ann"))
  yield* sleep(5_000)
  expect(p.ended).toEqual(["good"])
  expect([yield* keys("actors"), yield* keys("reminders")]).toEqual([[`Probe/${shardOf("ann")}`], []])
})

story("retries that hang leave room for a first attempt", function*({ host }) {
  const hangs = (text, attempt) => attempt === 1 ? unlessGood(text) : Effect.never
  const p = probe({ retry: Schedule.spaced(1_000) }, hangs)
  const a = yield* host("a", p.types)
  const [healthy, ...keys] = keysOfOneShard(41)
  yield* a.run(together(keys, (key) => p.add(key, { key })))
  yield* sleep(5_000)
  yield* a.run(p.add("good", { key: healthy }))
  yield* sleep(100)
  expect(p.ended).toEqual(["good"])
})

for (const [name, priority, most] of [["keeps its priority", -1, 2], ["does not wait for a backlog", 0, 32]]) {
  story(`a retry ${name}`, function*({ host }) {
    const work = (text, attempt) => text === "mail" && attempt === 1 ? Effect.fail("busy") : sleep(100)
    const p = probe({ concurrency: 1, retry: Schedule.spaced(1_000) }, work)
    const a = yield* host("a", p.types)
    const [key, ...others] = keysOfOneShard(61)
    yield* a.run(p.add("mail", { key, priority }))
    yield* a.run(together(others, (other) => p.add("newsletter", { key: other })))
    yield* sleep(8_000)
    // ten newsletters fit into its delay
    expect(p.ended.indexOf("mail")).toBeGreaterThan(8)
    expect(p.ended.indexOf("mail")).toBeLessThanOrEqual(10 + most)
  })
}

story("retried dead letters wait as rows, in their order", function*({ host }) {
  const p = probe({ retry: never }, (_, attempt) => attempt === 1 ? Effect.fail("410") : sleep(1_000))
  const a = yield* host("a", p.types)
  const texts = range(12).map(String)
  yield* a.run(Effect.forEach(texts, (text) => p.add(text, { serialKey: "ann" })))
  yield* sleep(15_000)
  yield* a.run(Effect.flatMap(deadLetters, Effect.forEach(({ key }) => DurableActors.resend(key))))
  yield* sleep(100)
  expect((yield* a.run(figures)).jobs).toBe(1)
  yield* a.kill
  yield* host("b", p.types)
  yield* sleep(30_000)
  expect([p.ended, new Set(p.keys).size]).toEqual([texts, 12])
}, { seeds: 2 })

story("deploys restart neither the attempts nor a Schedule that reads its error", function*({ host }) {
  const seen = []
  const retry = Schedule.max([Schedule.exponential(1_000), Schedule.recurs(4)]).pipe(
    Schedule.while(({ input }) => Effect.succeed(input.status !== 410))
  )
  const Hook = Task.make("Hook", { payload: {}, retry })
  const types = [Hook.on(function*(_, { attempt }) {
    seen.push([attempt, yield* Clock.currentTimeMillis])
    yield* Effect.fail({ status: 502 + attempt % 2 })
  })]
  let node = yield* host("0", types)
  yield* node.run(Task.add(Hook, {}))
  for (const n of range(8)) {
    yield* sleep(2_500)
    yield* node.stop
    node = yield* host(`${n + 1}`, types)
  }
  expect(seen.map(([attempt]) => attempt)).toEqual([1, 2, 3, 4, 5])
  expect(seen[4][1] - seen[3][1]).toBeGreaterThanOrEqual(8_000)
  expect(yield* node.run(deadLetters)).toHaveLength(1)
})

describe("onGiveUp", () => {
  const hookOf = (onGiveUp) => {
    const log = []
    const Hook = Task.make("Hook", { payload: { text: Schema.String }, retry: Schedule.recurs(1) })
    const note = (line) => Effect.sync(() => log.push(line))
    const behavior = Hook.on(({ text }) => Effect.andThen(note(text), unlessGood(text)), {
      onGiveUp: ({ text }, { cause }) => Effect.andThen(note(`${text} is given up: ${cause}`), onGiveUp(log))
    })
    const add = Effect.forEach(["bad", "good"], (text) => Task.add(Hook, { text }, { serialKey: "ann" }))
    return { add, log, types: [behavior] }
  }
  const givenUp = "bad is given up: HTTP 503"

  story("runs before the next task of the serial key, and the dead letter stays", function*({ host }) {
    const { add, log, types } = hookOf(() => sleep(500))
    const a = yield* host("a", types)
    yield* a.run(add)
    yield* sleep(5_000)
    expect(log).toEqual(["bad", "bad", givenUp, "good"])
    expect((yield* a.run(deadLetters)).map(({ cause }) => cause)).toEqual(["HTTP 503"])
  }, { seeds: 3 })

  story("runs again after a failure and after a crash", function*({ host }) {
    const { add, log, types } = hookOf(({ length }) => length === 3 ? Effect.fail("down") : sleep(5_000))
    const a = yield* host("a", types)
    yield* a.run(add)
    yield* sleep(2_000)
    yield* a.kill
    yield* host("b", types)
    yield* sleep(30_000)
    expect(log).toEqual(["bad", "bad", givenUp, givenUp, givenUp, "good"])
  })
})

story("the keys of its calls last while it waits", function*({ host }) {
  const Bank = puppet("Bank")
  const credit = (_, attempt) =>
    Effect.andThen(call(Bank, "ann", "note paid", { once: "pay" }), attempt === 1 ? Effect.fail("x") : Effect.void)
  const p = probe({ retry: Schedule.spaced("50 hours") }, credit)
  const types = [...p.types, Bank]
  const a = yield* host("a", types, { lostAfter: "4 hours", timeout: "1 hour" })
  yield* a.run(p.add("pay"))
  yield* sleep("51 hours")
  expect([p.ended, yield* a.run(notes(Bank, "ann"))]).toEqual([["pay"], ["paid"]])
})

story("the keys of its calls last while it is a dead letter", function*({ host }) {
  const Bank = puppet("Bank")
  let isDown = true
  const credit = () =>
    Effect.andThen(call(Bank, "ann", "note paid", { once: "pay" }), isDown ? Effect.fail("x") : Effect.void)
  const p = probe({ retry: Schedule.max([Schedule.spaced("1 hour"), Schedule.recurs(1)]) }, credit)
  const a = yield* host("a", [...p.types, Bank], { lostAfter: "4 hours", timeout: "1 hour" })
  yield* Effect.andThen(a.run(p.add("pay")), sleep("51 hours"))
  isDown = false
  const [{ key }] = yield* a.run(deadLetters)
  yield* Effect.andThen(a.run(DurableActors.resend(key)), sleep(1_000))
  expect([p.ended, yield* a.run(notes(Bank, "ann"))]).toEqual([["pay"], ["paid"]])
})

describe("an at-most-once task that was cut off does not begin again", () => {
  const cutOff = [expect.objectContaining({ cause: expect.stringContaining("its attempt was cut off") })]

  story("if the next owner cannot read the inbox", function*({ host, launch }) {
    const p = probe({ atMostOnce: true }, () => Effect.never)
    const database = makeTable()
    const types = [...p.types, relayOf(database, 3_600_000)]
    const a = yield* host("a", types)
    yield* a.run(p.add("charge", { key: "a" }))
    yield* sleep(1_000)
    yield* a.kill
    const b = yield* launch("b", DurableActors.layer(types))
    database.faults.rate = 1
    yield* sleep(30_000)
    database.faults.rate = 0
    yield* sleep(20_000)
    expect([p.begun, yield* b.run(deadLetters)]).toEqual([["charge"], cutOff])
  })

  story("if the next owner cannot read its payload", function*({ host }) {
    const earlier = Task.make("Probe", { payload: { text: Schema.Literal("other") }, atMostOnce: true })
    const rolledBack = [earlier.on(() => Effect.void)]
    const p = probe({ payload: { text: Schema.Literals(["other", "charge"]) }, atMostOnce: true }, () => Effect.never)
    yield* (yield* host("o", rolledBack)).stop
    const a = yield* host("a", p.types)
    yield* a.run(p.add("charge"))
    yield* sleep(1_000)
    yield* a.kill
    const b = yield* host("b", rolledBack)
    yield* sleep(30_000)
    yield* b.stop
    const c = yield* host("c", p.types)
    yield* sleep(20_000)
    expect([p.begun, yield* c.run(deadLetters)]).toEqual([["charge"], cutOff])
  })
})

describe("retries that hang leave room to a first attempt", () => {
  const limits = [["outboxCapacity", 8, 0], ["maxOutboxBytes", 800_000, 10_000]] as const
  for (const [option, limit, length] of limits) {
    story(`if ${option} narrows the window`, function*({ host }) {
      const work = (text, attempt) =>
        text === "healthy" ? Effect.void : attempt === 1 ? Effect.fail("down") : Effect.never
      const p = probe({ retry: Schedule.spaced(10_000) }, work)
      const a = yield* host("a", p.types, { [option]: limit })
      const [key, ...others] = keysOfOneShard(21)
      for (const other of others) yield* a.run(p.add(other + "x".repeat(length), { key: other }))
      yield* sleep(15_000)
      yield* a.run(p.add("healthy", { key }))
      yield* sleep(3_000)
      expect(p.ended).toEqual(["healthy"])
    })
  }
})
