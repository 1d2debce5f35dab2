/**
 * Asks of an Entity of Effect Cluster, whose runner and storage are in this process.
 */
import * as Entity from "effect/cluster/Entity"
import * as TestRunner from "effect/cluster/TestRunner"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as References from "effect/References"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import type { Started } from "../../harness/Suite.js"
import { inFiber, next } from "./ask.js"

const Adder = Entity.make("Adder", [Rpc.make("Add", { payload: { n: Schema.Int }, success: Schema.Int })])

const AdderLive = Adder.toLayer(Effect.sync(() => {
  let state = 0
  return {
    Add: ({ payload }) =>
      Effect.sync(() => {
        state = next(state, payload.n)
        return state
      })
  }
})).pipe(Layer.provideMerge(TestRunner.layer), Layer.provide(Layer.succeed(References.MinimumLogLevel, "None")))

export const entity = async (): Promise<Started> => {
  const context = await Effect.runPromise(Layer.buildWithScope(AdderLive, Effect.runSync(Scope.make())))
  const clientOf = await Effect.runPromise(Effect.provide(Adder.client, context))
  const client = clientOf("one")
  return inFiber((n) => client.Add({ n }))
}
