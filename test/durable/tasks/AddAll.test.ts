/** Many tasks in one call, and delays that count from a commit in SQL. */
import { Clock, Effect } from "effect"
import { Task } from "synod"
import { addTaskBody } from "synod/durable/inbox/internal/tasks"
import { expect } from "vitest"
import { range, story } from "../actors/stage.js"
import { relayOf } from "../inbox/relay.js"
import { makeTable } from "../inbox/table.js"
import { probe } from "./world.js"

const itemsOf = (count) => range(count).map((n) => ({ payload: { text: `${n}` } }))

story("addAll stores nothing if one item is invalid", function*({ host }) {
  const p = probe()
  const a = yield* host("a", p.types, { maxStepBytes: 20_000 })
  const invalid = [
    { payload: { text: 1 } },
    { payload: { text: "" }, key: "" },
    { payload: { text: "x".repeat(11_000) } }
  ]
  for (const item of invalid) {
    expect((yield* a.run(Effect.exit(Task.addAll(p.task, [...itemsOf(300), item]))))._tag).toBe("Failure")
  }
  yield* Effect.sleep(1_000)
  expect(p.begun).toEqual([])
})

let commits = 0
const counting = (store) => ({ ...store, commit: (batches) => (commits++, store.commit(batches)) })

story("addAll shares its commits, and stays below maxCalls", function*({ host }) {
  const p = probe()
  const a = yield* host("a", p.types, { maxCalls: 200 })
  const before = commits
  const items = itemsOf(500).map((item, n) => ({ ...item, serialKey: `${n % 50}`, after: "1 hour" }))
  yield* a.run(Task.addAll(p.task, items))
  expect(commits - before).toBeLessThan(100)
}, { wrap: counting })

for (const skew of [0, 3_600_000, -3_600_000]) {
  story(`\`after\` counts from the commit, if the database is ${skew} ms ahead`, function*({ host }) {
    const clock = yield* Clock.clockWith(Effect.succeed)
    const now = () => clock.currentTimeMillisUnsafe()
    const database = makeTable(21, () => now() + skew)
    const delays = []
    const p = probe({}, () => Effect.sync(() => delays.push(now() - committedAt)))
    const transaction = database.begin()
    transaction.insert(yield* addTaskBody(p.task.definition, { text: "x" }, { after: 12_000 }))
    yield* Effect.sleep(3_000)
    transaction.commit()
    const committedAt = now()
    yield* Effect.sleep(8_000)
    yield* host("a", [...p.types, relayOf(database)])
    yield* Effect.sleep(20_000)
    expect(delays.map((millis) => Math.floor(millis / 1_000))).toEqual([12])
  })
}
