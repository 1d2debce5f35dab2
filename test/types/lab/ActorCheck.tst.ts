import { Context, Effect, Layer, Schema } from "effect"
import { Actor, DurableActor } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { it } from "synod/testing"
import { expect, test } from "tstyche"

class Prices extends Context.Service<Prices, number>()("Prices") {}
class Mail extends Context.Service<Mail, string>()("Mail") {}
class Add extends Actor.Message("Add") {}
const Cart = DurableActor.make("Cart", {
  messages: [Add],
  state: Schema.Int,
  initial: () => 0,
  collections: { items: DurableActor.map(Schema.String, Schema.Boolean) }
})
const CartLive = Cart.on({ Add: (sum) => Effect.map(Prices, (price) => sum + price) })
const actors = [CartLive]
const clients = { ann: Effect.flatMap(DurableActor.ref(Cart, "ann"), DurableActor.tell(new Add())) }
const services = Layer.succeed(Prices, 5)

test("each service needs a stub", () => {
  expect(ActorCheck.make).type.toBeCallableWith({ actors, clients, services })
  expect(ActorCheck.make).type.not.toBeCallableWith({ actors, clients })
  expect(ActorCheck.make).type.not.toBeCallableWith({ actors, clients, services: Layer.succeed(Mail, "") })
  expect(ActorCheck.make).type.not.toBeCallableWith({ actors, clients: { ann: Effect.asVoid(Mail) }, services })
  expect(it.check).type.toBeCallableWith("", { ...ActorCheck.make({ actors, clients, services }), page: "cart.html" })
  expect(it.check).type.not.toBeCallableWith("", { actors, clients })
})

test("an actor needs its handlers", () => {
  expect(ActorCheck.make).type.not.toBeCallableWith({ actors: [Cart], clients })
})

declare const view: ActorCheck.View

test("a claim reads typed states and rows", () => {
  expect(view.stateOf(Cart, "ann")).type.toBe<number>()
  expect(view.stateOf(CartLive, "ann")).type.toBe<number>()
  expect(view.rowsOf(CartLive, "ann", "items")).type.toBe<ReadonlyMap<string, boolean>>()
  expect(view.rowsOf).type.not.toBeCallableWith(CartLive, "ann", "others")
})
