/**
 * The executions that a killed host of 0.9.0 has left, on Effect 3 and on Effect 4. "is a mark" had ended eight days before. "has an early
 * signal" and "is signalled before its start" have got the signal `early`, and the second has not started. The caller has chosen
 * the id "order-17". `attempts` of each store has what `ordersOf` has seen there, and the id of each execution.
 */
import { Effect } from "effect"
import { DurableDeferred, WorkflowEngine } from "effect/workflow"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { describe, expect } from "vitest"
import { deadLetters, together } from "../durable/actors/stage.js"
import { finish, interrupt, poll, signal, signalOf, start, story } from "../durable/workflows/office.js"
import { Invoice, Order, ordersOf, Parcel } from "./frozenOrders.js"
import { thaw } from "./frozenStores.js"

describe.each([3, 4])("the executions of 0.9.0 on Effect %i", (writer) => {
  function* open(office) {
    const earlier = yield* thaw(office, `b86f029/orders-effect${writer}`)
    const seen = []
    const host = yield* office.host("new", ordersOf(seen), { actors: [ActorQueues.store()] })
    return {
      run: (effect) => host.run(Effect.timeout(effect, "2 hours")),
      given: (wanted) => earlier.find(({ text }) => text === wanted).key,
      seen: (pattern) => seen.filter(({ text }) => pattern.test(text))
    }
  }
  const go = (id, workflow = Order) => signal("go", `go ${id}`, id, workflow)

  story("find their children, and start none again", function*(office) {
    const { given, run, seen } = yield* open(office)
    const waiting = ["detaches a child", "has a finished child", "gets a child later"]
    yield* run(Effect.all([go("awaited", Parcel), go("detached", Parcel), together(waiting, (id) => go(id))]))
    expect(yield* run(together(["awaits a child", ...waiting], (id) => finish(id, Order)))).toEqual([
      "go awaited",
      `${given("the id of the detached child")} go detached`,
      "parcel finished",
      "parcel later"
    ])
    const parcels = yield* run(together(["awaited", "detached", "finished", "later"], (id) => finish(id, Parcel)))
    expect(parcels).toEqual(["go awaited", "go detached", "parcel finished", "parcel later"])
    expect(seen(/first|pack|tell/).map(({ text }) => text)).toEqual(["parcel later: pack"])
  })

  story("pass an interruption on to the awaited child", function*(office) {
    const { run } = yield* open(office)
    yield* run(interrupt("awaits a child", Order))
    const results = Effect.all([finish("awaits a child", Order), finish("awaited", Parcel)])
    expect(yield* run(results)).toEqual(["interrupted", "interrupted"])
  })

  story("keep the signals that came early", function*(office) {
    const { run, seen } = yield* open(office)
    yield* run(go("has an early signal"))
    const results = together(["has an early signal", "is signalled before its start"], (id) => finish(id, Order))
    expect(yield* run(results)).toEqual(["in time", "too soon"])
    expect(seen(/first/).map(({ text }) => text)).toEqual(["is signalled before its start: first"])
    expect(yield* run(deadLetters)).toEqual([])
  })

  story("accept the token that they have given away", function*(office) {
    const { given, run, seen } = yield* open(office)
    yield* run(DurableDeferred.succeed(signalOf("approval"), { token: given("the token"), value: "approved" }))
    expect([yield* run(finish("gives a token", Order)), seen(/token/)]).toEqual(["approved", []])
  })

  story("give a provider the same keys again", function*(office) {
    const { given, run, seen } = yield* open(office)
    const results = together(["charges", "charges twice"], (id) => finish(id, Order))
    expect(yield* run(results)).toEqual(["charged", "charged twice"])
    const texts = ["activity", "attempt", "body", "second use"].map((name) => `the key of the ${name}`)
    expect(seen(/^the key/).toSorted((a, b) => a.text < b.text ? -1 : 1))
      .toEqual(texts.map((text) => ({ text, key: given(text) })))
  })

  story("wake at their time", function*(office) {
    const { run } = yield* open(office)
    const status = Effect.map(ActorWorkflows.describe(Order, "sleeps"), ({ status }) => status)
    expect(yield* run(Effect.delay(status, "58 minutes"))).toBe("waiting")
    expect(yield* run(Effect.delay(status, "3 minutes"))).toBe("succeeded")
    expect(yield* run(finish("sleeps", Order))).toBe("awake")
  })

  story("get the result of each item of a queue, which is handled once", function*(office) {
    const { run, seen } = yield* open(office)
    const results = together(["has a taken item", "has a waiting item"], (id) => finish(id, Order))
    expect(yield* run(results)).toEqual(["label taken", "label waiting"])
    yield* Effect.sleep("2 minutes")
    expect(seen(/^label/).map(({ text }) => text).toSorted()).toEqual(["label taken", "label waiting"])
  })

  story("are found by an id that the caller has chosen", function*(office) {
    const { run, seen } = yield* open(office)
    const token = DurableDeferred.tokenFromExecutionId(signalOf("go"), { workflow: Order, executionId: "order-17" })
    yield* run(DurableDeferred.succeed(signalOf("go"), { token, value: "chosen" }))
    const again = (engine) => engine.execute(Order, { executionId: "order-17", payload: { id: "has a chosen id" } })
    expect([yield* run(Effect.flatMap(WorkflowEngine.WorkflowEngine, again)), seen(/first/)]).toEqual(["chosen", []])
  })

  story("are found by a computed key", function*(office) {
    const { run, seen } = yield* open(office)
    const payload = { customer: "ann", month: 0 }
    const token = yield* run(DurableDeferred.tokenFromPayload(signalOf("go"), { workflow: Invoice, payload }))
    yield* run(DurableDeferred.succeed(signalOf("go"), { token, value: "billed" }))
    expect([yield* run(Invoice.execute(payload)), seen(/first/)]).toEqual(["billed", []])
  })

  story("are found by the ids that their callers have kept", function*(office) {
    const { given, run } = yield* open(office)
    yield* run(Order.interrupt(given("the id of sleeps")))
    expect(yield* run(finish("sleeps", Order))).toBe("interrupted")
    expect(yield* run(ActorWorkflows.describe(Order, given("the id of is retained")))).toMatchObject({
      status: "succeeded"
    })
  })

  story("do not run again once they have ended", function*(office) {
    const { run, seen } = yield* open(office)
    expect(yield* run(poll("is retained", Order))).toMatchObject({ exit: { value: "kept" } })
    expect(yield* run(finish("is retained", Order))).toBe("kept")
    expect(yield* run(finish("is a mark", Order))).toMatch(/has ended as succeeded/)
    yield* run(Effect.andThen(start("is a mark", Order), Effect.sleep("1 minute")))
    expect(seen(/first/)).toEqual([])
  })
})
