/** Values, errors and defects come back from the history as their Schemas describe them. */
import { Cause, Clock, Effect, Exit, Layer, Schema } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { Activity, DurableClock, DurableDeferred, DurableQueue } from "effect/workflow"
import { expect } from "vitest"
import { together } from "../actors/stage.js"
import { body, capturing, declare, finish, Job, signal, signalOf, start, story, wait } from "./office.js"

const timer = (name, duration) => DurableClock.sleep({ name, duration, inMemoryThreshold: 1 })
/** The execution leaves the memory, so what follows comes from a replay. */
const replay = timer("replay", 3_000)

const tokenOf = (deferred, id, workflow = Job) =>
  DurableDeferred.tokenFromPayload(deferred, { workflow, payload: { id } })

class Declined extends Schema.TaggedError<Declined>()("Declined", { at: Schema.DateFromMillis }) {}

story("dates, classes, null and nothing keep their types on each way through the store", function*({ host }) {
  const cases = {
    date: [Schema.DateFromMillis, new Date(86_400_000)],
    class: [Declined, new Declined({ at: new Date(5) })],
    null: [Schema.NullOr(Schema.String), null],
    nothing: [Schema.Void, undefined],
    errors: [Schema.Struct({ errors: Schema.Array(Schema.String) }), { errors: ["none"] }]
  }
  const seen = []
  const tours = Object.entries(cases).map(([name, [success, value]]) => {
    const workflow = declare(name, { success, payload: { id: Schema.String, at: Schema.DateFromMillis } })
    const deferred = DurableDeferred.make("d", { success })
    const layer = workflow.toLayer(({ at }) =>
      Effect.gen(function*() {
        const made = yield* Activity.make({ name: "make", success, execute: Effect.succeed(value) })
        const sent = yield* DurableDeferred.await(deferred)
        yield* replay
        seen.push([[at, made, sent], [new Date(7), value, value]])
        return sent
      })
    )
    const payload = { id: "a", at: new Date(7) }
    const tour = DurableDeferred.tokenFromPayload(deferred, { workflow, payload }).pipe(
      Effect.flatMap((token) => DurableDeferred.succeed(deferred, { token, value })),
      Effect.andThen(workflow.execute(payload))
    )
    return { layer, tour, value }
  })
  const a = yield* host("a", tours.map(({ layer }) => layer))
  expect(yield* a.run(together(tours, ({ tour }) => tour))).toStrictEqual(tours.map(({ value }) => value))
  expect(seen).toHaveLength(tours.length)
  for (const [found, expected] of seen) expect(found).toStrictEqual(expected)
})

story("an error of an activity reaches the compensation and the caller as its class", function*({ host, step }) {
  const Pay = declare("Pay", { error: Declined })
  const causes = []
  const a = yield* host(
    "a",
    body(function*() {
      yield* Pay.withCompensation(
        step("hold"),
        (value, cause) => Effect.andThen(replay, Effect.sync(() => causes.push([value, Cause.squash(cause)])))
      )
      const execute = Effect.fail(new Declined({ at: new Date(5) }))
      return yield* Activity.make({ name: "charge", error: Declined, execute })
    }, Pay)
  )
  const error = yield* a.run(Effect.flip(Pay.execute({ id: "a" })))
  expect([error instanceof Declined, error.at]).toEqual([true, new Date(5)])
  expect(causes).toEqual([["hold", expect.any(Declined)]])
})

story("each attempt of an activity is recorded, and the last error stays", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*(id) {
      const work = Effect.flatMap(
        Activity.CurrentAttempt,
        (n) => n === +id ? Effect.succeed(`${n}`) : Effect.fail(`${n}`)
      )
      const outcome = yield* Effect.exit(Activity.retry(step(id, work), { times: 3 }))
      yield* replay
      return yield* outcome
    })
  )
  expect(yield* a.run(Effect.all([finish("3"), finish("9")]))).toEqual(["3", "failed: 4"])
  expect(log.join("")).toBe("3339999")
})

story("a defect of an activity is recorded, can be caught, and needs no JSON", function*({ host, log, step }) {
  const odd = Object.assign(new TypeError("no socket"), { size: 1n })
  odd.self = odd
  const a = yield* host(
    "a",
    body(function*(id) {
      const outcome = yield* Effect.exit(step(id, Effect.die(id === "text" ? "plain text" : odd)))
      yield* replay
      return yield* id === "caught" ? Effect.catchCause(outcome, () => step("report")) : outcome
    }, capturing(Job))
  )
  expect(yield* a.run(Effect.all([finish("caught"), finish("text")]))).toEqual(["report", "died: plain text"])
  const defect = Cause.squash((yield* a.run(Effect.exit(Job.execute({ id: "error" })))).cause)
  expect([defect instanceof Error, defect.name, defect.message]).toEqual([true, "TypeError", "no socket"])
  expect(log).toEqual(["caught", "report", "text", "error"])
}, { crashes: true })

story("an activity that keeps interrupting itself ends as a defect", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* step("restless", Effect.interrupt)
    }, capturing(Job))
  )
  expect(yield* a.run(finish())).toMatch(/^died: .*restless/)
  expect(log).toHaveLength(11)
}, { crashes: true })

story("a failure of one branch is the result, though it interrupts a waiting one", function*({ host, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* together([wait("never"), step("late", Effect.delay(Effect.fail("no"), 3_000))], (one) => one)
    })
  )
  expect(yield* a.run(finish())).toBe("failed: no")
})

story("a deferred keeps its first exit, which may be an error or a defect", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* wait("go")
    }, capturing(Job))
  )
  const exits = [Exit.succeed("first"), Exit.fail("no"), Exit.die(new Error("broken"))]
  const results = together(exits.keys(), (n) =>
    Effect.gen(function*() {
      const token = yield* tokenOf(signalOf("go"), `${n}`)
      yield* DurableDeferred.done(signalOf("go"), { token, exit: exits[n] })
      yield* signal("go", "second", `${n}`)
      return yield* finish(`${n}`)
    }))
  expect(yield* a.run(results)).toEqual(["first", "failed: no", "died: broken"])
}, { crashes: true })

story("`into` stores a success or a failure for another branch, and no suspension", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*(id) {
      const source = Effect.flatMap(wait("go"), (text) => id === "fails" ? Effect.fail(text) : Effect.succeed(text))
      const branches = [wait("copy"), DurableDeferred.into(source, signalOf("copy"))]
      return yield* (yield* together(branches, Effect.exit))[0]
    })
  )
  const play = (id) => Effect.all([start(id), Effect.delay(signal("go", "go", id), 3_000), finish(id)])
  expect((yield* a.run(together(["succeeds", "fails"], play))).map((one) => one.at(-1))).toEqual(["go", "failed: go"])
})

story("a timer keeps its deadline through replays and a kill, also a fractional one", function*({ host, step }) {
  const now = (name) => Effect.map(step(name, Effect.map(Clock.currentTimeMillis, String)), Number)
  const layer = body(function*() {
    const before = yield* now("before")
    yield* together([timer("long", 20_000.5), wait("x"), wait("y")], (one) => one)
    return `${(yield* now("after")) - before}`
  })
  const a = yield* host("a", layer)
  yield* a.run(Effect.andThen(start(), Effect.delay(signal("x"), 3_000)))
  yield* Effect.delay(a.kill, 3_000)
  const b = yield* host("b", layer)
  const slept = Number(yield* b.run(Effect.andThen(signal("y"), finish())))
  expect(slept).toBeGreaterThan(20_000.5)
  expect(slept).toBeLessThan(20_500)
})

story("a worker of a queue gives its answer or its error to an execution at the next host", function*({ host, log }) {
  const Prints = DurableQueue.make({
    name: "Prints",
    payload: { id: Schema.String },
    idempotencyKey: ({ id }) => id,
    success: Schema.String,
    error: Schema.String
  })
  // the queue has a store of its own, which outlasts the hosts
  const queues = Layer.succeedContext(
    yield* Layer.build(Layer.provide(PersistedQueue.layer, PersistedQueue.layerStoreMemory))
  )
  const layer = body(function*(id) {
    return yield* DurableQueue.process(Prints, { id })
  })
  const worker = DurableQueue.worker(
    Prints,
    ({ id }) => Effect.suspend(() => (log.push(id), id === "jam" ? Effect.fail(id) : Effect.succeed(id)))
  )
  const a = yield* host("a", Layer.provide(layer, queues))
  yield* a.run(Effect.all([start("page"), start("jam"), Effect.sleep(3_000)]))
  yield* a.kill
  const b = yield* host("b", Layer.provide(Layer.merge(layer, worker), queues))
  expect(yield* b.run(Effect.all([finish("page"), finish("jam")]))).toEqual(["page", "failed: jam"])
  expect(log.toSorted()).toEqual(["jam", "page"])
})
