/** The durable actor of all cases. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Actor, DurableActor } from "synod/durable"

export class Add extends Actor.Request("Add", { success: Schema.Int }) {}

export const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
  Add: (count) => Actor.reply(count + 1, count + 1)
})

export const add = (id: string) =>
  Effect.flatMap(DurableActor.ref(Counter, id), (ref) => DurableActor.ask(ref, new Add()))
