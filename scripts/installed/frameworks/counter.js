import { Effect, ManagedRuntime, Schema } from "effect"
import { Actor, ActorNode, DurableActor } from "synod"

export class Add extends Actor.Request("Add", { payload: { note: Schema.String }, success: Schema.Int }) {}

export const Counter = DurableActor.make("Counter", {
  messages: [Add],
  state: Schema.Array(Schema.String),
  initial: () => []
})

const CounterLive = Counter.on({ Add: (notes, { note }) => Actor.reply(notes.length + 1, [...notes, note]) })

// Next.js evaluates this module once for pages, and once for routes
export const runtime = globalThis.actors ??= ManagedRuntime.make(ActorNode.layer([CounterLive], { timeout: "1 minute" }))

/** The note is long enough for the native checksum. */
export const add = () =>
  runtime.runPromise(
    Effect.flatMap(DurableActor.ref(Counter, "ann"), DurableActor.ask(new Add({ note: "x".repeat(2_000) })))
  )
