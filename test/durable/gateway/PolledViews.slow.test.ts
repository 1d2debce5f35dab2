import { Clock, Effect, Fiber, Option, Schema, Scope, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { makeFeeds } from "synod/durable/gateway/internal/feeds/Feeds"
import { incrementalReader, viewReader } from "synod/durable/gateway/internal/feeds/readers"
import { expect } from "vitest"
import { ask, tell } from "../actors/bank.js"
import { story } from "../actors/stage.js"

class Put extends Actor.Message("Put", { n: Schema.Int }) {}
class Get extends Actor.Request("Get", { success: Schema.Int }) {}
class Own extends Actor.Request("Own", { success: Schema.Int }) {}

const numeric = { state: Schema.Int, initial: () => 0 }
const Cell = DurableActor.make("Cell", { ...numeric, messages: [Put, Get], indexes: { n: (n) => n } })
  .on({ Put: (_, { n }) => n, Get: (n) => Actor.reply(n, n) })

const count = (stream) => Effect.map(Stream.runCollect(stream), ({ length }) => length)

const sources = {
  "calls an actor of Cell": ask(Cell, "c", new Get()),
  "reads the index n of Cell": count(DurableActors.find(Cell, "n")),
  "lists the ids of Cell": count(DurableActors.ids(Cell)),
  "reads a stored state of Cell": DurableActor.ref(Cell, "c").pipe(
    Effect.flatMap(DurableActor.stateJson),
    Effect.map((json) => Number(Option.isSome(json)))
  )
}

for (const [reason, source] of Object.entries(sources)) {
  story(`a view that ${reason} stays current, and is polled only while it is watched`, function*(stage) {
    let reads = 0
    const Board = DurableActor.make("Board", { ...numeric, messages: [Get, Own] }).on({
      Get: () => Effect.map(Effect.orDie(source), (n) => (reads++, Actor.reply(n, 0))),
      Own: () => Effect.sync(() => (reads++, Actor.reply(0, 0)))
    })
    const host = yield* stage.host("a", [Board, Cell], { sleepAfter: 1_000 })
    const gateway = yield* stage.caller("g", [Board, Cell])
    const feeds = yield* gateway.run(Scope.provide(makeFeeds({}), yield* Effect.scope))
    const feed = yield* feeds.open({ type: Board, id: "x", encodeEvent: String })
    const watch = function*(readerOf, request) {
      const [seen, { next }] = [[], readerOf(feed, { request, key: request._tag, encode: String })]
      const take = Effect.map(Effect.suspend(next), (updates) => updates.forEach(({ json }) => seen.push(json)))
      return { seen, fiber: yield* Effect.forkChild(Effect.forever(take)) }
    }
    const own = yield* watch(incrementalReader, new Own())
    const watchers = [yield* watch(viewReader, new Get()), yield* watch(incrementalReader, new Get())]
    yield* Effect.sleep(10_000)
    expect(stage.logged(/is polled/)).toEqual([expect.stringMatching(`Get of Board .*${reason}`)])
    yield* Effect.all([host.restart(), Effect.sleep(20_000)])
    yield* Effect.all([gateway.run(tell(Cell, "c", new Put({ n: 1 }))), Effect.sleep(4_000)])
    expect([own, ...watchers].map(({ seen }) => seen)).toEqual([["0"], ["0", "1"], ["0", "1"]])
    for (const { fiber } of watchers) yield* Fiber.interrupt(fiber)
    yield* Effect.sleep(4_000)
    reads = 0
    yield* Effect.sleep(20_000)
    expect(reads).toBe(0)
  })
}

story("a view with apply stays current if it reads another actor only after an event", function*(stage) {
  const Board = DurableActor.make("Board", { ...numeric, messages: [Put, Get], events: Schema.Int }).on((self) => ({
    Put: (_, { n }) => (self.publish(n), n),
    Get: (own) =>
      own === 0 ? Actor.reply(0, own) : Effect.map(Effect.orDie(ask(Cell, "c", new Get())), (n) => Actor.reply(n, own))
  }))
  const host = yield* stage.host("a", [Board, Cell])
  const feeds = yield* host.run(Scope.provide(makeFeeds({}), yield* Effect.scope))
  const feed = yield* feeds.open({ type: Board, id: "x", encodeEvent: String })
  const [seen, { next }] = [[], incrementalReader(feed, { request: new Get(), key: "", encode: String })]
  yield* Effect.forkChild(Effect.forever(Effect.map(Effect.suspend(next), (updates) => seen.push(updates))))
  yield* Effect.sleep(500)
  yield* host.run(Effect.all([tell(Board, "x", new Put({ n: 1 })), tell(Cell, "c", new Put({ n: 7 }))]))
  yield* Effect.sleep(35_000)
  expect(seen.flat().at(-1).json).toBe("7")
})

const clocks = {
  Clock: () => Effect.map(Clock.currentTimeMillis, (now) => Actor.reply(Math.floor(now), 0)),
  // oxlint-disable-next-line house/no-wall-clock -- the simulation replaces it
  Date: () => Actor.reply(Number(new Date()), 0)
}

for (const [name, handler] of Object.entries(clocks)) {
  story(`a view that reads the ${name} is reported and polled`, function*(stage) {
    const Board = DurableActor.make("Board", { ...numeric, messages: [Get] }).on({ Get: handler })
    const host = yield* stage.host("a", [Board])
    const feeds = yield* host.run(Scope.provide(makeFeeds({}), yield* Effect.scope))
    const feed = yield* feeds.open({ type: Board, id: "x" })
    const { next } = viewReader(feed, { request: new Get(), key: "", encode: String })
    const [[first], [second]] = [yield* next(), yield* Effect.timeout(next(), 5_000)]
    expect(second.json - first.json).toBeGreaterThanOrEqual(3_000)
    expect(stage.logged(/is polled .* reads the time/)).toHaveLength(1)
  })
}

story("a view that waits for anything but its collections is polled", function*(stage) {
  const { map } = DurableActor
  let outside = 0
  const reads = {}
  const database = Effect.map(Effect.sleep(1), () => outside)
  const views = {
    rows: (rows) => Effect.as(Effect.all([rows.get(1), rows.range({ limit: 9 })]), 0),
    database: () => database,
    promise: () => Effect.promise(async () => outside),
    both: (rows) => Effect.andThen(rows.get(2), database),
    together: (rows) => Effect.zipWith(rows.get(3), database, (_, value) => value, { concurrent: true })
  }
  const Board = DurableActor.make("Board", {
    ...numeric,
    messages: [Put, Get],
    collections: { rows: map(Schema.Int, Schema.Int) }
  }).on((self) => ({
    Put: (own, { n }) => (self.collections.rows.set(n, n), own),
    Get: (own) => {
      reads[self.id] = (reads[self.id] ?? 0) + 1
      return Effect.map(views[self.id](self.collections.rows), (n) => Actor.reply(n, own))
    }
  }))
  const host = yield* stage.host("a", [Board])
  for (const id of Object.keys(views)) yield* host.run(tell(Board, id, new Put({ n: 1 })))
  yield* host.restart()
  const feeds = yield* host.run(Scope.provide(makeFeeds({}), yield* Effect.scope))
  const seen = {}
  for (const id of Object.keys(views)) {
    const { next } = viewReader(yield* feeds.open({ type: Board, id }), { request: new Get(), key: "", encode: String })
    const take = Effect.map(Effect.suspend(next), (updates) => updates.forEach(({ json }) => seen[id] = json))
    yield* Effect.forkChild(Effect.forever(take))
  }
  yield* Effect.sleep(10_000)
  outside = 1
  yield* Effect.sleep(4_000)
  expect([seen, reads.rows]).toEqual([{ rows: "0", database: "1", promise: "1", both: "1", together: "1" }, 1])
})
