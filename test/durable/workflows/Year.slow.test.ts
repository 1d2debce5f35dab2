/** A shop takes orders for a year, with each feature of durable actors and workflows. Its store must stop growing. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, References, Schema } from "effect"
import * as RateLimiter from "effect/persistence/RateLimiter"
import { Activity, DurableQueue, Workflow } from "effect/workflow"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorRateLimits from "synod/durable/ActorRateLimits"
import { call as callAs, targetOf } from "synod/durable/actors/internal/calls/calls"
import { originOfOrdered } from "synod/durable/actors/internal/rows/origins"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { advance } from "synod/lab/testing/DurableActorTest"
import { ownedTables, sharedTables } from "synod/protocols/durable-actors/Rows"
import { mentions, rowsOf } from "../actors/remains.js"
import { call, deadLetters, message, puppet, range, request, work } from "../actors/stage.js"
import { body, declare, interrupt, signal, sleep, start, timed, wait } from "./office.js"

const Ledger = puppet("Ledger", {}, { order: "strict" })
const Wallet = puppet("Wallet", { pay: (self) => void self.publish("paid") }, { keptEvents: 3 })
const payment = (build) => ["buyer", "seller"].map((id) => DurableActor.part(Wallet, id, build("pay")))

const Order = puppet("Order", {
  place: (self) => {
    for (const n of range(3)) self.collections.lines.set(n, "a line")
    self.publish("placed")
    self.send(Wallet, "fees", message("pay"))
    self.send(Ledger, "books", message("pass"))
    self.run(work("charge"))
    self.transaction(payment(message), { onCommit: message("note paid"), onAbort: message("note declined") })
    self.remind("nag", { every: "1 day" }, message("pass"))
    self.remind("close", { after: "3 days" }, message("close"))
    return "placed"
  },
  charge: ({ attempt }) =>
    Effect.andThen(
      call(Wallet, "bank", "pay", { once: "charge" }),
      attempt < 2 ? Effect.fail("down") : Effect.succeed("charged")
    ),
  refuse: () => Effect.fail("no"),
  close: (self) => self.delete()
}, {
  collections: { lines: DurableActor.map(Schema.Int, Schema.String) },
  indexes: { status: (notes) => notes.at(-1) }
})

class Visit extends Actor.Message("Visit") {}
class Leave extends Actor.Message("Leave") {}
/** It publishes nothing. */
const Cart = DurableActor.make("Cart", { messages: [Visit, Leave], state: Schema.Int, initial: () => 0 })
  .on((self) => ({
    Visit: (visits) => {
      self.remind("leave", { after: "1 hour" }, new Leave())
      return visits + 1
    },
    Leave: (visits) => {
      self.delete()
      return visits
    }
  }))

const Pack = declare("Pack")
const Prints = DurableQueue.make({
  name: "Prints",
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id,
  success: Schema.String,
  error: Schema.String
})
const activity = (name, execute) => Activity.make({ name, error: Schema.String, execute: Effect.asVoid(execute) })
/** Each month has one order of each kind. The interrupted one still waits for its permit. */
const fates = ["shipped", "refunded", "unanswered", "interrupted", "misprinted"]
const ordersInMonth = fates.length
const fateOf = (id) => fates[Number(id.split("-")[1]) % ordersInMonth]

const ends: Record<string, number> = {}
const note = (end) => Effect.sync(() => ends[end] = (ends[end] ?? 0) + 1)

const shipping = body(function*(id) {
  const debit = activity("debit", Effect.orDie(call(Wallet, "buyer", "pay", { once: "debit" })))
  yield* Workflow.withCompensation(debit, () => Effect.ignore(activity("refund", note("compensated"))))
  const limiter = yield* RateLimiter.RateLimiter
  yield* activity("turn", Effect.orDie(limiter.consume({ key: id, limit: 1, window: "1 hour", onExceeded: "delay" })))
  yield* wait("early")
  yield* Pack.execute({ id })
  yield* DurableQueue.process(Prints, { id })
  yield* timed(wait("received"), "2 days", Effect.void)
  if (fateOf(id) === "refunded") return yield* Effect.fail("returned")
  yield* activity("thank", note("completed"))
  return id
})
const packing = body(function*(id) {
  yield* sleep("pack", "2 hours")
  return id
}, Pack)
const printer = DurableQueue.worker(
  Prints,
  ({ id }) => fateOf(id) === "misprinted" ? Effect.fail("jam") : Effect.succeed(id)
)

const engine = ActorWorkflows.engine({ concurrency: { Job: 2 }, earlySignalLifetime: "1 day" })
const shop = Layer.provideMerge(
  Layer.mergeAll(shipping, packing, Layer.unwrap(Effect.as(DurableActors.ready, printer))),
  DurableActors.layer([Ledger, Wallet, Order, Cart, engine, ActorQueues.store(), ActorRateLimits.store()])
)

const place = (id) =>
  Effect.gen(function*() {
    const cart = targetOf(yield* DurableActors.DurableActors, Cart, id)
    yield* callAs(cart, new Visit(), "execute", undefined, originOfOrdered(`${id}.1.fence`))
    yield* call(Order, id, "place", { key: id })
    yield* Effect.flip(call(Order, id, "refuse", { key: `refusal of ${id}` }))
    yield* DurableActor.transaction(payment(request), { key: id })
    yield* signal("early", "", id)
    yield* signal("early", "", `never ${id}`)
    yield* start(id)
  })

const answer = (id) => {
  if (fateOf(id) === "unanswered") return Effect.void
  return fateOf(id) === "interrupted" ? interrupt(id) : signal("received", "", id)
}

/** The interrupted order and the misprinted one end before they have read a signal. */
const discardLetters = Effect.flatMap(deadLetters, (letters) => {
  expect(letters.map(({ message }) => message.name).toSorted()).toEqual(["early", "received"])
  return Effect.forEach(letters, ({ key }) => DurableActors.discard(key))
})

/** The host restarts while the orders are open. They end within a week, and their lifetimes within two more. */
const month = (number) =>
  Effect.gen(function*() {
    const ids = range(ordersInMonth).map((n) => `order-${number * ordersInMonth + n}`)
    yield* Effect.provide(Effect.andThen(Effect.forEach(ids, place), advance("1 hour")), Layer.fresh(shop))
    const rest = Effect.all([
      advance("1 minute"),
      Effect.forEach(ids, answer),
      advance("10 days"),
      discardLetters,
      advance("19 days")
    ])
    yield* Effect.provide(rest, Layer.fresh(shop))
  })

/** Counts the rows by their table, and by the beginning of their key. */
const census = Effect.gen(function*() {
  const counts: Record<string, number> = {}
  for (const { key, table } of yield* rowsOf(yield* ActorStore.ActorStore, [...ownedTables, ...sharedTables])) {
    const kind = `${table} ${/^[%~#]?[A-Za-z]*/.exec(table === "keys" ? "" : key)![0]}`
    counts[kind] = (counts[kind] ?? 0) + 1
  }
  return counts
})

it.effect(
  "in a year of steady orders, the store grows only by the event numbers of deleted actors and the marks of keys",
  () =>
    Effect.gen(function*() {
      yield* Effect.forEach(range(6), month)
      const half = yield* census
      yield* Effect.forEach(range(6), (number) => month(6 + number))
      const whole = yield* census
      expect(ends).toEqual({ completed: 24, compensated: 24 })
      // each order leaves an actor and an execution, and all but the interrupted one leave a child
      expect(whole).toEqual({
        ...half,
        "actors %p": half["actors %p"] + 6 * (3 * ordersInMonth - 1),
        "keys ": half["keys "] + 3 * 6 * ordersInMonth
      })
      expect(yield* mentions(yield* ActorStore.ActorStore, "order-")).toEqual([])
    }).pipe(
      Effect.provide(ActorStore.layerMemoryWith({ partitions: 2 })),
      Effect.provideService(References.MinimumLogLevel, "Error")
    ),
  900_000
)
