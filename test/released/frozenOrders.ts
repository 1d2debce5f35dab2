/**
 * The workflows that have written the stores `b86f029/orders-effect3` and `b86f029/orders-effect4`. Their names, Schemas and
 * keys must stay as they are. Each of them depends on an id or a key that Effect derives, and Effect 3 and 4 derive different ids.
 */
import { Effect, Schema } from "effect"
import { Activity, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { body, declare, signalOf, sleep, wait } from "../durable/workflows/office.js"

export const [Order, Parcel] = [declare("Order"), declare("Parcel")]

/** Its key is computed, and is no value of its payload. */
export const Invoice = Workflow.make("Invoice", {
  payload: { customer: Schema.String, month: Schema.Int },
  idempotencyKey: ({ customer, month }) => `${customer.toUpperCase()}/${month + 1}`,
  success: Schema.String
})

const Labels = DurableQueue.make({
  name: "Labels",
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id,
  success: Schema.String
})

/** `seen` gets each activity that begins, and each key or token that leaves an execution. At the writer, some work hangs. */
export const ordersOf = (seen: Array<{ text: string; key: string }>, isWriter = false) => {
  const see = (text, key = "") => Effect.sync(() => void seen.push({ text, key }))
  const hold = isWriter ? Effect.never : Effect.void
  const step = (id, name, work = Effect.void) =>
    Activity.make({ name, execute: Effect.andThen(see(`${id}: ${name}`), work) })
  const give = (text, key) => Effect.flatMap(key, (value) => see(text, value))

  const orders = {
    "awaits a child": () => Parcel.execute({ id: "awaited" }),
    // it joins its child only after the signal
    "detaches a child": (id) =>
      Effect.gen(function*() {
        const child = yield* Parcel.execute({ id: "detached" }, { discard: true })
        yield* step(id, "tell", see("the id of the detached child", child))
        yield* wait("go")
        return `${child} ${yield* Parcel.execute({ id: "detached" })}`
      }),
    "has a finished child": () => Effect.tap(Parcel.execute({ id: "finished" }), wait("go")),
    "gets a child later": () => Effect.andThen(wait("go"), Parcel.execute({ id: "later" })),
    "has an early signal": () => Effect.andThen(wait("go"), wait("early")),
    "is signalled before its start": () => wait("early"),
    "gives a token": (id) =>
      Effect.gen(function*() {
        const token = yield* DurableDeferred.token(signalOf("approval"))
        yield* step(id, "ask", see("the token", token))
        return yield* wait("approval")
      }),
    "charges": (id) =>
      Effect.gen(function*() {
        const ofBody = yield* Activity.idempotencyKey("order")
        const charge = Effect.all([
          see("the key of the body", ofBody),
          give("the key of the activity", Activity.idempotencyKey("charge")),
          give("the key of the attempt", Activity.idempotencyKey("charge", { includeAttempt: true })),
          hold
        ], { discard: true })
        return yield* Effect.as(step(id, "charge", charge), "charged")
      }),
    "charges twice": (id) =>
      Effect.gen(function*() {
        const keyOf = (use) => give(`the key of the ${use} use`, Activity.idempotencyKey("charge"))
        yield* step(id, "charge", keyOf("first"))
        yield* step(id, "charge", Effect.andThen(keyOf("second"), hold))
        return "charged twice"
      }),
    "sleeps": () => Effect.as(sleep("night", "1 hour"), "awake"),
    "has a taken item": () => DurableQueue.process(Labels, { id: "taken" }),
    "has a waiting item": () => DurableQueue.process(Labels, { id: "waiting" }),
    "has a chosen id": () => wait("go"),
    "is retained": () => Effect.succeed("kept"),
    "is a mark": () => Effect.succeed("forgotten")
  }

  return [
    body(function*(id) {
      yield* step(id, "first")
      return yield* orders[id](id)
    }, Order),
    body(function*(id) {
      yield* step(`parcel ${id}`, "pack")
      return id === "awaited" || id === "detached" ? yield* wait("go") : `parcel ${id}`
    }, Parcel),
    Invoice.toLayer(({ customer }) => Effect.andThen(step(customer, "first"), wait("go"))),
    DurableQueue.worker(Labels, ({ id }) => Effect.as(Effect.andThen(see(`label ${id}`), hold), `label ${id}`))
  ]
}
