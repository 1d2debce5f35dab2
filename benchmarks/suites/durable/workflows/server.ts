/** A node with the workflow behind HTTP. It has the routes of Restate. The arguments are its folder and its port. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { ActorNode } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { serve } from "../serve.js"
import { Chain, ChainLive, count } from "./chain.js"

const [data, port] = process.argv.slice(2)

await serve(
  Number(port),
  (_, kind, { body }) => kind === "count" ? Effect.succeed(count.starts) : Chain.execute(JSON.parse(body))
).pipe(
  Effect.provide(Layer.provideMerge(ChainLive, ActorNode.layer([ActorWorkflows.engine()], { data }))),
  Effect.runPromise
)
