/** A node with a show behind HTTP. The arguments are the store, its place, and the port. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { DurableActors } from "synod"
import { serve } from "../serve.js"
import { calls, Show } from "./show.js"
import { layerOf, type Store } from "./stores.js"

const [store, place, port] = process.argv.slice(2)

await serve(Number(port), (number, verb) => (verb === "fill" ? calls.fill : calls.raise)(Number(number))).pipe(
  Effect.provide(Layer.provide(DurableActors.layer([Show]), layerOf(store as Store, place!))),
  Effect.runPromise
)
