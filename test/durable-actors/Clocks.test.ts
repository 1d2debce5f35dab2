import { Effect } from "effect"
import { DurableActors } from "synod"
import * as Choice from "synod/core/Choice"
import { ordered, timeOf } from "synod/services/internal/durable/rowKeys"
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

it.sim(
  "reminders fire and keys expire while the time of day is negative",
  { seeds: 1 },
  Effect.gen(function*() {
    const Worker = worker()
    const node = yield* (yield* Nodes.make()).start("a", alone([Worker], { keyLifetime: 2_000 }))
    const perform = (what, options?) => node.run(ask(Worker, "x", new Do({ what }), options))
    yield* node.skew({ offsetMillis: -59_500 })
    yield* Effect.zipRight(perform("remind once", { key: "k" }), perform("cron cron"))
    expect((yield* node.run(all(DurableActors.reminders))).map(({ due }) => due < new Date(0))).toEqual([true, true])
    yield* Effect.sleep(6_000)
    expect(yield* node.run(ask(Worker, "x", new Read()))).toEqual(["cron", "once"])
    yield* perform("cancel cron", { key: "k" })
  })
)
