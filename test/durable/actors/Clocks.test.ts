import { Cron, Effect } from "effect"
import { DurableActors } from "synod"
import * as Choice from "synod/core/Choice"
import { nextTime, scheduleOf } from "synod/durable/actors/internal/reminders/schedules"
import { reminderRow } from "synod/durable/actors/internal/rows/records"
import { ordered, timeOf } from "synod/durable/actors/internal/rows/rowKeys"
import { it, Nodes } from "synod/testing"
import { expect } from "vitest"
import { alone, ask } from "./bank.js"
import { all, Do, Read, worker } from "./worker.js"

it("the key of a time sorts like it, and gives it back", () => {
  const choice = Choice.random(1)
  const drawn = Array.from(
    { length: 500 },
    () => (choice.below(2_001, "digits") - 1_000) * 10 ** choice.below(12, "size")
  )
  const times = [-1e15, -1, 0, 1, 8.64e15, ...drawn]
  expect(times.map(ordered).sort().map(timeOf)).toEqual(times.sort((a, b) => a - b))
})

it.each(["0 0 */2 * 1", "0 0 13 * 5", "0 0 1-7 * */3", "30 8 * * 1"])("a stored Cron %s keeps its times", (text) => {
  const cron = Cron.parseUnsafe(text, "UTC")
  const row = { type: "", id: "", name: "", repeat: scheduleOf({ cron }, 0)[1], message: undefined }
  const { repeat } = reminderRow.decode(reminderRow.encode(row))
  for (let time = 0, left = 10; left > 0; left--) {
    const next = Cron.next(cron, new Date(time)).getTime()
    expect(nextTime(repeat, time, time)).toBe(next)
    time = next
  }
})

it.sim(
  "reminders fire and keys expire while the time of day is negative",
  { seeds: 1 },
  Effect.gen(function*() {
    const Worker = worker()
    const node = yield* (yield* Nodes.make()).start("a", alone([Worker], { keyLifetime: 2_000 }))
    const perform = (what, options?) => node.run(ask(Worker, "x", new Do({ what }), options))
    yield* node.skew({ offsetMillis: -59_500 })
    yield* Effect.andThen(perform("remind once", { key: "k" }), perform("cron cron"))
    expect((yield* node.run(all(DurableActors.reminders))).map(({ due }) => due < new Date(0))).toEqual([true, true])
    yield* Effect.sleep(6_000)
    expect(yield* node.run(ask(Worker, "x", new Read()))).toEqual(["cron", "once"])
    yield* perform("cancel cron", { key: "k" })
  })
)
