/** The types that an entity of an actor requires. */
import * as Entity from "effect/cluster/Entity"
import type { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import type { ActorSystem } from "synod/actor/ActorSystem"
import * as ActorEntity from "synod/durable/ActorEntity"
import { describe, expect, test } from "tstyche"

class Add extends Actor.Request("Add", {
  payload: { by: Schema.Int },
  success: Schema.Int,
  failure: Schema.Literal("full")
}) {}
class Clear extends Actor.Message("Clear") {}
class Bank extends Context.Service<Bank, { readonly start: Effect.Effect<number> }>()("Bank") {}

const counter = Actor.make("counter", {
  messages: [Add, Clear],
  initial: () => Effect.andThen(Entity.CurrentAddress, Effect.flatMap(Bank, ({ start }) => start))
}).on({ Add: (total, { by }) => Actor.reply(total + by, total + by), Clear: () => 0 })

const payload = { by: Schema.Int }
const entity = <Rpcs extends ReadonlyArray<Rpc.Any>>(...rpcs: Rpcs) => Entity.make("Counter", rpcs)

describe("ActorEntity.layer", () => {
  test("needs what the actor needs, except the address of the entity", () => {
    const both = entity(
      Rpc.make("Add", { payload, success: Schema.Int, error: Schema.Literals(["full", "closed"]) }),
      Rpc.make("Clear")
    )
    expect(ActorEntity.layer(both, counter)).type.toBe<Layer.Layer<never, never, Sharding | ActorSystem | Bank>>()
  })

  test("refuses an actor that lacks a message, or has other types", () => {
    const error = Schema.Literal("full")
    const layer = ActorEntity.layer
    expect(layer).type.toBeCallableWith(entity(Rpc.make("Add", { payload, success: Schema.Int, error })), counter)
    expect(layer).type.not.toBeCallableWith(entity(Rpc.make("Remove")), counter)
    expect(layer).type.not.toBeCallableWith(entity(Rpc.make("Add", { payload, success: Schema.Int })), counter)
    expect(layer).type.not.toBeCallableWith(
      entity(Rpc.make("Add", { payload, success: Schema.String, error })),
      counter
    )
    expect(layer).type.not.toBeCallableWith(entity(Rpc.make("Add", { success: Schema.Int, error })), counter)
    const success = RpcSchema.Stream(Schema.Int, error)
    expect(layer).type.not.toBeCallableWith(entity(Rpc.make("Add", { payload, success })), counter)
  })
})
