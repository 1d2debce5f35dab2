import { Effect, Layer, Schema } from "effect"
import { HttpRouter, HttpServer } from "effect/http"
import { HttpApi, HttpApiBuilder, HttpApiEndpoint, HttpApiGroup, HttpApiSchema } from "effect/http-api"
import { Rpc, RpcGroup, RpcTest } from "effect/rpc"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod"
import { expect, it } from "vitest"

class Full extends Schema.TaggedError<Full>()("Full", { limit: Schema.Number }) {}
class Add extends Actor.Request("Add", {
  payload: { by: Schema.Int },
  success: Schema.Struct({ total: Schema.NumberFromString }),
  failure: Full
}) {}
class Read extends Actor.Request("Read", { success: Schema.Int }) {}

const Counter = DurableActor.make("Counter", { messages: [Add, Read], state: Schema.Int, initial: () => 0 }).on({
  Add: (count, { by }) =>
    count + by > 9 ? Effect.fail(new Full({ limit: 9 })) : Actor.reply({ total: count + by }, count + by),
  Read: (count) => Actor.reply(count, count)
})
const actors = Layer.provide(DurableActors.layer([Counter]), ActorStore.layerMemory)
const counter = DurableActor.ref(Counter, "visits")
const add = (payload: typeof Add.schema.Type) =>
  Effect.flatMap(counter, DurableActor.ask(new Add(payload))).pipe(
    Effect.catchTags({ Refused: Effect.die, StepFailed: Effect.die, OutcomeUnknown: Effect.die })
  )

it("an Rpc has the Schemas of a request", async () => {
  const Rpcs = RpcGroup.make(
    Rpc.make("Add", { payload: Add.schema, success: Add.success, error: Add.failure }),
    Rpc.make("Read", { success: Read.success, error: Read.failure })
  )
  const handlers = Rpcs.toLayer({
    Add: add,
    Read: () => Effect.orDie(Effect.flatMap(counter, DurableActor.ask(new Read())))
  })
  const calls = Effect.gen(function*() {
    const client = yield* RpcTest.makeClient(Rpcs)
    const { total } = yield* client.Add({ by: 5 })
    const { limit } = yield* Effect.flip(client.Add({ by: 5 }))
    return [total, limit, yield* client.Read()]
  })
  const numbers: Array<number> = await Effect.runPromise(
    Effect.provide(Effect.scoped(calls), Layer.provide(handlers, actors))
  )
  expect(numbers).toEqual([5, 9, 5])
})

it("an endpoint of HttpApi has the Schemas of a request", async () => {
  const endpoint = HttpApiEndpoint.post("add", "/add", {
    payload: Add.schema,
    success: Add.success,
    error: Add.failure.pipe(HttpApiSchema.status(409))
  })
  const api = HttpApi.make("api").add(HttpApiGroup.make("counter").add(endpoint))
  const group = HttpApiBuilder.group(
    api,
    "counter",
    (handlers) => handlers.handle("add", ({ payload }) => add(payload))
  )
  const { dispose, handler } = HttpRouter.toWebHandler(
    HttpApiBuilder.layer(api).pipe(
      Layer.provide(group),
      Layer.provideMerge(actors),
      Layer.provide(HttpServer.layerServices)
    ),
    { disableLogger: true }
  )
  const post = async (by: number) => {
    const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ by }) }
    const response = await handler(new Request("http://localhost/add", init))
    return [response.status, await response.text()]
  }
  try {
    expect(await post(5)).toEqual([200, `{"total":"5"}`])
    expect(await post(5)).toEqual([409, expect.stringContaining(`"limit":9`)])
    expect((await post(0.5))[0]).toBe(400)
  } finally {
    await dispose()
  }
})
