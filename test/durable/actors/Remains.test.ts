/** What stays of deleted actors and of expired executions. */
import { Effect, Stream } from "effect"
import * as synod from "synod/durable"
import { Client } from "synod/durable/workflows/internal/client"
import { actorIdOf } from "synod/durable/workflows/internal/execution/data"
import { expect } from "vitest"
import { body, finish, Job, stateOf, story } from "../workflows/office.js"
import { mentions, rowsOf, shopOf } from "./remains.js"

const { DurableActor, DurableActors } = synod
const { Close, close, Order } = shopOf(synod)
const brief = { actors: [Order], engine: { retention: 1_000 }, keyLifetime: 30_000, timeout: 5_000 }
const actorId = Effect.map(Job.executionId({ id: "a" }), (id) => actorIdOf("Job", id))

story("a deleted actor leaves 22 bytes without its id, which continue only its own numbers", function*(office) {
  const a = yield* office.host("a", [], brief)
  expect(yield* a.run(close("ann@example.com"))).toBe(1)
  yield* Effect.sleep(65_000)
  expect(yield* mentions(office.store, "ann@")).toEqual([])
  const rows = yield* rowsOf(office.store, ["actors"])
  expect(rows.map(({ key, value }) => key.length + value.length)).toEqual([22])
  yield* a.stop

  const b = yield* office.host("b", [], brief)
  expect(yield* b.run(Effect.forEach(["ann@example.com", "b", "c", "d", "e"], close))).toEqual([2, 1, 1, 1, 1])
  const events = Effect.flatMap(
    DurableActor.ref(Order, "ann@example.com"),
    (ref) => Stream.runCollect(Stream.take(DurableActor.events(ref, { after: 1 }), 1))
  )
  expect([...yield* b.run(events)]).toEqual([{ number: 2, event: 0 }])
})

story("an actor that a transaction deletes leaves no id, also if it has no events any more", function*(office) {
  const a = yield* office.host("a", [], brief)
  yield* a.run(close("ann@example.com"))
  yield* Effect.sleep(65_000)
  const parts = ["ann@example.com", "bob@example.com"].map((id, events) =>
    DurableActor.part(Order, id, new Close({ events }))
  )
  yield* a.run(DurableActor.transaction(parts))
  yield* Effect.sleep(65_000)
  expect(yield* mentions(office.store, "@example")).toEqual([])
  expect(yield* a.run(Effect.forEach(["ann@example.com", "bob@example.com"], close))).toEqual([2, 2])
})

story("an expired execution leaves no row, and an old waiter sees the next one end", function*(office) {
  const layer = body(function*(id) {
    return yield* office.step(id)
  })
  const a = yield* office.host("a", layer, brief)
  yield* a.run(finish())
  const { event } = yield* a.run(stateOf())
  yield* Effect.sleep(65_000)
  expect(yield* rowsOf(office.store, ["actors", "events", "reminders"])).toEqual([])
  yield* a.stop

  const b = yield* office.host("b", layer, { actors: [Order] })
  yield* b.run(finish())
  const client = new Client(yield* b.run(DurableActors.DurableActors), yield* actorId)
  expect(yield* b.run(Effect.timeout(client.awaitEvent(event, ["end"]), 20_000))).toBeGreaterThan(event)
})
