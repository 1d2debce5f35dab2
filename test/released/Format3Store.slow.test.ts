/** The stores that hosts of 0.3.0 have left. They lack the row `#format`, and the first host upgrades them at once. */
import { Effect, Schema, Stream } from "effect"
import { DurableActor, DurableActors } from "synod/durable"
import { expect } from "vitest"
import { keysOf, story } from "../durable/actors/stage.js"
import { accounts, counters } from "./frozenPrograms.js"
import { thaw } from "./frozenStores.js"

/** What the hosts "a" and "b" have answered before they were killed. The jobs had made their calls, and the reminders waited. */
const answers = [1, 2, 1, 1, 3, 2, 1, 3]
const keyLifetime = 700_000
const program = accounts()

const keysAt = (host, table) =>
  host.run(Effect.flatMap(DurableActors.DurableActors, ({ env }) => keysOf(env.store, table)))

const openings = {
  "a host with another name": ["c", () => Effect.void],
  "a host with the name of a dead one": ["a", () => Effect.void],
  "a restore": ["c", (stage) => stage.restoreBackup],
  "a stop that is longer than keyLifetime": ["c", () => Effect.sleep(2 * keyLifetime)]
}

for (const [how, [name, prepare]] of Object.entries(openings)) {
  story(`each payment counts once, and its key expires, after ${how}`, function*(stage) {
    yield* Effect.andThen(thaw(stage, "6cd13a3/payments"), prepare(stage))
    const host = yield* stage.start(name, program.layer({ keyLifetime }))
    expect(yield* host.run(program.payAll)).toEqual(answers)
    yield* Effect.sleep(10_000)
    const members = yield* keysAt(host, "members")
    expect(members).toContain("#format")
    expect(members.filter((key) => !key.startsWith("#"))).toHaveLength(1)
    expect(yield* keysAt(host, "jobs")).toEqual([])

    // the age of the keys outlasts a restart
    yield* Effect.andThen(Effect.delay(host.stop, 600_000), stage.start(host, program.layer({ keyLifetime })))
    expect(yield* host.run(program.payAll)).toEqual(answers)
    expect(yield* host.run(program.sum)).toBe(32)
    expect(yield* host.run(program.balance("clock"))).toBeGreaterThanOrEqual(3)
    yield* Effect.sleep(120_000)
    const left = yield* Effect.forEach(["keys", "expiry", "reminders", "dead_letters"], (table) => keysAt(host, table))
    // the repeated reminder reports the times of a long stop
    expect(left.map(({ length }) => length)).toEqual([0, 0, 1, Number(how.includes("stop"))])
  })
}

story("a program that has dropped a field serves its actors", function*(stage) {
  const { add, layer } = counters()
  yield* thaw(stage, "6cd13a3/dropped-field")
  const host = yield* stage.start("c", layer)
  expect(yield* host.run(add)).toEqual(Array(8).fill(2))
})

story("collections and indexes work at once, and include the old actors", function*(stage) {
  const collections = { notes: DurableActor.map(Schema.Int, Schema.Int) }
  const { Counter, layer, note } = counters({ legacy: Schema.Int }, { collections, indexes: { n: ({ n }) => n } })
  yield* thaw(stage, "6cd13a3/dropped-field")
  const host = yield* stage.start("c", layer)
  yield* host.run(note)
  expect(yield* Effect.delay(host.run(Stream.runCount(DurableActors.find(Counter, "n", { equals: 1 }))), 2_000)).toBe(8)
  expect((yield* stage.keys("actors")).filter((key) => key.startsWith("%r/"))).toHaveLength(8)
})
