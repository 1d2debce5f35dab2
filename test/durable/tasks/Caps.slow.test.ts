/** Failing tasks stay in memory, so a shard has caps on their number and their size. */
import { Effect, Schedule } from "effect"
import { expect } from "vitest"
import { operator } from "../actors/cronTasks.js"
import { story, together } from "../actors/stage.js"
import { keysOfOneShard, probe } from "./world.js"

const { sleep } = Effect
const report = Effect.flatMap(operator, (one) => one.report())
const failing = (options = {}) =>
  probe(
    { retry: Schedule.spaced("1 hour"), ...options },
    (text) => text.startsWith("good") ? Effect.void : Effect.fail("410")
  )

story("large failing tasks stop no others while the outbox is mostly empty", function*({ host }) {
  const p = failing()
  const a = yield* host("a", p.types, { maxOutboxBytes: 2 ** 20 })
  const [other, ...keys] = keysOfOneShard(11)
  for (const key of keys) yield* a.run(p.add("x".repeat(10_000), { key }))
  yield* a.run(p.add("good", { key: other }))
  yield* sleep(5_000)
  expect([p.begun.length, p.ended]).toEqual([11, ["good"]])
})

const caps = [["number", 512, "x", {}], ["size", 13, "x".repeat(10_000), { maxOutboxBytes: 2 ** 20 }]]

for (const [cap, count, text, settings] of caps) {
  story(`at the cap on their ${cap}, an urgent task starts, and the cause is named`, function*({ host, logged }) {
    const p = failing({ concurrency: 20 })
    const a = yield* host("a", p.types, { warnAfter: 5_000, ...settings })
    const [plain, urgent, ...keys] = keysOfOneShard(count + 2)
    yield* a.run(together(keys, (key) => p.add(text, { key })))
    yield* sleep(20_000)
    yield* a.run(p.add("good", { key: plain }))
    yield* a.run(p.add("good and urgent", { key: urgent, priority: -1 }))
    yield* sleep(15_000)
    expect(p.ended).toEqual(["good and urgent"])
    expect((yield* a.run(report)).backlogs).toMatchObject([{ name: "Probe", waiting: 1, failing: count }])
    expect([logged(/are held back .* await a retry/).length, logged(/concurrency slot/)]).toEqual([1, []])
    yield* a.run(p.cancel(keys[0]))
    yield* sleep(2_000)
    expect([p.ended.length, (yield* a.run(report)).backlogs]).toEqual([2, []])
  }, { seeds: 1 })
}
