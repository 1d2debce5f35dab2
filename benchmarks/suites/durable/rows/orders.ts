/** The actors of the cases with an index. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Actor, DurableActor } from "synod/durable"

class Ship extends Actor.Request("Ship", { payload: { city: Schema.String }, success: Schema.Void }) {}

export const Order = DurableActor.make("Order", {
  messages: [Ship],
  state: Schema.Struct({ city: Schema.String }),
  initial: () => ({ city: "" }),
  indexes: { city: { version: 1, value: (order) => order.city } }
}).on({ Ship: (_, { city }) => Actor.reply(undefined, { city }) })

const ship = (id: string, city: string) =>
  Effect.flatMap(DurableActor.ref(Order, id), (ref) => DurableActor.ask(ref, new Ship({ city })))

/** The number of orders in each city. */
export const matches = 50

export const cityOf = (id: number, actors: number): string => `city ${id % (actors / matches)}`

export const createOrders = (actors: number) =>
  Effect.forEach(Array.from({ length: actors }, (_, id) => id), (id) => ship(String(id), cityOf(id, actors)), {
    concurrency: 256,
    discard: true
  })
