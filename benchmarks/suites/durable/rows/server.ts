/** A node with a show behind HTTP. The arguments are the store, its place, and the port. */
import * as Effect from "effect/Effect"
import { ActorNode } from "synod/durable"
import { serve } from "../serve.js"
import { calls, Show } from "./show.js"
import { settingsOf, type Store } from "./stores.js"

const [store, place, port] = process.argv.slice(2)

await serve(Number(port), (number, verb) => (verb === "fill" ? calls.fill : calls.raise)(Number(number))).pipe(
  Effect.provide(ActorNode.layer([Show], settingsOf(store as Store, place!))),
  Effect.runPromise
)
