/** What the items of a queue cost, in counts, and how workers take ahead. */
import { Effect, Fiber, Schema } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import { expect } from "vitest"
import { sized } from "../../scale.js"
import { range, story, together } from "../actors/stage.js"

const types = [ActorQueues.store()]
const queueOf = (maxAttempts = 10) => {
  const made = PersistedQueue.make({ name: "items", schema: Schema.Number, maxAttempts })
  return {
    offer: (n, id?) => Effect.flatMap(made, (queue) => queue.offer(n, id === undefined ? undefined : { id })),
    take: (f = Effect.succeed) => Effect.flatMap(made, (queue) => queue.take((n) => f(n)))
  }
}
const { offer, take } = queueOf()

/** Runs `f` for each number below `count`, with 64 in flight. */
const inFlight = (count, f) =>
  together(
    range(64),
    (lane) => Effect.forEach(range(Math.ceil((count - lane) / 64)), (turn) => f(64 * turn + lane), { discard: true })
  )

/** `reads` counts the calls that read rows of collections, and `rows` what they have asked for or found. */
const total = { commits: 0, reads: 0, rows: 0 }

const countRead = (keys) => {
  const rows = keys.filter((key) => key.startsWith("%r/")).length
  total.reads += Number(rows > 0)
  total.rows += rows
}

const wrap = (store) => ({
  ...store,
  commit: (batches) =>
    Effect.tap(
      store.commit(batches),
      () => Effect.sync(() => total.commits += Number(batches.some((one) => one.writes.length > 0)))
    ),
  get: (keys) =>
    Effect.tap(Effect.delay(store.get(keys), 1), () => Effect.sync(() => countRead(keys.map(({ key }) => key)))),
  scan: (ranges) =>
    Effect.tap(
      Effect.delay(store.scan(ranges), 1),
      (pages) =>
        Effect.sync(() => countRead(pages.flatMap(({ rows }, i) => [ranges[i].after, ...rows.map(([key]) => key)])))
    )
})

const options = { wrap, partitions: 1, maxTurns: 100_000_000 }

const figuresOf = (node) => Effect.map(node.run(DurableActors.DurableActors), ({ figures }) => figures())

/** Returns the costs of one of `count` items. */
const costOf = function*(node, count, effect) {
  const before = { ...total, steps: (yield* figuresOf(node)).steps }
  yield* node.run(effect)
  const after = { ...total, steps: (yield* figuresOf(node)).steps }
  return Object.fromEntries(Object.keys(after).map((name) => [name, (after[name] - before[name]) / count]))
}

for (const hasIds of [false, true]) {
  story(
    `items ${hasIds ? "with" : "without"} ids share their reads and commits, and take two steps`,
    function*({ host }) {
      const node = yield* host("a", types)
      const offers = (from) => inFlight(640, (n) => offer(n, hasIds ? `id ${from + n}` : undefined))
      const both = (from) => Effect.all([offers(from), inFlight(640, () => take())], { concurrency: 2 })
      yield* node.run(Effect.andThen(offers(0), both(2_000)))
      const cost = yield* costOf(node, 640, both(4_000))
      expect(cost.reads).toBeLessThan(0.07)
      expect(cost.commits).toBeLessThan(0.1)
      // the first and the last item of each worker take more
      expect(cost.steps).toBeLessThan(2.4)
    },
    options
  )
}

story("a worker in Effect.forever takes one step for an item", function*({ host }) {
  const node = yield* host("a", types)
  yield* node.run(Effect.forEach(range(200), (n) => offer(n)))
  const last = Effect.filterOrFail(take(), (n) => n < 199)
  const cost = yield* costOf(node, 200, Effect.ignore(Effect.forever(last)))
  expect(cost.steps).toBeLessThan(1.1)
}, options)

story("a lone item costs about one read and three commits", function*({ host }) {
  const node = yield* host("a", types)
  yield* node.run(Effect.andThen(inFlight(640, offer), inFlight(640, () => take())))
  const lone = (n) => Effect.delay(Effect.andThen(offer(n), take()), 10)
  const cost = yield* costOf(node, 20, Effect.forEach(range(20), lone))
  expect(cost.reads).toBeLessThanOrEqual(1.1)
  expect(cost.commits).toBeLessThanOrEqual(3.1)
}, options)

story("ten times the backlog costs an item no more reads, and no more memory", function*({ host }) {
  const maxAwakeBytes = sized(2 ** 22, undefined)
  const costs = []
  let [node, waiting] = [yield* host("a", types, { maxAwakeBytes }), 0]
  for (const backlog of sized([768, 7_680], [10_000, 100_000])) {
    yield* node.run(inFlight(backlog - waiting, offer))
    yield* node.stop
    node = yield* host(node, types, { maxAwakeBytes })
    costs.push(yield* costOf(node, 512, inFlight(512, () => take())))
    waiting = backlog - 512
    const { hosting } = yield* node.run(DurableActors.DurableActors)
    expect(hosting.awake.bytes).toBeLessThan(maxAwakeBytes ?? 2 ** 25)
  }
  const [few, many] = costs
  expect(few.reads).toBeLessThan(0.07)
  expect(many.reads).toBeLessThanOrEqual(few.reads)
  // an item has four rows, and the last read has gone ahead
  expect(many.rows).toBeLessThan(6)
}, { ...options, timeout: sized(undefined, 600_000) })

const takeInLoop = (count, queue = { take }) => Effect.forEach(range(count), () => queue.take())

story(
  "an item that was taken ahead goes to the next worker, or back to its place with all its attempts",
  function*({ host }) {
    const node = yield* host("a", types)
    const twice = queueOf(2)
    yield* node.run(Effect.forEach(range(60), (n) => offer(n)))
    expect(yield* node.run(takeInLoop(20, twice))).toEqual(range(20))
    expect(yield* node.run(takeInLoop(20, twice))).toEqual(range(40).slice(20))
    yield* Effect.sleep(100)
    expect(yield* node.run(Effect.flip(twice.take(Effect.fail)))).toBe(40)
    yield* Effect.sleep(5_000)
    expect(yield* node.run(twice.take())).toBe(40)
  },
  options
)

for (const role of ["host", "caller"]) {
  story(`a ${role} that stops right after its loop leaves no item leased`, function*(stage) {
    if (role === "caller") yield* stage.host("h", types)
    const node = yield* stage[role]("a", types)
    yield* node.run(Effect.forEach(range(30), (n) => offer(n)))
    yield* node.run(takeInLoop(20))
    yield* node.stop
    const next = yield* stage.host("b", types)
    expect(yield* next.run(take())).toBe(20)
  }, options)
}

story("an item with one attempt is never taken ahead", function*({ host }) {
  const node = yield* host("a", types)
  const once = queueOf(1)
  yield* node.run(Effect.forEach(range(30), (n) => offer(n)))
  yield* node.run(takeInLoop(20, once))
  yield* node.kill
  const next = yield* host("b", types)
  expect(yield* next.run(once.take())).toBe(20)
}, options)

story("busy workers that are interrupted leave each other item ready", function*({ host }) {
  const node = yield* host("a", types)
  const done = []
  yield* node.run(inFlight(640, offer))
  const workers = together(range(8), () => Effect.forever(take((n) => Effect.sync(() => void done.push(n)))))
  yield* node.run(Effect.flatMap(Effect.forkChild(workers), (fiber) => Effect.delay(Fiber.interrupt(fiber), 101)))
  expect(done.length).toBeLessThan(600)
  const rest = yield* node.run(Effect.timeout(takeInLoop(640 - done.length), 10_000))
  expect([...done, ...rest].toSorted((a, b) => a - b)).toEqual(range(640))
}, options)
