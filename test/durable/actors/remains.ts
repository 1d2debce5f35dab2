/** Orders that publish an event and delete themselves. */
import { Effect, Schema } from "effect"
import { allRows } from "synod/durable/actors/internal/runtime/Reads"
import { ownedTables } from "synod/protocols/durable-actors/Rows"
import { range } from "./stage.js"

export const shopOf = ({ Actor, DurableActor }) => {
  class Close extends Actor.Request("Close", { payload: { events: Schema.Int }, success: Schema.Int }) {}
  const declaration = { messages: [Close], state: Schema.Int, events: Schema.Int, initial: () => 0 }
  const Order = DurableActor.make("Order", declaration).on((self) => ({
    Close: (state, { events }) => {
      const numbers = range(events).map((event) => self.publish(event))
      self.delete()
      return Actor.reply(numbers.at(-1) ?? 0, state)
    }
  }))
  /** Returns the number of its event. */
  const close = (id) => Effect.flatMap(DurableActor.ref(Order, id), DurableActor.ask(new Close({ events: 1 })))
  return { Close, Order, close }
}

export const rowsOf = (store, tables: ReadonlyArray<string> = ownedTables) =>
  Effect.gen(function*() {
    const all = []
    for (const table of tables) {
      for (const partition of range(store.partitions)) {
        for (const [key, value] of yield* allRows(store, table, partition)) all.push({ table, key, value })
      }
    }
    return all
  })

/** Returns the keys of the rows that have this text in their key or their value. */
export const mentions = (store, text) =>
  Effect.map(
    rowsOf(store),
    (rows) => rows.filter(({ key, value }) => `${key}${Buffer.from(value)}`.includes(text)).map(({ key }) => key)
  )
