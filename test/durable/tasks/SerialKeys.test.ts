/** A cancellation or a description that gives only the key of a task which also has a serial key. */
import { Clock, Effect, Schedule } from "effect"
import { DurableActors } from "synod"
import { cancelTaskBody } from "synod/durable/inbox/internal/tasks"
import { expect } from "vitest"
import { deadLetters, range, story, together } from "../actors/stage.js"
import { relayOf } from "../inbox/relay.js"
import { makeTable } from "../inbox/table.js"
import { probe } from "./world.js"

const { sleep } = Effect
const refusal = /the task "Probe" with the key "k" has the serial key "ann".*Give its serialKey too/

/** Counts the reads of the rows of actors from now on. */
const countReads = Effect.map(DurableActors.DurableActors, ({ env: { store } }) => {
  const counts = { calls: 0, rows: 0 }
  for (const name of ["get", "scan"]) {
    const read = store[name]
    store[name] = (items) =>
      Effect.map(read(items), (results) => {
        if (items[0]?.table !== "actors") return results
        counts.calls++
        counts.rows += name === "get" ? results.length : results.flatMap(({ rows }) => rows).length
        return results
      })
  }
  return counts
})

story("a call without the serial key is refused until the task has ended", function*({ caller, host }) {
  const retry = Schedule.spaced(10_000)
  const p = probe(
    { retry },
    (_, attempt) => Effect.andThen(sleep(10_000), attempt > 1 ? Effect.void : Effect.fail("no"))
  )
  yield* host("a", p.types)
  const web = yield* caller("web", [p.task])
  yield* web.run(p.add("mail", { key: "k", serialKey: "ann", after: 10_000 }))
  for (const status of ["Delayed", "Running", "Retrying", "Running"]) {
    for (const call of [p.cancel("k"), p.describe("k")]) {
      const { detail, reason } = yield* web.run(Effect.flip(call))
      expect([reason, detail]).toEqual(["Unsupported", expect.stringMatching(refusal)])
    }
    expect(yield* web.run(p.status("k", "ann"))).toBe(status)
    expect(yield* web.run(Effect.all([p.cancel("other"), p.cancel("k", "bob")]))).toEqual([false, false])
    yield* sleep(10_500)
  }
  expect(p.ended).toEqual(["mail"])
  expect(yield* web.run(Effect.all([p.cancel("k"), p.status("k")]))).toEqual([false, "Unknown"])
})

story("a task without a serial key is still found by its key, and the other stays", function*({ host }) {
  const p = probe()
  const a = yield* host("a", p.types)
  yield* a.run(p.add("plain", { key: "k", after: 10_000 }))
  yield* a.run(p.add("serial", { key: "k", serialKey: "ann", after: 10_000 }))
  expect(yield* a.run(Effect.all([p.status("k"), p.cancel("k")]))).toEqual(["Delayed", true])
  expect(yield* a.run(Effect.all([p.cancel("k", "ann"), p.cancel("k")]))).toEqual([true, false])
})

story("a miss in a finalizer does not wait for its timeout", function*({ host }) {
  const p = probe()
  const a = yield* host("a", p.types)
  const start = yield* Clock.currentTimeMillis
  expect(yield* a.run(Effect.uninterruptible(p.cancel("k")))).toBe(false)
  expect((yield* Clock.currentTimeMillis) - start).toBeLessThan(5_000)
})

story("a row of the inbox without the serial key becomes a dead letter", function*({ host }) {
  const p = probe()
  const database = makeTable()
  const a = yield* host("a", [...p.types, relayOf(database)])
  yield* a.run(p.add("mail", { key: "k", serialKey: "ann", after: "1 day" }))
  for (const key of ["k", "other"]) database.add(yield* cancelTaskBody(p.task.definition, { key }))
  yield* sleep(2_000)
  expect(yield* a.run(deadLetters)).toMatchObject([{ tag: "Probe.Cancel", cause: expect.stringMatching(refusal) }])
  expect(yield* a.run(p.status("k", "ann"))).toBe("Delayed")
})

story("only a miss reads the store, and no more for a backlog", function*({ caller, host }) {
  const p = probe()
  yield* host("a", p.types)
  const web = yield* caller("web", [p.task])
  const addMany = (options) => web.run(together(range(200), (n) => p.add("mail", { ...options(n), after: "1 day" })))
  yield* addMany((n) => ({ key: `plain ${n}` }))
  yield* addMany((n) => ({ serialKey: `user ${n}` }))
  const counts = yield* web.run(countReads)
  yield* web.run(Effect.all([p.cancel("plain 1"), p.status("plain 2"), p.cancel("k", "ann")]))
  expect(counts).toEqual({ calls: 0, rows: 0 })
  yield* web.run(p.cancel("k"))
  expect(counts).toEqual({ calls: 1, rows: 16 })
  yield* addMany((n) => ({ key: `k${n}`, serialKey: `user ${n}` }))
  yield* web.run(p.cancel("k"))
  expect(counts).toEqual({ calls: 3, rows: 32 })
})
