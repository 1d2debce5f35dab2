import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Queue, Schedule, Schema } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { DurableQueue } from "effect/workflow"
import { ActorStore, DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { advance } from "synod/lab/testing/DurableActorTest"
import { range, together } from "../actors/stage.js"
import {
  body,
  capturing,
  finish,
  interrupt,
  Job,
  signal,
  sleep,
  start,
  statusAfter,
  story,
  timed,
  wait
} from "./office.js"

const printsOf = (id = Schema.String) =>
  DurableQueue.make({
    name: "Prints",
    payload: { id },
    idempotencyKey: ({ id }) => id.slice(0, 9),
    success: Schema.String,
    error: Schema.String
  })
const Prints = printsOf()
const print = (id) => DurableQueue.process(Prints, { id })
const printing = body(function*(id) {
  return yield* print(id)
})
const worker = (log, work = Effect.succeed, concurrency = 1) =>
  DurableQueue.worker(Prints, ({ id }) => Effect.suspend(() => (log.push(id), work(id))), { concurrency })
const queues = (options = {}, engine = {}) => ({ actors: [ActorQueues.store(options)], engine })

const plain = PersistedQueue.make({ name: "plain", schema: Schema.String, maxAttempts: 2 })
const offer = (value, id = value) => Effect.flatMap(plain, (queue) => queue.offer(value, { id }))
const take = (f = Effect.succeed) => Effect.flatMap(plain, (queue) => queue.take((one) => f(one)))

story("items outlast their host, and are taken in the order of their offers", function*({ host, log }) {
  const a = yield* host("a", printing, queues())
  const ids = ["page", "jam", "cover"]
  for (const id of ids) yield* a.run(Effect.andThen(start(id), Effect.sleep(2_000)))
  yield* a.kill
  const b = yield* host(
    "b",
    [printing, worker(log, (id) => id === "jam" ? Effect.fail(id) : Effect.succeed(id))],
    queues()
  )
  expect(yield* b.run(together(ids, (id) => finish(id)))).toEqual(["page", "failed: jam", "cover"])
  expect(log).toEqual(ids)
})

story("a living worker keeps its item beyond the lease, and a lost one gives it up", function*({ host, log, logged }) {
  const a = yield* host("a", [printing, worker(log, () => Effect.never)], queues({ lease: 3_000 }))
  yield* a.run(Effect.andThen(start(), Effect.sleep(1_000)))
  const b = yield* host("b", [printing, worker(log)], queues({ lease: 3_000 }))
  yield* Effect.sleep(10_000)
  expect(log).toEqual(["a"])
  yield* a.kill
  expect(yield* b.run(finish())).toBe("a")
  expect(logged(/has lost its worker/)).toHaveLength(1)
})

story("an interruption at any moment returns the item at once, and counts no attempt", function*({ host }) {
  const a = yield* host("a", [], queues({ lease: "1 day" }))
  yield* a.run(offer("x"))
  for (const millis of range(8)) {
    yield* a.run(
      Effect.flatMap(Effect.forkChild(take(() => Effect.never)), (one) => Effect.delay(Fiber.interrupt(one), millis))
    )
    yield* Effect.sleep(100)
  }
  yield* a.run(Effect.flip(take(Effect.fail)))
  expect(yield* a.run(Effect.timeout(take(), 5_000))).toBe("x")
})

story("all idle workers of all hosts get items, and no item goes to two", function*({ host, log }) {
  const layers = [printing, worker(log, () => Effect.never, 3)]
  const [a] = yield* together(["a", "b"], (name) => host(name, layers, queues()))
  yield* a.run(Effect.delay(together(range(8), (n) => start(`${n}`)), 3_000))
  yield* Effect.sleep(3_000)
  expect([log.length, new Set(log).size]).toEqual([6, 6])
})

story("an item that no worker can read fails its execution, and is logged", function*({ host, logged }) {
  const other = DurableQueue.worker(printsOf(Schema.Boolean), () => Effect.succeed(""))
  const a = yield* host("a", [capturing(Job).toLayer(({ id }) => print(id)), other], { ...queues(), lostAfter: 60_000 })
  expect(yield* a.run(finish())).toMatch(
    /^died: the item .* of the queue "DurableQueue\/Prints" was given up.*boolean/s
  )
  expect(logged(/^durable actors: the item .* was given up/)).toHaveLength(1)
}, { crashes: true })

story("an item that is too large fails its execution at once", function*({ host }) {
  const large = body(function*() {
    return yield* print("x".repeat(2 ** 20))
  }, capturing(Job))
  const a = yield* host("a", large, queues())
  expect(yield* a.run(finish())).toMatch(/^died: .*cannot be stored.*pass a reference/)
}, { crashes: true })

story("a replay offers no finished item again, and a later execution with the same id does", function*({ host, log }) {
  const layer = body(function*() {
    return (yield* print("x")) + (yield* wait("go"))
  })
  for (const retention of [1_000, "1 day", "1 day"]) {
    const a = yield* host(`a${log.length}`, [layer, worker(log)], queues({ retention }, { retention: 1_000 }))
    yield* a.run(Effect.all([finish(), Effect.delay(signal("go"), 5_000)], { concurrency: 2 }))
    yield* Effect.delay(a.stop, 3_000)
  }
  expect(log).toEqual(["x", "x", "x"])
})

story("an id is taken once within the retention, after which nothing of it is left", function*({ host, keys }) {
  const a = yield* host("a", [], queues({ retention: 5_000 }))
  const [, , first, , , second] = yield* a.run(
    Effect.all([offer("x"), offer("x"), take(), offer("x"), offer("y"), take()])
  )
  expect([first, second]).toEqual(["x", "y"])
  yield* a.run(Effect.all([offer("z"), take()]))
  yield* Effect.sleep(7_000)
  expect(yield* keys("reminders")).toEqual([])
  expect(yield* a.run(Effect.andThen(offer("later", "z"), take()))).toBe("later")
})

story("executions wait for room in a full queue, and one that gives up offers nothing", function*({ host, log }) {
  const layer = body(function*(id) {
    const result = yield* id === "hasty" ? timed(print(id), 2_000, Effect.succeed("late")) : print(id)
    return result + (yield* wait("go"))
  })
  const options = queues({ maxItems: 1 }, { maxRunning: 1 })
  const a = yield* host("a", layer, options)
  for (const id of ["first", "second", "hasty", "doomed"]) yield* a.run(Effect.andThen(start(id), Effect.sleep(1_000)))
  expect(yield* a.run(Effect.andThen(interrupt("doomed"), finish("doomed")))).toBe("interrupted")
  yield* Effect.delay(a.stop, 2_000)
  const b = yield* host("b", [layer, worker(log)], options)
  yield* Effect.sleep(20_000)
  const results = together(["first", "second", "hasty"], (id) => Effect.andThen(signal("go", "!", id), finish(id)))
  expect(yield* b.run(results)).toEqual(["first!", "second!", "late!"])
  expect(yield* statusAfter(b, 1_000, "doomed")).toBe("interrupted")
  expect(log).toEqual(["first", "second"])
})

story("a restart offers an item anew whose result has come after the failure", function*({ host, log, step }) {
  const layer = body(function*() {
    yield* step("first")
    return yield* timed(print("x"), 2_000, Effect.fail("late"))
  })
  const a = yield* host(
    "a",
    [layer, worker(log, (id) => Effect.as(Effect.sleep(log.length < 3 ? 3_000 : 0), id))],
    queues()
  )
  expect(yield* a.run(finish())).toBe("failed: late")
  const { revision } = yield* Effect.delay(
    a.run(ActorWorkflows.previewRestart("Job", "a", { from: "first", undone: [] })),
    3_000
  )
  yield* a.run(ActorWorkflows.restart("Job", "a", { from: "first", undone: [], revision }))
  expect(yield* a.run(finish())).toBe("x")
})

story("a node that only calls checks a waiting execution, and works for it", function*({ host, log, start: launch }) {
  const a = yield* host("a", printing, queues({}, { concurrency: { Job: 1 } }))
  yield* a.run(Effect.all([start("a"), start("b"), Effect.sleep(3_000)]))
  const caller = (layer) =>
    Layer.provideMerge(layer, DurableActors.layerCaller([ActorQueues.store(), ActorWorkflows.engine()]))
  expect(yield* (yield* launch("x", caller(printing))).run(ActorWorkflows.check())).toMatchObject({
    counts: { open: 2, passed: 2 }
  })
  yield* launch("y", caller(worker(log)))
  expect(yield* a.run(finish("b"))).toBe("b")
  expect(log).toEqual(["a", "b"])
})

it.effect("an idle worker lets a month pass on a TestClock", () => {
  const log = []
  const layer = body(function*() {
    yield* sleep("month", "30 days")
    return yield* print("x")
  })
  const node = Layer.provide(
    DurableActors.layer([ActorQueues.store(), ActorWorkflows.engine()]),
    ActorStore.layerMemory
  )
  return Effect.gen(function*() {
    yield* start()
    yield* advance("31 days")
    expect(yield* finish()).toBe("x")
    expect((yield* ActorWorkflows.list()).items).toHaveLength(1)
  }).pipe(Effect.provide(Layer.provideMerge(Layer.merge(layer, worker(log)), node)))
})

it("refuses invalid options", () => {
  for (const options of [{ lease: 0 }, { retention: Infinity }, { maxItems: "9" }, { size: 1 }]) {
    expect(() => ActorQueues.store(options)).toThrow(RangeError)
  }
})

for (const [repair, result] of [["the provider returns", "a"], ["an interruption", "interrupted"]]) {
  story(`a worker that retries shows its execution as stuck, until ${repair}`, function*({ host, log, logged }) {
    let [isUp, calls] = [false, 0]
    const call = (id) => Effect.suspend(() => (calls++, isUp ? Effect.succeed(id) : Effect.fail("the printer is down")))
    const work = (id) => Effect.retry(call(id), Schedule.spaced(1_000))
    const a = yield* host("a", [printing, worker(log, work)], queues())
    const stuck = Effect.map(
      a.run(Effect.delay(DurableActors.DurableActors, 25_000)),
      (node) => JSON.stringify(node.report().stuck)
    )
    yield* a.run(start())
    expect(yield* stuck).toMatch(/key \\"a\\".*the printer is down/)
    expect(logged(/is retried.*the printer is down/s)).not.toEqual([])
    if (result === "a") isUp = true
    else yield* a.run(interrupt("a"))
    expect(yield* a.run(finish())).toBe(result)
    const before = calls
    expect(yield* stuck).not.toMatch(/printer/)
    expect([calls, log]).toEqual([before, ["a"]])
  })
}

/** Thirty workers of the plain queue, which allows two attempts. */
const plainWorkers = (work) =>
  Layer.effectDiscard(Effect.forkScoped(together(range(30), () => Effect.forever(take(work)))))

for (const crashes of [1, 2]) {
  story(`items with two attempts resume together after ${crashes} crashes`, function*({ host, log }) {
    const work = (id) => Effect.map(Effect.sleep(20_000), () => log.push(id))
    const a = yield* host("a", [plainWorkers(work)], queues({ lease: 6_000 }))
    yield* a.run(together(range(30), (n) => offer(String(n))))
    for (const _ of range(crashes)) yield* Effect.delay(a.restart(), 15_000)
    yield* Effect.sleep(35_000)
    expect(log).toHaveLength(30)
  })
}

for (const killers of [["bad"], ["bad", "worse"]]) {
  story(`${killers.length} killers among 20 items cost six crashes each`, function*({ host, log, logged }) {
    const ids = range(20).map(String)
    const kills = yield* Queue.unbounded()
    const kill = Effect.andThen(Effect.delay(Queue.offer(kills, "kill"), 500), Effect.never)
    const work = (id) => killers.includes(id) ? kill : Effect.as(Effect.sleep(8_000), id)
    const a = yield* host("a", [capturing(Job).toLayer(({ id }) => print(id)), worker(log, work, 30)], queues())
    const starts = (id) => log.filter((one) => one === id).length
    yield* Effect.forkChild(Effect.forever(Effect.andThen(Queue.take(kills), a.restart())))
    yield* a.run(together(ids, (id) => start(id)))
    yield* Effect.exit(a.run(together(killers, (id) => start(id))))

    yield* Effect.sleep(80_000)
    const { items } = yield* a.run(ActorWorkflows.list({ trouble: "retries" }))
    expect(items[0].cause).toMatch(/has lost its worker \d times in a row/)
    expect(logged(/for the execution Job\/.* has lost its worker/)).not.toEqual([])

    yield* Effect.sleep(400_000)
    expect(yield* a.run(together(ids, (id) => finish(id)))).toEqual(ids)
    for (const id of killers) expect(yield* a.run(finish(id))).toMatch(/probably kills its process/)
    expect(killers.map(starts)).toEqual(killers.map(() => 6))
    expect(Math.max(...ids.map(starts))).toBeLessThanOrEqual(5)
  })
}

story("a killer is given up also if defects hold its execution, which says why", function*({ host, log }) {
  const kills = yield* Queue.unbounded()
  const kill = Effect.andThen(Effect.delay(Queue.offer(kills, "kill"), 500), Effect.never)
  const a = yield* host("a", [printing, worker(log, () => kill)], queues())
  yield* Effect.forkChild(Effect.forever(Effect.andThen(Queue.take(kills), a.restart())))
  yield* Effect.exit(a.run(start("bad")))
  yield* Effect.sleep(600_000)
  expect(log).toHaveLength(6)
  const { items } = yield* a.run(ActorWorkflows.list({}))
  expect(items).toMatchObject([{ status: "running", cause: expect.stringContaining("probably kills its process") }])
}, { allowsDefect: (defect) => /probably kills its process/.test(String(defect)) })

story("a suspect that outlasts its trial lets the next one begin", function*({ host, log }) {
  const a = yield* host("a", [printing, worker(log, () => Effect.never, 3)], queues({ lease: 6_000 }))
  yield* a.run(together(["x", "y", "z"], (id) => start(id)))
  for (const count of [3, 6, 9, 12]) {
    while (log.length < count) yield* Effect.sleep(500)
    yield* a.restart()
  }
  while (log.length === 12) yield* Effect.sleep(500)
  yield* Effect.sleep(2_000)
  expect(log).toHaveLength(13)
  yield* Effect.sleep(20_000)
  expect(log.slice(12).sort()).toEqual(["x", "y", "z"])
})
