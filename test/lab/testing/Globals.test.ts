/* oxlint-disable eslint/no-restricted-imports, eslint/no-restricted-properties, house/no-wall-clock -- what plain JavaScript reads is the subject */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import * as NodeTimers from "node:timers"
import * as NodeTimersPromises from "node:timers/promises"
import { SchemaChange } from "synod"
import { borrow } from "synod/lab/testing/internal/Globals"
import * as Nodes from "synod/lab/testing/Nodes"
import { Deterministic } from "synod/testing"

const present = () => [
  Date,
  Date.now,
  Temporal.Now.instant,
  performance.now,
  process.hrtime,
  process.nextTick,
  Math.random,
  crypto.randomUUID,
  crypto.getRandomValues,
  queueMicrotask,
  setTimeout,
  setInterval,
  setImmediate,
  clearTimeout,
  clearInterval,
  clearImmediate,
  AbortSignal.timeout,
  NodeTimers.setTimeout,
  NodeTimersPromises.setTimeout
]

it("the last user of the globals restores the original functions", () => {
  const before = present()
  const [first, second] = [borrow(), borrow()]
  const during = present()
  expect(during.filter((value, i) => value === before[i])).toEqual([])
  first()
  first()
  expect(present().every((value, i) => value === during[i])).toBe(true)
  second()
  expect(present().every((value, i) => value === before[i])).toBe(true)
  expect(Object.hasOwn(performance, "now")).toBe(false)
})

it("all of Temporal.Now shows the clock of the running node", async () => {
  const { Now } = Temporal
  const read = Effect.sync(() =>
    [
      Now.instant(),
      Now.zonedDateTimeISO("+02:00"),
      Now.plainDateTimeISO("UTC"),
      Now.plainDateISO("-02:00"),
      Now.plainTimeISO("UTC"),
      Now.zonedDateTimeISO().timeZoneId
    ].map(String)
  )
  const program = Effect.gen(function*() {
    const node = yield* (yield* Nodes.make()).start("a", Layer.empty)
    yield* Effect.sleep("1 day")
    yield* node.skew({ offsetMillis: 5_000 })
    return [(yield* read)[0], ...yield* node.run(read)]
  })
  const { exit } = await Effect.runPromise(Deterministic.run(Effect.scoped(program), { seed: 1 }))
  expect(Effect.runSync(exit)).toEqual([
    "1970-01-02T00:00:00Z",
    "1970-01-02T00:00:05Z",
    "1970-01-02T02:00:05+02:00[+02:00]",
    "1970-01-02T00:00:05",
    "1970-01-01",
    "00:00:05",
    Now.timeZoneId()
  ])
})

it("Temporal.Now shows the real time outside of a run", () => {
  const giveBack = borrow()
  const { year } = Temporal.Now.plainDateISO()
  giveBack()
  expect(year).toBeGreaterThan(2_000)
})

it("a default that reads the clock is no constant on virtual time either, and finding that out takes no time", async () => {
  const withDefault = (value: () => number) =>
    Schema.Int.pipe(
      Schema.withDecodingDefaultType(Effect.sync(value)),
      Schema.withConstructorDefault(Effect.sync(value))
    )
  const program = Effect.sync(() => {
    const before = Date.now()
    const { type } = SchemaChange.describe(Schema.Struct({ a: withDefault(() => 7), b: withDefault(() => Date.now()) }))
    return [type, Date.now() - before]
  })
  const { exit } = await Effect.runPromise(Deterministic.run(program, { seed: 1 }))
  expect(Effect.runSync(exit)).toEqual([["struct", ["a", "int", 0, "07"], ["b", "int", 0, null]], 0])
})
