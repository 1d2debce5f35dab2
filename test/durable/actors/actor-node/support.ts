import { Effect, Schema } from "effect"
import { Actor, ActorStore, DurableActor } from "synod/durable"

class Add extends Actor.Request("Add", { success: Schema.Int }) {}
export class Hang extends Actor.Request("Hang", { success: Schema.Int }) {}

export const Declared = DurableActor.make("Counter", { messages: [Add, Hang], state: Schema.Int, initial: () => 0 })

export const Counter = Declared.on({
  Add: (count) => Actor.reply(count + 1, count + 1),
  Hang: () => Effect.never
})

export const add = (id = "ann", key?: string) =>
  Effect.flatMap(DurableActor.ref(Counter, id), DurableActor.ask(new Add(), { key }))

/** The members, with a question mark behind those that do not vote in each machine. */
export const roster = Effect.map(
  ActorStore.members,
  (members) =>
    members.map(({ differsIn, node, role }) => role === "voter" && differsIn.length === 0 ? node : `${node}?`).join(" ")
)

export const rosterIs = (expected: string) =>
  Effect.flatMap(roster, (found) => found === expected ? Effect.void : Effect.fail(`the members are ${found}`))
