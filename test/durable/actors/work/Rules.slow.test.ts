import { expect } from "@effect/vitest"
import { Clock, Effect, Fiber, Layer, Schema } from "effect"
import { DurableQueue } from "effect/workflow"
import { DurableActor, DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { body, finish, Job, start, story } from "../../workflows/office.js"
import { range, together } from "../stage.js"
import { forEachKind, kinds } from "./kinds.js"

const ids = (prefix, count) => range(count).map((n) => `${prefix}${n}`)
const slow = (id) => Effect.sleep(id.startsWith("slow") ? 20_000 : 0)
const beginAll = (node, kind, all) => node.run(together(all, kind.begin))
const allDone = (node, kind, all) => Effect.map(node.run(together(all, kind.isDone)), (each) => each.every(Boolean))
const timeOf = (effect) =>
  Effect.gen(function*() {
    const since = yield* Clock.currentTimeMillis
    yield* effect
    return (yield* Clock.currentTimeMillis) - since
  })

for (const inTurns of [false, true]) {
  const order = inTurns ? "one after the other" : "together"
  const settings = { handoverTimeout: 30_000, inTurns }

  forEachKind(
    `a stop whose layers close ${order} lets work end, and new work runs elsewhere at once`,
    function*(stage) {
      const { host, interrupted, kind, logged, started } = stage
      const a = yield* host("a", slow, settings)
      yield* beginAll(a, kind, ids("slow", 4))
      yield* Effect.sleep(1_000)
      const b = yield* host("b", slow, settings)
      const stop = yield* Effect.forkChild(Effect.delay(a.stop, 1_000))
      yield* Effect.sleep(2_000)
      for (const [label, other] of Object.entries(kinds)) yield* beginAll(b, other, ids(label, 8))
      yield* Effect.sleep(1_000)
      const fresh = 8 * Object.keys(kinds).length
      expect(started.filter((one) => one.endsWith("at b"))).toHaveLength(fresh)

      yield* Fiber.join(stop)
      yield* Effect.sleep(1_000)
      expect(yield* allDone(b, kind, ids("slow", 4))).toBe(true)
      expect(started).toHaveLength(fresh + 4)
      expect(interrupted).toEqual([])
      expect(logged(/^(?!.*(declined|the stop waits))/s)).toEqual([])
    }
  )

  forEachKind(`the last host, whose layers close ${order}, ends its work and takes no more`, function*(stage) {
    const { host, interrupted, kind, started } = stage
    const a = yield* host("a", slow, { ...settings, slots: 1 })
    yield* beginAll(a, kind, ids("slow", 2))
    yield* Effect.delay(a.stop, 1_000)
    expect([started.length, interrupted]).toEqual([1, []])

    const b = yield* host("b", slow)
    yield* Effect.sleep(25_000)
    expect(yield* allDone(b, kind, ids("slow", 2))).toBe(true)
    expect(started).toHaveLength(2)
  })
}

forEachKind("hosts that stop together end their work", function*({ host, interrupted, kind, started }) {
  const hosts = yield* together(["a", "b", "c"], (name) => host(name, slow, { handoverTimeout: 30_000 }))
  yield* Effect.delay(beginAll(hosts[0], kind, ids("slow", 12)), 2_000)
  yield* Effect.delay(together(hosts, (one) => one.stop), 1_000)
  const d = yield* host("d", slow)
  yield* Effect.sleep(3_000)
  expect(yield* allDone(d, kind, ids("slow", 12))).toBe(true)
  expect([started.length, interrupted]).toEqual([12, []])
}, { seeds: 3 })

for (const others of [[], ["b"]]) {
  forEachKind(`beside ${others.length} hosts, one line counts the work that a stop interrupts`, function*(stage) {
    const { host, interrupted, kind, logged } = stage
    const a = yield* host("a", () => Effect.never, { handoverTimeout: 5_000, inTurns: true })
    yield* beginAll(a, kind, ids("x", 3))
    yield* Effect.sleep(1_000)
    for (const name of others) yield* host(name)
    expect(yield* timeOf(a.stop)).toBeLessThan(6_500)
    expect(interrupted).toHaveLength(3)
    expect(logged(/^(?!.*declined)/s)).toEqual([
      expect.stringMatching(/the stop waits for 3 .* at most 4.0 s more/),
      expect.stringMatching(/has interrupted \D*3 \D*SYNOD_HANDOVER_TIMEOUT/)
    ])
  })
}

forEachKind("all kinds share one handoverTimeout", function*({ host, kind, logged }) {
  const a = yield* host("a", () => Effect.never, { handoverTimeout: 5_000, inTurns: true })
  for (const other of Object.values(kinds)) yield* beginAll(a, other, ids("x", other.begin === kind.begin ? 2 : 1))
  yield* Effect.sleep(1_000)
  expect(yield* timeOf(a.stop)).toBeLessThan(6_500)
  expect(logged(/has interrupted .* job.* execution.* item/)).toHaveLength(1)
})

forEachKind(
  "a host that has only closed the layer of one workflow takes work again",
  function*({ host, kind, started }) {
    const [a, b] = yield* together(["a", "b"], (name) => host(name))
    yield* Effect.delay(a.run(Effect.scoped(Layer.build(body(function*() {})))), 2_000)
    yield* Effect.sleep(8_000)
    yield* beginAll(b, kind, ids("x", 12))
    yield* Effect.sleep(1_000)
    expect(started).toHaveLength(12)
    expect(started.filter((one) => one.endsWith("at a"))).not.toEqual([])
  }
)

forEachKind("a host does not take its actors back while a slow finalizer delays its stop", function*(stage) {
  const { host, kind, started } = stage
  const server = Layer.effectDiscard(Effect.addFinalizer(() => Effect.sleep(20_000)))
  const [a, b] = yield* Effect.all([host("a", slow, { beside: server, handoverTimeout: 30_000 }), host("b")])
  const stop = yield* Effect.forkChild(Effect.delay(a.stop, 2_000))
  yield* Effect.delay(beginAll(b, kind, ids("x", 12)), 12_000)
  yield* Effect.sleep(3_000)
  expect(started.filter((one) => one.endsWith("at b"))).toHaveLength(12)
  yield* Fiber.join(stop)
})

const queueOf = (name) => DurableQueue.make({ name, payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })
const [Mails, Prints] = [queueOf("Mails"), queueOf("Prints")]
const printing = body(function*(id) {
  yield* DurableQueue.process(Prints, { id })
  return id
})
const actors = [ActorQueues.store()]

story("a stop waits for each worker of a layer", function*({ host, log }) {
  const work = () => Effect.map(Effect.sleep(5_000), () => void log.push("done"))
  const workers = Layer.effectDiscard(Effect.gen(function*() {
    yield* Effect.forkScoped(DurableQueue.makeWorker(Mails, work))
    yield* Effect.sleep(10)
    yield* Effect.forkScoped(DurableQueue.makeWorker(Prints, work))
  }))
  const a = yield* host("a", [printing, workers], { actors, handoverTimeout: 30_000 })
  yield* a.run(start())
  yield* Effect.delay(a.stop, 1_000)
  expect(log).toEqual(["done"])
})

story("a worker that stops gives its item back only when the work has ended", function*({ host, log }) {
  const note = (text) => Effect.sync(() => void log.push(text))
  const work = Effect.onInterrupt(Effect.andThen(note("begin"), Effect.never), () => Effect.delay(note("end"), 500))
  const layers = [printing, DurableQueue.worker(Prints, () => work)]
  const a = yield* host("a", layers, { actors })
  yield* a.run(start())
  yield* Effect.delay(host("b", layers, { actors }), 1_000)
  yield* Effect.delay(a.stop, 3_000)
  yield* Effect.sleep(2_000)
  expect(log).toEqual(["begin", "end", "begin"])
})

story("the item of a paused execution waits, and lets other items pass", function*({ host, log }) {
  const a = yield* host("a", printing, { actors })
  for (const id of ["paused", "other"]) yield* Effect.delay(a.run(start(id)), 100)
  const executionId = yield* a.run(Job.executionId({ id: "paused" }))
  const execution = yield* a.run(DurableActor.ref(ActorWorkflows.engine(), `Job/${executionId}`))
  yield* Effect.delay(a.run(DurableActors.pause(execution)), 100)

  const worker = DurableQueue.worker(Prints, ({ id }) => Effect.sync(() => void log.push(id)))
  yield* host("b", [printing, worker], { actors })
  yield* Effect.sleep(5_000)
  expect(log).toEqual(["other"])

  yield* Effect.delay(a.run(DurableActors.resume(execution)), "7 minutes")
  expect(yield* a.run(finish("paused"))).toBe("paused")
  expect(log).toEqual(["other", "paused"])
})

forEachKind("nothing starts in a paused store, until it is resumed", function*({ host, kind, restorePaused, started }) {
  const a = yield* host("a", () => Effect.never, { slots: 1 })
  yield* beginAll(a, kind, ids("x", 3))
  yield* Effect.delay(a.stop, 1_000)
  yield* restorePaused
  started.length = 0

  const b = yield* host("b")
  yield* beginAll(b, kind, ["new"])
  yield* Effect.sleep(60_000)
  expect(started).toEqual([])
  yield* b.run(DurableActors.resume("store"))
  yield* Effect.sleep(2_000)
  expect(started.toSorted()).toEqual(["new at b", "x0 at b", "x1 at b", "x2 at b"])
})

forEachKind("the end of its owner interrupts running work, and waiting work never starts", function*(stage) {
  const { host, interrupted, kind, started } = stage
  const a = yield* host("a", (id) => id === "last" ? Effect.void : Effect.never, { slots: 1 })
  for (const id of ["running", "waiting", "last"]) yield* Effect.delay(a.run(kind.begin(id)), 500)
  yield* Effect.sleep(1_000)
  yield* a.run(Effect.all([kind.end("waiting"), kind.end("running")]))
  yield* Effect.sleep(3_000)
  expect(interrupted).toEqual(["running at a"])
  expect(started).toEqual(["running at a", "last at a"])
})

forEachKind("an owner that is purged and begun again does not also run its earlier work", function*(stage) {
  const { host, kind, started } = stage
  const a = yield* host("a", slow, { slots: 1 })
  for (const id of ["slow", "x"]) yield* Effect.delay(a.run(kind.begin(id)), 500)
  yield* Effect.delay(a.run(kind.end("x")), 500)
  if (kind.purge !== undefined) yield* a.run(kind.purge("x"))
  yield* a.run(kind.begin("x"))
  yield* Effect.sleep(30_000)
  expect(started).toEqual(["slow at a", "x at a"])
})
