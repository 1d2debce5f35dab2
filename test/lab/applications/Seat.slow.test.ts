/** A seat ends its own hold, so the news of that can cross a payment. */
import { it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Actor, DurableActor } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { gives } from "./toys.js"

class Payments extends Context.Service<Payments, { readonly charge: Effect.Effect<boolean> }>()("Payments") {}
class Hold extends Actor.Request("Hold", { payload: { order: Schema.String }, success: Schema.Boolean }) {}
class Confirm extends Actor.Message("Confirm", { order: Schema.String }) {}
class Expired extends Actor.Message("Expired") {}
class Buy extends Actor.Message("Buy") {}
class Charge extends Actor.Message("Charge") {}
class Refund extends Actor.Message("Refund") {}
class Paid extends Actor.Message("Paid") {}
class Rejected extends Actor.Message("Rejected") {}
class Close extends Actor.Message("Close", { status: Schema.String }) {}

const Seat = DurableActor.make("Seat", {
  messages: [Hold, Confirm, Expired],
  state: Schema.String,
  initial: () => "free"
})
const Order = DurableActor.make("Order", {
  messages: [Buy, Expired, Paid, Rejected, Close],
  jobs: [Charge, Refund],
  state: Schema.String,
  initial: () => "new"
})

const names = ["ann", "bob"]
const count = ({ stateOf }: ActorCheck.View, status: RegExp) =>
  names.filter((name) => status.test(stateOf(Order, name))).length

/** `guards` are those who look at the hold after a payment. */
const shop = (...guards: ReadonlyArray<"order" | "seat">) => {
  const seat = Seat.on((self) => ({
    Hold: (holder, { order }) => {
      if (holder !== "free") return Actor.reply(false, holder)
      self.remind("expiry", { after: "10 minutes" }, new Expired())
      return Actor.reply(true, order)
    },
    Expired: (holder) => (self.send(Order, holder, new Expired()), "free"),
    Confirm: (holder, { order }) => {
      if (guards.includes("seat") && holder !== order) return (self.send(Order, order, new Rejected()), holder)
      self.cancel("expiry")
      self.send(Order, order, new Close({ status: "ticket" }))
      return order
    }
  }))
  const order = Order.on((self) => {
    const refund = () => (self.run(new Refund()), "refunding")
    return {
      Buy: () =>
        Effect.orDie(Effect.gen(function*() {
          const isHeld = yield* DurableActor.ask(yield* DurableActor.ref(Seat, "A1"), new Hold({ order: self.id }), {
            once: "hold"
          })
          if (isHeld) self.run(new Charge())
          return isHeld ? "paying" : "sold out"
        })),
      Expired: (status) => status === "paying" ? "expired" : status,
      Paid: (status) => {
        if (guards.includes("order") && status === "expired") return refund()
        self.send(Seat, "A1", new Confirm({ order: self.id }))
        return "paid"
      },
      Rejected: refund,
      Close: (_, { status }) => status
    }
  }, {
    Charge: () =>
      Effect.flatMap(
        Payments,
        ({ charge }) => Effect.map(charge, (isPaid) => isPaid ? new Paid() : new Close({ status: "declined" }))
      ),
    Refund: () => Effect.succeed(new Close({ status: "refunded" }))
  })
  return ActorCheck.make({
    actors: [seat, order],
    services: Layer.succeed(Payments, { charge: ActorCheck.choose(true, false) }),
    clients: Object.fromEntries(
      names.map((name) => [name, Effect.flatMap(DurableActor.ref(Order, name), DurableActor.tell(new Buy()))])
    ),
    always: { "a seat is sold once": (view) => count(view, /ticket/) <= 1 },
    sometimes: { "a seat is sold": (view) => count(view, /ticket/) === 1 },
    atEnd: { "each order ends": (view) => count(view, /paying|paid|expired|refunding/) === 0 }
  })
}

it("finds a late payment", () => gives(shop(), "violated", "violated: a seat is sold once"))
it("finds a payment that crosses the expiry", () => gives(shop("order"), "violated", "violated: a seat is sold once"))
it("holds if the seat decides", () => gives(shop("order", "seat"), "holds"))
