/** The Schemas of a request, and the services of a cron task. */
import { Context, Effect, type Layer, Schema } from "effect"
import { HttpApiEndpoint } from "effect/http-api"
import { Rpc } from "effect/rpc"
import { Actor, ActorNode, DurableActor, DurableActors } from "synod"
import { expect, test } from "tstyche"

class Full extends Schema.TaggedError<Full>()("Full", {}) {}
const Total = Schema.Struct({ total: Schema.NumberFromString })
class Add extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Total, failure: Full }) {}
class Read extends Actor.Request("Read", { success: Schema.Int }) {}

test("a request has the exact types of its Schemas", () => {
  expect(Add.success).type.toBe<typeof Total>()
  expect(Add.failure).type.toBe<typeof Full>()
  expect(Read.failure).type.toBe<typeof Schema.Never>()
})

test("they need no service in HttpApi and in an Rpc", () => {
  const endpoint = HttpApiEndpoint.post("add", "/", { payload: Add.schema, success: Add.success, error: Add.failure })
  const rpc = Rpc.make("Read", { payload: Read.schema, success: Read.success, error: Read.failure })
  expect<HttpApiEndpoint.Success<typeof endpoint>["Type"]>().type.toBe<{ readonly total: number }>()
  expect<HttpApiEndpoint.ServerServices<typeof endpoint>>().type.toBe<never>()
  expect<Rpc.Services<typeof rpc>>().type.toBe<never>()
})

test("a program may still give the type arguments of a request, or be generic in its answer", () => {
  class Get extends Actor.Request<"Get", number, string, {}, string, string>("Get", {
    success: Schema.NumberFromString,
    failure: Schema.String
  }) {}
  const requestOf = <A, I>(success: Schema.Codec<A, I>): Actor.MessageClass<"Any", {}, Actor.Asked<A, never>> =>
    Actor.Request("Any", { success })
  expect<[Actor.Success<Get>, Actor.Failure<Get>]>().type.toBe<[number, string]>()
  expect(requestOf).type.toBeCallableWith(Schema.Int)
})

test("the layer needs the services of a cron task, except for those of the runtime", () => {
  class Mail extends Context.Service<Mail, {}>()("Mail") {}
  class Bank extends Context.Service<Bank, {}>()("Bank") {}
  const plain = ActorNode.layer([DurableActor.cron("a", "0 3 * * *", Effect.fail("no"))])
  const needy = ActorNode.layer([
    DurableActor.cron("a", "0 3 * * *", Effect.all([Mail, Effect.scope, DurableActors.ready])),
    DurableActor.cron("b", "0 3 * * *", (time) => Effect.as(Bank, time.toISOString()))
  ])
  expect<Layer.Services<typeof plain>>().type.toBe<never>()
  expect<Layer.Services<typeof needy>>().type.toBe<Mail | Bank>()
  expect(DurableActor.cron).type.not.toBeCallableWith("a", "0 3 * * *", async () => {})
})
