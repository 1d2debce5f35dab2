/** The actors behind the gateways, in two releases. The newer one has another kind of event, and another field. */
import * as Schema from "effect/Schema"
import * as Actor from "../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"

const { Int } = Schema
const Log = Schema.Array(Int)

/** The answer is the number of the new entry. The failure is that of the call. */
export class Post extends Actor.Request("Post", { payload: { call: Int }, success: Int, failure: Int }) {}
export class Clear extends Actor.Message("Clear") {}
export class Whole extends Actor.Request("Whole", { success: Log }) {}
/** It lacks the quiet entries, so a page can keep it current with events. */
export class Loud extends Actor.Request("Loud", { success: Log }) {}

const Event = Schema.Union([
  Schema.TaggedStruct("Posted", { entry: Int, note: Schema.optional(Schema.String) }),
  Schema.TaggedStruct("Echoed", { entry: Int }),
  Schema.TaggedStruct("Pinned", { entry: Int })
])
const OldEvent = Schema.Union([
  Schema.TaggedStruct("Posted", { entry: Int }),
  Schema.TaggedStruct("Echoed", { entry: Int })
])

export type Event = typeof Event.Type

const Mark = Schema.Struct({ visitor: Int, count: Int })

/** What a visitor shows to the others. */
export type Mark = typeof Mark.Type

export const declare = (keptEvents: number, isOld: boolean, hasEvents: boolean) => {
  const type = DurableActor.make("Board", {
    messages: [Post, Clear, Whole, Loud],
    state: Log,
    events: isOld ? OldEvent as unknown as typeof Event : Event, // the old release publishes nothing
    keptEvents,
    initial: () => []
  })
  const expose = (events: boolean) =>
    DurableActor.expose(type, {
      messages: [Post],
      views: [Whole, Loud],
      events: events as true, // a page may ask for events that it does not get
      presence: Mark,
      apply: { Loud: (log, { _tag, entry }) => _tag === "Echoed" ? log : [...log, entry] }
    })
  return { exposed: expose(hasEvents), hasEvents, isOld, type, withEvents: expose(true) }
}

export type Release = ReturnType<typeof declare>
