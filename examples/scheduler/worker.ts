import { Schema } from "effect"
import { Actor, ActorSystem, Supervision } from "synod/cluster"

export class Minify extends Actor.Request("Minify", { payload: { document: Schema.String }, success: Schema.String }) {}

const Worker = Actor.make("Worker", { messages: [Minify], initial: () => 0 }).on({
  // JSON.parse throws at a malformed document, which crashes the actor
  Minify: (handled, { document }) => Actor.reply(JSON.stringify(JSON.parse(document)), handled + 1)
})

export const spawnWorker = ActorSystem.spawn(Worker, {
  supervision: Supervision.restart({ intensity: 1000, period: "1 second" })
})
