/** An item that a queue has given up is a dead letter, unless a workflow gets its failure. */
import { Effect, Schema } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { DurableQueue } from "effect/workflow"
import { DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import { expect } from "vitest"
import { body, capturing, finish, Job, story } from "../../workflows/office.js"
import { operator } from "../cronTasks.js"
import { deadLetters } from "../stage.js"

const queueOf = (name) => PersistedQueue.make({ name, schema: Schema.String, maxAttempts: 2 })
const offer = (value, name = "mails") => Effect.flatMap(queueOf(name), (queue) => queue.offer(value, { id: value }))
const take = (f = Effect.succeed, name = "mails") =>
  Effect.flatMap(queueOf(name), (queue) => queue.take((one) => f(one)))
const fail = (name?) => Effect.flip(take(() => Effect.fail(new Error("the provider is down")), name))
const giveUp = (value, name?) => Effect.all([offer(value, name), fail(name), fail(name)])
const queues = (options = {}) => ({ actors: [ActorQueues.store(options)] })

story("given-up items are counted by their queue and cause, and listed with their content", function*({ host }) {
  const a = yield* host("a", [], queues())
  yield* a.run(Effect.all([giveUp("ann"), giveUp("bob"), giveUp("eve", "faxes")]))
  const report = a.run(Effect.flatMap(operator, (one) => one.report()))
  const { causes } = yield* Effect.andThen(report, Effect.delay(report, 1_000))
  expect(causes.groups.map(({ cause, count }) => [count, cause])).toEqual([
    [2, `the queue "mails" gave an item up: the provider is down`],
    [1, `the queue "faxes" gave an item up: the provider is down`]
  ])
  expect((yield* a.run(deadLetters)).map(({ json }) => JSON.parse(json).id).sort()).toEqual(["ann", "bob", "eve"])
})

story("a retry gives an item all its attempts again, also in a full queue", function*({ host }) {
  const a = yield* host("a", [], queues({ maxItems: 1 }))
  const retry = Effect.flatMap(deadLetters, ([{ key }]) => DurableActors.resend(key))
  yield* a.run(Effect.all([giveUp("ann"), retry, fail()]))
  expect(yield* a.run(deadLetters)).toEqual([])
  yield* a.run(Effect.all([fail(), offer("bob"), retry, Effect.sleep(1_000)]))
  expect(yield* a.run(Effect.all([take(), take(), deadLetters]))).toEqual(["ann", "bob", []])
})

story("a discarded item stays away, and any other dead letter outlasts the retention", function*({ host, keys }) {
  const a = yield* host("a", [], queues({ retention: 60_000 }))
  yield* a.run(Effect.all([giveUp("ann"), giveUp("bob")]))
  yield* a.run(Effect.flatMap(deadLetters, ([{ key }]) => DurableActors.discard(key)))
  yield* a.run(Effect.all([offer("eve"), take(), Effect.sleep(5_000)]))
  expect(yield* a.run(deadLetters)).toHaveLength(1)
  yield* Effect.sleep(60_000)
  yield* a.run(Effect.flatMap(deadLetters, ([{ key }]) => DurableActors.resend(key)))
  expect(yield* a.run(take())).toBe("bob")
  yield* Effect.sleep(65_000)
  expect([yield* keys("dead_letters"), yield* keys("reminders")]).toEqual([[], []])
})

story("an item whose failure reaches its workflow is no dead letter", function*({ host }) {
  const prints = (id) => DurableQueue.make({ name: "Prints", payload: { id }, idempotencyKey: () => "one" })
  const printing = body(function*(id) {
    yield* DurableQueue.process(prints(Schema.String), { id })
    return id
  }, capturing(Job))
  const a = yield* host("a", [printing, DurableQueue.worker(prints(Schema.Boolean), () => Effect.void)], queues())
  expect(yield* a.run(finish())).toMatch(/^died: .* was given up/)
  expect(yield* a.run(Effect.delay(deadLetters, 5_000))).toEqual([])
}, { crashes: true })
