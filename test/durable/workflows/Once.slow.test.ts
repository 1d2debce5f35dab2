/** A key runs once and with one payload, and no signal or item is lost without a trace. */
import { describe, expect, it } from "@effect/vitest"
import { Cause, Effect, Layer, Schema, Stream } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { ActorArchive, ActorStore, DurableActor, DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { actorIdOf } from "synod/durable/workflows/internal/execution/data"
import { Execution } from "synod/durable/workflows/internal/execution/declaration"
import { digestOf, isSamePayload } from "synod/durable/workflows/internal/payloads"
import { advance } from "synod/lab/testing/DurableActorTest"
import { rowsOf } from "../actors/remains.js"
import { call, deadLetters, notes, puppet, range } from "../actors/stage.js"
import { body, declare, finish, Job, signal, start, stateOf, story, timed, wait } from "./office.js"

const Notes = puppet("Notes")

/** Runs a generator on a TestClock, at a node with the default options. */
const onTestClock = (name, layers, tell) =>
  it.effect(name, () => {
    const node = DurableActors.layer([Notes, ActorQueues.store(), ActorWorkflows.engine()])
    const store = Layer.provideMerge(node, ActorStore.layerMemory)
    return Effect.provide(Effect.gen(tell), Layer.provideMerge(Layer.mergeAll(Layer.empty, ...layers), store))
  })

const actorOf = (id) => Effect.map(Job.executionId({ id }), (executionId) => actorIdOf("Job", executionId))
const purge = (id) =>
  actorOf(id).pipe(Effect.flatMap((one) => DurableActor.ref(Execution, one)), Effect.flatMap(DurableActors.purge))
const backupBytes = Effect.suspend(() =>
  Stream.runFold(ActorArchive.backupStream(), () => 0, (sum, { length }) => sum + length)
)
const stored = (tables) => Effect.flatMap(ActorStore.ActorStore, (store) => rowsOf(store, tables))
const defectOf = (effect) => Effect.map(Effect.flip(Effect.sandbox(effect)), (cause) => Cause.squash(cause).message)

const withDefault = Schema.String.pipe(
  Schema.withDecodingDefaultType(Effect.succeed("EUR")),
  Schema.withConstructorDefault(Effect.succeed("EUR"))
)
const queueOf = (schema = Schema.String) => PersistedQueue.make({ name: "mails", schema, maxAttempts: 2 })
const offer = (value, id?, schema?) => Effect.flatMap(queueOf(schema), (queue) => queue.offer(value, { id }))
const take = (f = Effect.succeed) => Effect.flatMap(queueOf(), (queue) => queue.take((one) => f(one)))

describe("after the default retention", () => {
  const runs = []
  const noting = body(function*(id) {
    return yield* Effect.sync(() => (runs.push(id), id))
  })

  onTestClock("a key never runs again until it is purged", [noting], function*() {
    yield* finish("ann")
    yield* advance("8 days")
    expect(yield* finish("ann")).toMatch(/has ended as succeeded.*synod actors purge WorkflowExecution/)
    yield* Effect.all([start("ann"), signal("go", "late", "ann"), advance("2 days")])
    expect([(yield* ActorWorkflows.list()).items, yield* stored(["reminders", "events"])]).toEqual([[], []])
    expect(yield* deadLetters).toMatchObject([{ tag: "Dropped" }])
    expect(runs.filter((id) => id === "ann")).toHaveLength(1)

    yield* purge("ann")
    expect(yield* stored(["actors"])).toEqual([])
    expect(yield* finish("ann")).toBe("ann")
  })

  /** Returns by how much 100 further pieces of work enlarge a backup, for each of them. */
  const bytesOfMark = (work) =>
    Effect.gen(function*() {
      const sizes = []
      for (const round of [1, 2]) {
        yield* Effect.forEach(range(100), (n) => work(`${"a long key ".repeat(10)} ${round} ${n}`))
        yield* advance("8 days")
        sizes.push(yield* backupBytes)
      }
      return (sizes[1] - sizes[0]) / 100
    })

  onTestClock("the mark of an execution takes at most 100 bytes in a backup", [noting], function*() {
    const bytes = yield* bytesOfMark((id) => finish(id))
    expect(bytes).toBeGreaterThan(25)
    expect(bytes).toBeLessThanOrEqual(100)
  })

  onTestClock("so does that of an item", [], function*() {
    const bytes = yield* bytesOfMark((id) => Effect.andThen(offer("x", id), take()))
    expect(bytes).toBeGreaterThan(25)
    expect(bytes).toBeLessThanOrEqual(100)
  })

  onTestClock("a queue remembers the ids that were chosen, and no others", [], function*() {
    yield* Effect.all([offer("x", "chosen"), offer("generated"), take(), take(), advance("8 days")])
    expect((yield* stored(["actors", "reminders"])).filter(({ key }) => !key.startsWith("WorkflowQueue"))).toHaveLength(
      1
    )
    expect(yield* defectOf(offer("y", "chosen"))).toMatch(/"chosen" of the queue "mails" already has another payload/)
    expect(yield* Effect.all([offer("x", "chosen"), offer("next"), take()])).toContain("next")
  })
})

describe("a used key", () => {
  const Once = declare("Once", { idempotencyKey: () => "one" })
  const once = Once.toLayer(({ id }) => Effect.succeed(id))

  onTestClock("refuses another payload, also after the retention", [once], function*() {
    expect([yield* finish("ann", Once), yield* finish("ann", Once)]).toEqual(["ann", "ann"])
    for (const time of ["1 minute", "8 days"]) {
      yield* advance(time)
      expect(yield* finish("bob", Once)).toMatch(/^died: .*another payload.*another idempotency key/)
      expect(yield* defectOf(start("bob", Once))).toMatch(/another payload/)
      yield* start("ann", Once)
    }
  })

  story("gives a parent no result of another payload, and leaves a dead letter", function*({ host }) {
    const parent = body(function*(id) {
      return yield* Effect.catchDefect(Once.execute({ id }), ({ message }) => Effect.succeed(message))
    })
    const a = yield* host("a", [once, parent])
    expect(yield* a.run(Effect.all([finish("ann"), finish("bob")]))).toEqual([
      "ann",
      expect.stringMatching(/another payload/)
    ])
    const [letter, ...others] = yield* a.run(deadLetters)
    expect([letter.json, others]).toEqual([expect.stringContaining("bob"), []])
    yield* a.run(DurableActors.discard(letter.key))
  })

  story("joins across a deploy that reorders its fields and adds some", function*({ host, log }) {
    const release = (payload) => {
      const Pay = declare("Pay", { payload })
      const parent = body(function*(id) {
        return yield* Pay.execute({ id, amount: 1 })
      })
      return { Pay, layers: [parent, Pay.toLayer(({ id }) => Effect.sync(() => (log.push(id), id)))] }
    }
    const first = release({ id: Schema.String, amount: Schema.Int })
    const next = release({
      amount: Schema.Int,
      currency: withDefault,
      note: Schema.optional(Schema.String),
      id: Schema.String
    })
    const options = { actors: [ActorQueues.store()] }
    const a = yield* host("a", first.layers, options)
    yield* a.run(first.Pay.execute({ id: "a", amount: 1 }))
    yield* a.run(offer({ id: "a" }, "a", Schema.Struct({ id: Schema.String })))
    yield* a.stop

    const b = yield* host("b", next.layers, options)
    expect(yield* b.run(Effect.all([next.Pay.execute({ id: "a", amount: 1, note: undefined }), finish("a")]))).toEqual([
      "a",
      "a"
    ])
    expect(yield* b.run(defectOf(next.Pay.execute({ id: "a", amount: 1, currency: "USD" })))).toMatch(/another payload/)
    const item = Schema.Struct({ currency: withDefault, id: Schema.String })
    yield* b.run(offer({ id: "a", currency: "EUR" }, "a", item))
    expect(yield* b.run(defectOf(offer({ id: "a", currency: "USD" }, "a", item)))).toMatch(/another payload/)
    expect(log).toEqual(["a"])
  }, { crashes: true })

  const line = Schema.Struct({ sku: Schema.String, currency: withDefault })
  const order = Schema.Struct({
    lines: Schema.Array(line),
    currency: withDefault,
    coupon: Schema.optional(Schema.NullOr(Schema.String))
  })
  const [plain, euro] = [{ sku: "a" }, { sku: "a", currency: "EUR" }]
  it.effect.each([
    [{ lines: [plain, plain], currency: "EUR" }, { lines: [euro, euro], currency: "EUR" }, true],
    [{ lines: [euro], currency: "EUR" }, { lines: [plain] }, true],
    [{ lines: [plain] }, { lines: [{ sku: "a", currency: "USD" }] }, false],
    [{ lines: [] }, { lines: [], coupon: null }, false],
    [{ lines: [] }, { lines: [], unknown: 1 }, false]
  ])(
    "compares %j",
    ([first, next, isSame]) =>
      Effect.map(isSamePayload(order, next, digestOf(first)), (found) => expect(found).toBe(isSame))
  )
})

const waiter = body(function*() {
  return yield* wait("go")
})

onTestClock("a signal without a start shows as a dead letter, and a later start gets it", [waiter], function*() {
  yield* Effect.all([signal("go", "early"), signal("go", "stray", "b"), advance("2 days")])
  const letters = yield* deadLetters
  expect(letters.map(({ cause }) => /has not started in time/.test(cause))).toEqual([true, true])
  for (const { key } of letters) yield* DurableActors.resend(key)
  yield* advance("30 days")
  expect(yield* finish()).toBe("early")
  const [stray, ...others] = yield* deadLetters
  expect([stray.id, others]).toEqual([yield* actorOf("b"), []])
  expect(yield* DurableActors.discard(stray.key)).toBe(true)
})

onTestClock("the calls of a worker take effect once for each item, also after a late retry", [], function*() {
  const credit = call(Notes, "n", "note credit", { once: "credit" })
  const failing = Effect.flip(take(() => Effect.andThen(credit, Effect.fail("down"))))
  yield* Effect.all([offer("x"), failing, advance("1 minute"), failing, advance("20 days")])
  yield* Effect.flatMap(deadLetters, ([{ key }]) => DurableActors.resend(key))
  yield* take(() => credit)
  expect(yield* notes(Notes, "n")).toEqual(["credit"])

  yield* Effect.all([offer("x"), take(() => credit), advance("10 days")])
  expect([yield* notes(Notes, "n"), yield* stored(["keys"])]).toEqual([["credit", "credit"], []])
})

describe("a renamed deferred", () => {
  const release = (name, first = Effect.void) =>
    body(function*() {
      yield* first
      return yield* timed(wait(name), "2 minutes", Effect.succeed("timed out"))
    })
  const events = {
    "the old signal": signal("old"),
    "the new signal": signal("new"),
    "its timeout": Effect.sleep("2 minutes")
  }
  for (const [name, event] of Object.entries(events)) {
    story(`blocks its execution at ${name}, until the old code returns`, function*({ host }) {
      const a = yield* host("a", release("old"))
      yield* Effect.andThen(a.run(start()), Effect.delay(a.stop, 5_000))
      const b = yield* host("b", release("new"))
      const blocked = { status: "blocked", detail: expect.stringMatching(/wait for the deferred "old".*"new".*patch/) }
      expect(yield* b.run(Effect.andThen(event, Effect.delay(stateOf(), 15_000)))).toMatchObject(blocked)
      yield* b.run(ActorWorkflows.resume("Job", "a"))
      expect(yield* b.run(Effect.delay(stateOf(), 15_000))).toMatchObject(blocked)
      yield* b.stop

      const c = yield* host("c", release("old"))
      expect(yield* c.run(Effect.andThen(signal("old"), finish()))).toBe(name === "its timeout" ? "timed out" : "old")
    })
  }

  story("blocks also behind a new activity, and a forced resume takes the new name", function*({ host, step }) {
    const a = yield* host("a", release("old"))
    yield* Effect.andThen(a.run(start()), Effect.delay(a.stop, 5_000))
    const b = yield* host("b", release("new", step("added")))
    for (const event of [signal("new"), ActorWorkflows.resume("Job", "a")]) {
      expect((yield* b.run(Effect.andThen(event, Effect.delay(stateOf(), 15_000)))).status).toBe("blocked")
    }
    expect(yield* b.run(Effect.andThen(ActorWorkflows.resume("Job", "a", { force: true }), finish()))).toBe("new")
  })
})
