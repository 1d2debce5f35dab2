/** The actor of the cases with a collection. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { Actor, DurableActor } from "synod/durable"
import { buyer, pageRows } from "./seats.js"

class Fill extends Actor.Request("Fill", { payload: { to: Schema.Int }, success: Schema.Int }) {}
class Raise extends Actor.Request("Raise", { payload: { number: Schema.Int }, success: Schema.Int }) {}
class Sum extends Actor.Request("Sum", { payload: { from: Schema.Int }, success: Schema.Int }) {}

export const Show = DurableActor.make("Show", {
  messages: [Fill, Raise, Sum],
  state: Schema.String,
  initial: () => "Hamlet",
  collections: { seats: DurableActor.map(Schema.Int, Schema.Struct({ buyer: Schema.String, price: Schema.Int })) }
}).on((self) => ({
  *Fill(title, { to }) {
    const { seats } = self.collections
    for (let number = yield* seats.size; number < to; number++) seats.set(number, { buyer, price: number })
    return Actor.reply(yield* seats.size, title)
  },
  *Raise(title, { number }) {
    const { seats } = self.collections
    const seat = Option.getOrThrow(yield* seats.get(number))
    seats.set(number, { ...seat, price: seat.price + 1 })
    return Actor.reply(seat.price + 1, title)
  },
  Sum: (title, { from }) =>
    Effect.map(
      self.collections.seats.range({ from, limit: pageRows }),
      (rows) => Actor.reply(rows.reduce((sum, [, { price }]) => sum + price, 0), title)
    )
}))

const ask = (message: Fill | Raise | Sum) =>
  Effect.flatMap(DurableActor.ref(Show, "hamlet"), (ref) => DurableActor.ask(ref, message))

export const calls = {
  fill: (to: number) => ask(new Fill({ to })),
  raise: (number: number) => ask(new Raise({ number })),
  sum: (from: number) => ask(new Sum({ from }))
}
