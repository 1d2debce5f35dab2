// The durable actor of the rows, which uses each feature of durable actors.
import { Effect, Schema } from "effect"
import { Actor, DurableActor } from "synod"
import { value } from "./row.mjs"

const keys = { keys: Schema.Array(Schema.String) }

export class Add extends Actor.Request("Add", { success: Schema.Int }) {}
export class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}
export class Send extends Actor.Message("Send", keys) {}
export class Run extends Actor.Message("Run", keys) {}
export class Remind extends Actor.Message("Remind", { ...keys, millis: Schema.Int }) {}
export class Publish extends Actor.Message("Publish", keys) {}
export class Store extends Actor.Message("Store", keys) {}
export class StoreAndRead extends Actor.Message("StoreAndRead", keys) {}
export class TakeFirst extends Actor.Request("TakeFirst", { success: Schema.Int }) {}
export class Size extends Actor.Request("Size", { success: Schema.Int }) {}
class Credit extends Actor.Message("Credit") {}
class Work extends Actor.Message("Work") {}

export const Account = DurableActor.make("Account", {
  messages: [Add, Balance, Send, Credit, Run, Remind, Publish, Store, StoreAndRead, TakeFirst, Size],
  jobs: [Work],
  events: Schema.String,
  keptEvents: 100_000,
  state: Schema.Int,
  initial: () => 0,
  collections: { items: DurableActor.map(Schema.String, Schema.String) },
  indexes: { balance: (balance) => balance }
}).on((self) => {
  const forEachKey = (act) => (balance, message) => {
    for (const key of message.keys) act(key, message)
    return balance
  }
  return {
    Add: (balance) => Actor.reply(balance + 1, balance + 1),
    Balance: (balance) => Actor.reply(balance, balance),
    Credit: (balance) => balance + 1,
    Send: forEachKey((id) => self.send(Account, id, new Credit())),
    Run: forEachKey((name) => self.run(new Work(), { name })),
    Remind: forEachKey((name, { millis }) => self.remind(name, { after: millis }, new Credit())),
    Publish: forEachKey((key) => self.publish(key)),
    Store: forEachKey((key) => self.collections.items.set(key, value)),
    *StoreAndRead(balance, message) {
      for (const key of message.keys) {
        self.collections.items.set(key, "")
        yield* self.collections.items.range({ limit: 1 })
      }
      return balance
    },
    *TakeFirst(balance) {
      const rows = yield* self.collections.items.range({ limit: 1 })
      for (const [key] of rows) self.collections.items.remove(key)
      return Actor.reply(rows.length, balance)
    },
    Size: (balance) => Effect.map(self.collections.items.size, (size) => Actor.reply(size, balance))
  }
}, { Work: () => Effect.succeed(new Credit()) })

/** The timeout of calls, which a busy machine must not reach. */
export const timeout = "5 minutes"

export const ask = (id, message, options) =>
  Effect.flatMap(DurableActor.ref(Account, id), DurableActor.ask(message, { timeout, ...options }))

export const execute = (id, message) =>
  Effect.flatMap(DurableActor.ref(Account, id), DurableActor.execute(message, { timeout }))
