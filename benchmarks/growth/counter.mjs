// The plain actor of the rows. It has its own module, which each of its threads loads.
import { Schema } from "effect"
import { Actor, ActorThread } from "synod"

export class Add extends Actor.Message("Add", { key: Schema.String }) {}
export class Remind extends Actor.Message("Remind", { key: Schema.String }) {}
export class Count extends Actor.Request("Count", { success: Schema.Int }) {}

export const Counter = Actor.make("Counter", { messages: [Add, Remind, Count], initial: () => 0 }).on((self) => ({
  Add: (count) => count + 1,
  Remind: (count, { key }) => {
    self.timers.once(key, "50 millis", new Add({ key }))
    return count
  },
  Count: (count) => Actor.reply(count, count)
}))

export const CounterOnThread = ActorThread.make(import.meta.url, Counter)
