import { Effect, Layer, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import assert from "node:assert/strict"
import { ActorNode } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { countListed, onDisk, onPostgres, request, withAdminApi } from "../places.mjs"
import { constant, each, keysOf, linear, timed, timedEach, until } from "../row.mjs"

const payload = { id: Schema.String, body: Schema.String, count: Schema.Int }
const definition = { payload, idempotencyKey: ({ id }) => id, success: Schema.Int }
const Job = Workflow.make("Job", definition)
const Limited = Workflow.make("Limited", definition)
const Items = DurableQueue.make({ name: "Items", ...definition })

const one = Effect.succeed(1)
const activity = (name) => Activity.make({ name, success: Schema.Int, execute: one })
const signalOf = (name) => DurableDeferred.make(name, { success: Schema.Int })
const sleep = (name, duration) => Effect.as(DurableClock.sleep({ name, duration, inMemoryThreshold: 1 }), 1)
const execute = (id, body, count = 1, options = {}) => Job.execute({ id, body, count }, options)

let sleepers = 0

/** An execution runs one of these for each of `count` names, and returns the sum of the results. */
const bodies = {
  activities: { step: activity },
  "concurrent activities": { step: activity, concurrency: "unbounded" },
  "uses of one name": { step: () => activity("same") },
  "concurrent children": { step: (name) => execute(`child ${name}`, "activities"), concurrency: "unbounded" },
  "concurrent sleeps": { step: (name) => sleep(name, "20 millis"), concurrency: "unbounded" },
  signals: { step: (name) => DurableDeferred.await(signalOf(name)) },
  queue: { step: (name, id) => DurableQueue.process(Items, { id, body: name, count: 1 }) },
  "long sleep": { step: (name) => Effect.andThen(Effect.sync(() => sleepers++), sleep(name, "1 day")) }
}

const run = ({ body, count, id }) => {
  const { concurrency = 1, step } = bodies[body]
  return Effect.map(each(keysOf(count), (name) => step(name, id), concurrency), (all) => all.reduce((a, b) => a + b))
}

const workflows = Layer.provideMerge(
  Layer.mergeAll(Job.toLayer(run), Limited.toLayer(run), DurableQueue.worker(Items, () => one, { concurrency: 16 })),
  ActorNode.layer([ActorWorkflows.engine({ concurrency: { Limited: 10 } }), ActorQueues.store()])
)
const disk = onDisk(workflows, "disk")
const postgres = onPostgres(workflows)

const executions = (name, place, size, start, concurrency) =>
  linear(name, place, size, function*(size) {
    assert.deepEqual(new Set(yield* timedEach(keysOf(size), start, concurrency)), new Set([1]))
  })

const inOneExecution = (body, size) =>
  linear(`${body} in one execution`, disk, size, function*(size) {
    assert.equal(yield* timed(size, execute("one", body, size)), size)
  })

/** Starts executions, and waits until they sleep and have left the memory. */
const startSleepers = (count) =>
  Effect.gen(function*() {
    sleepers = 0
    yield* each(keysOf(count, "idle"), (id) => execute(id, "long sleep", 1, { discard: true }))
    yield* until(() => sleepers >= count)
    yield* until(Effect.map(ActorWorkflows.list({ status: "running", limit: 1 }), ({ items }) => items.length === 0))
  })

export const rows = [
  ...[disk, postgres].flatMap((place) => [
    executions("executions with one activity", place, 30, (id) => execute(id, "activities")),
    constant("executions beside sleeping ones", place, 30, function*(size) {
      yield* startSleepers(size)
      assert.deepEqual(new Set(yield* timedEach(keysOf(40), (id) => execute(id, "activities"), 4)), new Set([1]))
    })
  ]),
  inOneExecution("activities", 50),
  inOneExecution("uses of one name", 50),
  inOneExecution("concurrent activities", 100),
  inOneExecution("concurrent children", 25),
  inOneExecution("concurrent sleeps", 50),
  linear("signals in one execution", disk, 50, function*(size) {
    const executionId = yield* execute("one", "signals", size, { discard: true })
    const signal = (name) => {
      const token = DurableDeferred.tokenFromExecutionId(signalOf(name), { workflow: Job, executionId })
      return DurableDeferred.succeed(signalOf(name), { token, value: 1 })
    }
    assert.equal(
      yield* timed(size, Effect.andThen(each(keysOf(size), signal, 1), execute("one", "signals", size))),
      size
    )
  }),
  executions("executions that wait for a queue", disk, 20, (id) => execute(id, "queue"), "unbounded"),
  executions(
    "executions that wait for a permit",
    disk,
    20,
    (id) => Limited.execute({ id, body: "activities", count: 1 }),
    "unbounded"
  ),
  linear("a listing of sleeping executions", withAdminApi(workflows), 50, function*(size) {
    yield* startSleepers(size)
    assert.equal(yield* timed(size, countListed("/api/executions?status=waiting")), size)
  }),
  constant("the overview beside sleeping executions", withAdminApi(workflows), 50, function*(size) {
    yield* startSleepers(size)
    assert.match((yield* timedEach(keysOf(30), () => request("/api/overview"), 1))[0], /Workflow/)
  })
]
