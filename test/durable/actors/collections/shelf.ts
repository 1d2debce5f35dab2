/** An actor with two collections, whose steps are the generators of a test. */
import { Effect } from "effect"
import * as Schema from "effect/Schema"
import { Actor, DurableActor, DurableActors } from "synod"
import { ask } from "../bank.js"
import { all } from "../worker.js"

class Run
  extends Actor.Request("Run", { payload: { script: Schema.Int }, success: Schema.Void, failure: Schema.String })
{}
export class Ring extends Actor.Message("Ring", { number: Schema.Int }) {}

const scripts = []

/** Returns a message whose handler runs a generator. That gets the collections, `self`, and a `state` that it may replace. */
export const run = (body) => new Run({ script: scripts.push({ body }) - 1 })

const Part = Schema.Union([Schema.String, Schema.Number, Schema.Boolean, Schema.Date])

export const shelf = (options = {}, name = "Shelf") =>
  DurableActor.make(name, {
    messages: [Run, Ring],
    state: Schema.Struct({ city: Schema.String, rings: Schema.Int }),
    initial: () => ({ city: "", rings: 0 }),
    collections: {
      books: DurableActor.map(Schema.Int, Schema.String),
      mixed: DurableActor.map(Schema.Union([Part, Schema.Array(Part)]), Schema.Int)
    },
    ...options
  }).on((self) => ({
    Ring: (state, { number }) => ({ ...state, rings: state.rings + number }),
    Run: (state, { script }) => {
      const given = { ...self.collections, self, state }
      const begun = scripts[script].body(given)
      const reply = (result) => {
        scripts[script].result = result
        return Actor.reply(undefined, given.state)
      }
      return typeof begun?.next === "function" ? Effect.map(Effect.gen(() => begun), reply) : reply(begun)
    }
  }))

/** Runs a function or a generator as one step, and returns its result. */
export const step = (type, id, body, options?) =>
  Effect.suspend(() => {
    const message = run(body)
    return Effect.map(ask(type, id, message, options), () => scripts[message.script].result)
  })

export const settle = (type, id, city) => step(type, id, (given) => void (given.state = { ...given.state, city }))

export const booksOf = (type, id, range?) =>
  step(type, id, function*({ books }) {
    return yield* books.range(range)
  })

export const found = (type, index, options?) => all(DurableActors.find(type, index, options))
export const idsOf = (type, index, options?) =>
  Effect.map(found(type, index, options), (hits) => hits.map(({ id }) => id))
