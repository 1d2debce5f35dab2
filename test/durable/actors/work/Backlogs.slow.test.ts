import { expect, it } from "@effect/vitest"
import { Effect, Latch, Layer, Option, Schema } from "effect"
import { Activity, DurableClock, DurableQueue } from "effect/workflow"
import { ActorStore, DurableActor, DurableActors } from "synod"
import { overviewLines } from "synod/cli/internal/actors/views"
import * as ActorQueues from "synod/durable/ActorQueues"
import { overview } from "synod/durable/actors/internal/operations/overview"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as Metrics from "synod/fibers/Metrics"
import { advance } from "synod/lab/testing/DurableActorTest"
import { body, declare, finish, Job, start } from "../../workflows/office.js"
import { call, logInto, puppet, range, story, together, work } from "../stage.js"
import { forEachKind } from "./kinds.js"

const classes = {
  job: { kind: "job", name: "Task of Owner" },
  stream: { kind: "job", name: "Task of Owner" },
  activity: { kind: "workflow", name: "Acts" },
  compensation: { kind: "workflow", name: "Undoes" },
  item: { kind: "queue", name: "Tasks" }
}

const warning = / wait for a (concurrency slot|worker) /
const reportAt = (node) => node.run(Effect.map(DurableActors.DurableActors, (one) => one.report()))
/** Gives the number waiting and the age, in tens of seconds, of each backlog. */
const figuresAt = (node) =>
  Effect.map(
    reportAt(node),
    ({ backlogs }) => backlogs.map(({ oldestSeconds, waiting }) => [waiting, Math.round(oldestSeconds / 10) * 10])
  )
const gaugesAt = (node, labels) =>
  Effect.map(node.run(Effect.sync(Metrics.snapshot)), (all) => {
    const own = all.filter((one) => Object.entries(labels).every(([key, value]) => one.labels[key] === value))
    const valueOf = (name) => own.find((one) => one.name === `synod_durable_${name}`)?.state.value
    return [valueOf("backlog"), valueOf("oldest_backlog_seconds")]
  })

forEachKind("waiting work is in the report, the status and the gauges", function*({ host, kind }) {
  const gate = yield* Latch.make()
  const labels = { node: `backlog-${kind.label}`, ...classes[kind.label] }
  const a = yield* host(labels.node, () => gate.await, { slots: 1 })
  for (const id of ["running", "old", "young"]) yield* Effect.andThen(a.run(kind.begin(id)), Effect.sleep(20_000))

  const [waiting, age] = yield* gaugesAt(a, labels)
  expect([waiting, age > 30 && age < 41]).toEqual([2, true])
  expect(yield* figuresAt(a)).toEqual([[2, 40]])
  const status = overviewLines(yield* a.run(Effect.flatMap(DurableActors.DurableActors, overview)), [], null)
  expect(status.join("\n")).toMatch(new RegExp(`${labels.kind} +"?${labels.name}"? +2 +40`))
  expect((yield* reportAt(a)).stuck.filter(({ id }) => id !== "running")).toEqual([])

  yield* Effect.andThen(gate.open, Effect.sleep(10_000))
  expect(yield* gaugesAt(a, labels)).toEqual([0, 0])
  expect(yield* figuresAt(a)).toEqual([])
})

forEachKind("the age is that of the oldest work that still waits", function*({ host, kind }) {
  const a = yield* host("a", (id) => id === "first" ? Effect.sleep(50_000) : Effect.never, { slots: 1 })
  for (const id of ["first", "old", "young"]) yield* Effect.andThen(a.run(kind.begin(id)), Effect.sleep(20_000))
  expect(yield* figuresAt(a)).toEqual([[1, 20]])
})

forEachKind("the age goes on through an outage, and its note ends with the backlog", function*({ host, keys, kind }) {
  const gate = yield* Latch.make()
  const a = yield* host("a", () => gate.await, { slots: 1 })
  yield* a.run(together(["x", "y", "z"], kind.begin))
  yield* Effect.delay(a.kill, 20_000)
  const b = yield* Effect.delay(host("b", () => gate.await, { slots: 1 }), 260_000)
  yield* Effect.sleep(20_000)
  expect((yield* figuresAt(b)).map(([, seconds]) => seconds)).toEqual([300])

  yield* Effect.andThen(gate.open, Effect.sleep(100_000))
  expect([yield* figuresAt(b), (yield* keys("counters")).includes("~waits")]).toEqual([[], false])
})

forEachKind("a long wait is logged once for its class, and again after it has drained", function*(stage) {
  const { host, kind, logged } = stage
  const a = yield* host("a", () => Effect.sleep(25_000), { slots: 1 })
  const beginAll = (prefix, count) => a.run(together(range(count), (n) => kind.begin(`${prefix}${n}`)))
  yield* Effect.andThen(beginAll("short", 2), Effect.sleep(60_000))
  expect(logged(warning)).toEqual([])

  for (const round of [1, 2]) {
    yield* Effect.andThen(beginAll(`round ${round}/`, 5), Effect.sleep(140_000))
    expect(logged(warning)).toHaveLength(round)
  }
  expect(logged(warning)[0]).toContain(classes[kind.label].name)
  if (kind.label !== "item") expect(logged(warning)[0]).toMatch(/wait for a database or its pool.*Otherwise raise/)
})

forEachKind("work in a paused store is neither logged nor stuck", function*({ host, kind, logged, restorePaused }) {
  const a = yield* host("a", () => Effect.never, { slots: 1 })
  yield* a.run(together(["x", "y", "z"], kind.begin))
  yield* Effect.delay(a.stop, 1_000)
  yield* restorePaused

  const b = yield* host("b", () => Effect.sleep(5_000), { slots: 1 })
  yield* Effect.sleep(90_000)
  expect((yield* reportAt(b)).stuck).toEqual([])
  yield* Effect.andThen(b.run(DurableActors.resume("store")), Effect.sleep(60_000))
  expect(logged(warning)).toEqual([])
})

// ---- Queues without workers

const Pdfs = DurableQueue.make({
  name: "Pdfs",
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id,
  success: Schema.String,
  error: Schema.String
})
const hostOf = (layer, engine = {}, settings = {}) =>
  Layer.provideMerge(layer, DurableActors.layer([ActorWorkflows.engine(engine), ActorQueues.store()], settings))
const renders = Job.toLayer((payload) => DurableQueue.process(Pdfs, payload))
const notesIn = ({ keys }) => Effect.map(keys("counters"), (all) => all.filter((key) => key.startsWith("~backlog/")))

story("a queue without a worker keeps its figures while it sleeps, and through a crash", function*(stage) {
  const a = yield* stage.start("a", hostOf(renders))
  yield* Effect.andThen(a.run(start("x")), Effect.sleep(200_000))
  expect((yield* reportAt(a)).figures.awake).toBe(0)
  expect(yield* figuresAt(a)).toEqual([[1, 200]])

  yield* Effect.andThen(a.run(start("y")), Effect.sleep(100))
  yield* a.kill
  const b = yield* stage.start("b", hostOf(renders))
  yield* Effect.sleep(100_000)
  expect(yield* figuresAt(b)).toEqual([[2, 300]])
  expect(stage.logged(/queue "Pdfs" wait for a worker/)).toHaveLength(2)

  yield* b.run(Effect.forkDetach(DurableQueue.makeWorker(Pdfs, () => Effect.succeed("done"))))
  yield* Effect.sleep(5_000)
  expect([yield* figuresAt(b), yield* notesIn(stage)]).toEqual([[], []])
})

story("a purged queue has no backlog", function*(stage) {
  const a = yield* stage.start("a", hostOf(renders))
  yield* Effect.andThen(a.run(start("x")), Effect.sleep(1_000))
  expect(yield* notesIn(stage)).toHaveLength(1)
  yield* a.run(Effect.flatMap(DurableActor.ref(ActorQueues.store(), "DurableQueue/Pdfs"), DurableActors.purge))
  expect([yield* figuresAt(a), yield* notesIn(stage)]).toEqual([[], []])
})

// A host of 0.6.0 changes the items, and leaves the note as it is.
let keepsNotes = false
const asEarlierRelease = (store) => ({
  ...store,
  commit: (batches) =>
    store.commit(batches.map((batch) => ({
      ...batch,
      writes: batch.writes.filter(({ key }) => !keepsNotes || !key.startsWith("~backlog/"))
    })))
})

story("the next owner corrects a note that an earlier release has left stale", function*(stage) {
  const a = yield* stage.start("a", hostOf(renders))
  yield* Effect.andThen(a.run(start("x")), Effect.sleep(1_000))
  keepsNotes = true
  yield* a.run(Effect.forkDetach(DurableQueue.makeWorker(Pdfs, () => Effect.succeed("done"))))
  yield* Effect.delay(a.stop, 1_000)
  keepsNotes = false
  expect(yield* notesIn(stage)).toHaveLength(1)

  const b = yield* stage.start("b", hostOf(renders))
  yield* Effect.sleep(60_000)
  expect([yield* figuresAt(b), yield* notesIn(stage), stage.logged(warning)]).toEqual([[], [], []])
}, { wrap: asEarlierRelease })

it.effect("on a TestClock a backlog is logged in time, and does not keep its node ticking", () => {
  const log = []
  return Effect.gen(function*() {
    const { hosting } = yield* DurableActors.DurableActors
    yield* start("x")
    yield* advance("40 seconds")
    expect(log).toEqual([expect.stringMatching(warning)])

    yield* advance("1 hour")
    let ticks = 0
    const tick = hosting.tick.bind(hosting)
    hosting.tick = () => (ticks++, tick())
    yield* advance("10 hours")
    expect([log.length, ticks < 200]).toEqual([1, true])
  }).pipe(
    Effect.provide(
      Layer.provide(hostOf(renders), Layer.merge(ActorStore.layerMemoryWith({ partitions: 2 }), logInto(log)))
    )
  )
})

// ---- Waits that the program has asked for

story("jobs that wait for their own concurrency are counted, and are no trouble", function*({ host, logged }) {
  const scripts = { run: (self) => self.run(work("nap")), nap: () => Effect.sleep(20_000) }
  const Slow = puppet("Slow", scripts, { jobOptions: { Work: { concurrency: 1 } } })
  const a = yield* host("a", [Slow])
  yield* Effect.andThen(a.run(Effect.replicateEffect(call(Slow, "x", "run"), 8)), Effect.sleep(110_000))
  expect(yield* figuresAt(a)).toEqual([[2, 110]])
  expect([(yield* reportAt(a)).stuck, logged(/./)]).toEqual([[], []])
})

story("executions that wait for their permits are no trouble", function*({ logged, start: launch }) {
  const naps = Job.toLayer(() => Effect.as(Activity.make({ name: "nap", execute: Effect.sleep(20_000) }), "done"))
  const a = yield* launch("a", hostOf(naps, { concurrency: { Job: 1 } }))
  yield* Effect.andThen(a.run(together(range(8), (n) => start(`${n}`))), Effect.sleep(110_000))
  const { backlogs, slow, stuck } = yield* reportAt(a)
  expect([backlogs, slow, stuck, logged(/./)]).toEqual([[], [], [], []])
})

story("an activity that sleeps until its turn at a rate limit is no trouble", function*({ logged, start: launch }) {
  const turn = Activity.make({ name: "turn", execute: DurableClock.sleep({ name: "turn", duration: 55_000 }) })
  const a = yield* launch("a", hostOf(Job.toLayer(() => Effect.as(turn, "done"))))
  yield* Effect.andThen(a.run(start()), Effect.sleep(50_000))
  expect([(yield* reportAt(a)).stuck, logged(/./)]).toEqual([[], []])
})

// ---- Options that cannot take effect

for (const [concurrency, isCapped] of [[14, false], [15, true]]) {
  story(`a concurrency of ${concurrency} is ${isCapped ? "warned of" : "given"}`, function*({ host, logged }) {
    let running = 0
    const scripts = { run: (self) => self.run(work("stay")), stay: () => (running++, Effect.never) }
    const Room = puppet("Room", scripts, { jobOptions: { Work: { concurrency } } })
    const a = yield* host("a", [Room], { maxRunningJobs: 16 })
    const line = expect.stringMatching(/Work of Room have a concurrency of 15, .* at most 14 .* maxRunningJobs/)
    expect(logged(/./)).toEqual(isCapped ? [line] : [])
    yield* Effect.andThen(a.run(together(range(20), (n) => call(Room, `${n}`, "run"))), Effect.sleep(1_000))
    expect(running).toBe(14)
  })
}

for (const [concurrency, isCapped] of [[9, false], [10, true]]) {
  story(`a workflow's concurrency of ${concurrency} is ${isCapped ? "warned of" : "given"}`, function*(stage) {
    let running = 0
    const stay = Activity.make({ name: "stay", execute: Effect.suspend(() => (running++, Effect.never)) })
    const a = yield* stage.start(
      "a",
      hostOf(Job.toLayer(() => stay), { maxRunning: 10, concurrency: { Job: concurrency } })
    )
    yield* Effect.andThen(a.run(together(range(12), (n) => start(`${n}`))), Effect.sleep(15_000))
    const line = expect.stringMatching(/Job has a concurrency of 10, .* at most 9 .* maxRunning/)
    expect([running, stage.logged(/./)]).toEqual([9, isCapped ? [line] : []])
  })
}

story("a concurrency for a name without a workflow is warned of, and one for a late layer is not", function*(stage) {
  const late = Layer.unwrap(Effect.as(Effect.sleep(5_000), renders))
  yield* stage.start("a", hostOf(late, { concurrency: { Job: 2, Jbo: 2 } }))
  yield* Effect.sleep(60_000)
  expect(stage.logged(/./)).toEqual([expect.stringMatching(/concurrency for "Jbo", but this host has no workflow/)])
})

const Child = declare("Child")
const step = (fail) => Activity.make({ name: "pay", success: Schema.String, error: Schema.String, execute: fail })
const retries = {
  "Effect.retry around an activity": [Effect.retry, step, undefined],
  "Effect.retry around a child": [Effect.retry, (_, id) => Child.execute({ id }), /into the child/],
  "Activity.retry around a child": [Activity.retry, (_, id) => Child.execute({ id }), /into the child/],
  "Effect.retry around an item": [Effect.retry, (_, id) => DurableQueue.process(Pdfs, { id }), /into the worker/],
  "Activity.retry around an item": [Activity.retry, (_, id) => DurableQueue.process(Pdfs, { id }), /into the worker/],
  "Activity.retry around an activity": [Activity.retry, step, undefined],
  "Activity.retry around a child for each attempt": [
    Activity.retry,
    (_, id) => Effect.flatMap(Activity.CurrentAttempt, (attempt) => Child.execute({ id: `${id}/${attempt}` })),
    undefined
  ]
}

for (const [name, [retry, workOf, advice]] of Object.entries(retries)) {
  story(`${name} ${advice ? "is a defect, which names the remedy" : "runs it again"}`, function*(stage) {
    let runs = 0
    const fail = Effect.suspend(() => (runs++, Effect.fail("no")))
    const parent = body(function*(id) {
      return yield* retry(workOf(fail, id), { times: 2 })
    })
    const layers = Layer.mergeAll(parent, Child.toLayer(() => step(fail)), DurableQueue.worker(Pdfs, () => fail))
    const a = yield* stage.start("a", hostOf(layers))
    const outcome = yield* a.run(Effect.timeoutOption(finish("x"), "1 minute"))
    expect([Option.getOrNull(outcome), runs]).toEqual(advice ? [null, 1] : ["failed: no", 3])
    expect(stage.logged(/never runs again/).at(0)).toEqual(advice && expect.stringMatching(advice))
  }, { allowsDefect: (defect) => /is retried after it has failed/.test(String(defect)) })
}
