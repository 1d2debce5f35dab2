/** A key has one execution, whether a message names it by the id of Effect 3 or by that of Effect 4. */
import { Deferred, Effect, Fiber, Random } from "effect"
import { Activity, DurableDeferred } from "effect/workflow"
import { DurableActor, DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { OldIds } from "synod/durable/workflows/internal/effect3/OldIds"
import { Execution, Signal } from "synod/durable/workflows/internal/execution/declaration"
import { executionIdOf, oldIdOf } from "synod/durable/workflows/internal/execution/ids"
import { describe, expect, it } from "vitest"
import { ask } from "../durable/actors/bank.js"
import { deadLetters, post, puppet, range, together } from "../durable/actors/stage.js"
import { all } from "../durable/actors/worker.js"
import { body, finish, poll, signal, signalOf, start, story, wait } from "../durable/workflows/office.js"
import { scaled } from "../scale.js"
import { Invoice, Order, ordersOf, Parcel } from "./frozenOrders.js"
import { thaw } from "./frozenStores.js"

const options = { actors: [ActorQueues.store()] }
const invoice = { customer: "ann", month: 0 }

const go = (id, workflow = Order) => signal("go", `go ${id}`, id, workflow)
const tokenOfInvoice = DurableDeferred.tokenFromPayload(signalOf("go"), { workflow: Invoice, payload: invoice })
const bill = Effect.flatMap(
  tokenOfInvoice,
  (token) => DurableDeferred.succeed(signalOf("go"), { token, value: "billed" })
)
const inTime = (node, effect) => node.run(Effect.timeout(effect, "3 minutes"))
const ids = all(DurableActors.ids(Execution))
const earlyOnes = Effect.map(
  ActorWorkflows.list({ status: "early" }),
  ({ items }) => items.map((one) => one.executionId)
)
const purge = (actorId) => Effect.flatMap(DurableActor.ref(Execution, actorId), DurableActors.purge)
const sometime = (effect) => Effect.flatMap(Random.nextIntBetween(0, 40), (millis) => Effect.delay(effect, millis))

/** `begun` lists the activities of the frozen workflows whose texts match. */
function* thawed(office) {
  yield* thaw(office, "b86f029/orders-effect3")
  const seen = []
  return {
    layers: ordersOf(seen),
    begun: (pattern) => seen.map(({ text }) => text).filter((text) => pattern.test(text)).toSorted()
  }
}

describe("a kill after any commit of the upgrade loses nothing, and repeats nothing", () => {
  for (const last of range(scaled(24))) {
    let onCommit = Effect.void
    const wrap = (store) =>
      store.node === "doomed"
        ? { ...store, commit: (batches) => Effect.tap(store.commit(batches), () => onCommit) }
        : store

    story(`commit ${last + 1}`, function*(office) {
      const { begun, layers } = yield* thawed(office)
      const reached = yield* Deferred.make()
      let commits = 0
      onCommit = Effect.suspend(() =>
        commits++ < last ? Effect.void : Effect.andThen(Deferred.succeed(reached, undefined), Effect.never)
      )
      const launch = (name) => office.launch(name, office.layerOf(layers, options))
      const doomed = yield* launch("doomed")
      const caller = yield* office.launch(
        "caller",
        DurableActors.layerCaller([ActorWorkflows.engine({ timeout: "10 minutes" })])
      )
      const work = Effect.all([
        Effect.andThen(bill, Invoice.execute(invoice)),
        Effect.andThen(go("awaited", Parcel), finish("awaits a child", Order)),
        Effect.andThen(go("gets a child later"), finish("gets a child later", Order)),
        sometime(finish("later", Parcel)),
        finish("is signalled before its start", Order),
        Effect.map(poll("is retained", Order), ({ exit }) => exit.value)
      ], { concurrency: "unbounded" })
      const results = yield* Effect.forkChild(inTime(caller, work))

      yield* Effect.andThen(Effect.timeout(Deferred.await(reached), "1 minute"), doomed.kill)
      const [heir] = yield* together(["b", "c"], launch)
      expect(yield* Fiber.join(results))
        .toEqual(["billed", "go awaited", "parcel later", "parcel later", "too soon", "kept"])
      // the kill may cut off an activity of the two new executions
      expect(new Set(begun(/first|pack/))).toEqual(
        new Set(["is signalled before its start: first", "parcel later: pack"])
      )
      const parcels = yield* heir.run(ActorWorkflows.list({ workflow: "Parcel" }))
      expect([parcels.items.length, yield* heir.run(earlyOnes), yield* heir.run(deadLetters)]).toEqual([4, [], []])
    }, { from: last + 1, wrap })
  }
})

describe("a child that an old parent starts only now is the execution of an outside start", () => {
  const [ofParent, ofCaller] = [
    Effect.andThen(go("gets a child later"), finish("gets a child later", Order)),
    finish("later", Parcel)
  ]
  const early = ask(Execution, `Parcel/${oldIdOf("Parcel", "later")}`, new Signal({ name: "spare", exit: "{}" }))
  const atOnce = Effect.all([ofParent, sometime(ofCaller)], { concurrency: 2 })
  const orders = {
    "after the parent": [Effect.all([ofParent, ofCaller]), 1],
    "before the parent": [Effect.all([ofCaller, ofParent]), 1],
    "at the same time": [atOnce, scaled(8)],
    "at the same time, with a signal at the old id": [Effect.andThen(early, atOnce), scaled(8)]
  }

  for (const [name, [starts, seeds]] of Object.entries(orders)) {
    story(name, function*(office) {
      const { begun, layers } = yield* thawed(office)
      const [a] = yield* together(["a", "b"], (node) => office.host(node, layers, options))
      yield* Effect.sleep("20 seconds")
      expect([yield* inTime(a, starts), begun(/pack/)]).toEqual([
        ["parcel later", "parcel later"],
        ["parcel later: pack"]
      ])
      for (const id of [oldIdOf("Parcel", "later"), executionIdOf("Parcel", "later")]) {
        expect(yield* a.run(Parcel.poll(id))).toMatchObject({ value: { exit: { value: "parcel later" } } })
        expect(yield* a.run(ActorWorkflows.describe(Parcel, id))).toMatchObject({ status: "succeeded" })
      }
    }, { seeds })
  }
})

story("a new parent gets the result of an old child, and passes its interruption on", function*(office) {
  const { layers } = yield* thawed(office)
  const a = yield* office.host("a", [
    ...layers,
    body(function*(id) {
      return id === "a" ? yield* Invoice.execute(invoice) : yield* Order.execute({ id: "gives a token" })
    })
  ], options)
  yield* a.run(Effect.all([start("a"), start("b"), Effect.sleep("10 seconds"), bill]))
  yield* a.run(ActorWorkflows.interrupt("Job", "b"))
  expect(yield* inTime(a, Effect.all([finish("a"), finish("b"), finish("gives a token", Order)])))
    .toEqual(["billed", "interrupted", "interrupted"])
})

story("an old body signals an execution that has begun since", function*(office) {
  yield* thawed(office)
  const a = yield* office.host("a", [
    body(function*() {
      yield* Activity.make({ name: "first", execute: Effect.void })
      yield* wait("go")
      yield* signal("go", "from the old one", "fresh", Parcel)
      return "sent"
    }, Order),
    body(function*() {
      return yield* wait("go")
    }, Parcel)
  ], options)
  yield* a.run(Effect.andThen(start("fresh", Parcel), go("gets a child later")))
  expect(yield* inTime(a, finish("fresh", Parcel))).toBe("from the old one")
}, { crashes: true })

story("a token with an old id reaches an execution that has begun since", function*(office) {
  const { layers } = yield* thawed(office)
  const a = yield* office.host("a", layers, options)
  const payload = { customer: "bob", month: 0 }
  const executionId = oldIdOf("Invoice", "BOB/1")
  const token = DurableDeferred.tokenFromExecutionId(signalOf("go"), { workflow: Invoice, executionId })
  yield* a.run(Effect.andThen(Invoice.execute(payload, { discard: true }), Effect.sleep("30 seconds")))

  yield* a.run(DurableDeferred.succeed(signalOf("go"), { token, value: "paid" }))
  expect(yield* inTime(a, Invoice.execute(payload))).toBe("paid")
  expect(yield* a.run(earlyOnes)).not.toContain(executionId)
}, { crashes: true })

it("an old body gets another hash only for the id of a workflow", () => {
  const ids = new OldIds({ hasRegistered: (name) => name === "Order" })
  const isChild = (actorId) => actorId === `Parcel/${oldIdOf("Parcel", "sent")}`
  const texts = ["5:Order:a:b", "6:Parcel:sent", "6:Parcel:other", "3:ann:100", "2:30:00"]
  expect(texts.map((text) => ids.textFor(text, isChild))).toEqual([
    "Order-a:b",
    "Parcel-sent",
    undefined,
    undefined,
    undefined
  ])
})

story("the first signal counts, although only the start tells that both ids have one key", function*(office) {
  const { layers } = yield* thawed(office)
  const a = yield* office.host("a", layers, options)
  const id = "is signalled before its start"
  yield* a.run(signal("early", "second", id, Order))
  expect(yield* inTime(a, finish(id, Order))).toBe("too soon")
  expect(yield* a.run(Effect.delay(deadLetters, "5 seconds"))).toMatchObject([{ id: `Order/${oldIdOf("Order", id)}` }])
  expect(yield* a.run(earlyOnes)).toEqual([])
})

story("a message waits while no host can compute the keys, and is never taken for an early one", function*(office) {
  const { layers } = yield* thawed(office)
  const Desk = puppet("Desk", {
    bill: (self) =>
      self.send(
        Execution,
        `Invoice/${executionIdOf("Invoice", "ANN/1")}`,
        new Signal({ name: "go", exit: "{\"value\":\"sent\"}" })
      )
  })
  const settings = { actors: [...options.actors, Desk], engine: { timeout: "10 seconds" } }
  const before = yield* office.host("a", [], settings)
  const outcome = yield* before.run(Effect.exit(Effect.flatMap(Invoice.executionId(invoice), (id) => Invoice.poll(id))))
  expect(String(outcome)).toMatch(/do not all have their new ids yet: .*needs the layer of Invoice/)
  yield* before.run(Effect.andThen(post(Desk, "d", "bill"), Effect.sleep("20 seconds")))
  yield* before.stop

  const after = yield* office.host("b", layers, settings)
  expect(yield* inTime(after, Invoice.execute(invoice))).toBe("sent")
}, { crashes: true })

story("an operator finds an old execution by its key and by both ids, also in a paused restore", function*(office) {
  const { layers } = yield* thawed(office)
  const a = yield* office.host("a", layers, options)
  yield* Effect.andThen(Effect.delay(a.stop, "20 seconds"), office.restorePaused)
  const b = yield* office.host("b", layers, options)
  const executionId = oldIdOf("Invoice", "ANN/1")
  for (const name of ["ANN/1", executionId, executionIdOf("Invoice", "ANN/1")]) {
    expect(yield* b.run(ActorWorkflows.describe(Invoice, name))).toMatchObject({ executionId })
  }
  expect(yield* b.run(ActorWorkflows.list({ idempotencyKey: "ANN/1" }))).toMatchObject({ items: [{ executionId }] })

  yield* b.run(DurableActors.resume("store"))
  yield* b.run(ActorWorkflows.signal(Invoice, executionIdOf("Invoice", "ANN/1"), "go", { value: "by hand" }))
  expect(yield* inTime(b, Invoice.execute(invoice))).toBe("by hand")
}, { crashes: true })

story("the aliases are written after a restore that has begun paused", function*(office) {
  const { begun, layers } = yield* thawed(office)
  yield* office.restorePaused
  const a = yield* office.host("a", layers, options)
  yield* a.run(Effect.delay(DurableActors.resume("store"), "1 minute"))
  expect([yield* inTime(a, Effect.andThen(bill, Invoice.execute(invoice))), begun(/first/)]).toEqual(["billed", []])
}, { crashes: true })

story("a purge frees the key, and ends its alias", function*(office) {
  const { begun, layers } = yield* thawed(office)
  const a = yield* office.host("a", layers, options)
  expect(yield* inTime(a, poll("is retained", Order))).toMatchObject({ exit: { value: "kept" } })
  yield* a.run(purge(`Order/${oldIdOf("Order", "is retained")}`))
  expect(yield* a.run(poll("is retained", Order))).toBeUndefined()
  expect([yield* inTime(a, finish("is retained", Order)), begun(/first/)]).toEqual(["kept", ["is retained: first"]])
  expect(yield* a.run(ActorWorkflows.describe(Order, "is retained")))
    .toMatchObject({ executionId: executionIdOf("Order", "is retained") })
})

story("after the retention only marks are left, which both ids find", function*(office) {
  const { begun, layers } = yield* thawed(office)
  const late = "is signalled before its start"
  const a = yield* office.host("a", layers, options)
  yield* inTime(
    a,
    Effect.all([bill, go("gets a child later"), finish("gets a child later", Order), finish(late, Order)])
  )
  const pointers = [`Parcel/${oldIdOf("Parcel", "later")}`, `Order/${executionIdOf("Order", late)}`]
  expect(yield* a.run(ids)).toEqual(expect.arrayContaining(pointers))
  yield* Effect.andThen(Effect.delay(a.stop, "10 seconds"), Effect.sleep("8 days"))
  const b = yield* office.host("b", layers, options)
  yield* Effect.andThen(Effect.delay(b.stop, "1 minute"), Effect.sleep("2 days"))

  const c = yield* office.host("c", layers, options)
  expect((yield* c.run(Effect.delay(ids, "1 minute"))).filter((id) => pointers.includes(id))).toEqual([])
  const lost = expect.stringMatching(/has ended as succeeded/)
  expect(yield* inTime(c, Effect.all([finish(late, Order), finish("later", Parcel)]))).toEqual([lost, lost])
  const ofInvoice = Effect.flatMap(Invoice.executionId(invoice), (id) => Invoice.poll(id))
  expect(yield* c.run(ofInvoice)).toMatchObject({ value: { exit: { _tag: "Failure" } } })
  expect(begun(/first|pack/)).toEqual([`${late}: first`, "parcel later: pack"])
})

story("a store that never had Effect 3 gets no aliases", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* wait("go")
    })
  )
  yield* a.run(Effect.all([signal("go"), finish(), poll("b")]))
  expect(yield* a.run(ids)).toEqual([`Job/${executionIdOf("Job", "a")}`])
})
