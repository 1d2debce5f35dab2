// The durable actors whose data actors.mjs opens.
import { Cron, Effect, Schema } from "effect"
import { Actor, DurableActor } from "synod"

class OldCredit extends Actor.Message("Credit", { euros: Schema.Int }) {}
class OldDefer extends Actor.Message("Defer", { euros: Schema.Int }) {}
const OldWallet = DurableActor.make("Wallet", { messages: [OldCredit, OldDefer], state: Schema.Int, initial: () => 0 })

class Credit extends Actor.Message("Credit", { cents: Schema.Int }) {}
export class Cents extends Actor.Request("Cents", { success: Schema.Int }) {}
export const Wallet = DurableActor.make("Wallet", {
  messages: [Credit, Cents],
  state: Schema.Struct({ cents: Schema.Int }),
  initial: () => ({ cents: 0 }),
  version: 2,
  migration: {
    from: OldWallet,
    state: (euros) => ({ cents: 100 * euros }),
    message: ({ euros }) => new Credit({ cents: 100 * euros })
  }
}).on({
  Credit: (wallet, { cents }) => ({ cents: wallet.cents + cents }),
  Cents: (wallet) => Actor.reply(wallet.cents, wallet)
})

class Letter extends Actor.Message("Letter", { number: Schema.Int }) {}
export class Letters extends Actor.Request("Letters", { success: Schema.Array(Schema.Int) }) {}
export const Inbox = DurableActor.make("Inbox", {
  messages: [Letter, Letters],
  state: Schema.Array(Schema.Int),
  initial: () => []
}).on({
  Letter: (all, { number }) => [...all, number],
  Letters: (all) => Actor.reply(all, all)
})

const Profile = Schema.Struct({
  text: Schema.String,
  opened: Schema.Date,
  serial: Schema.BigInt,
  rate: Schema.Option(Schema.Number)
})
const State = Schema.Struct({ cents: Schema.Int, profile: Schema.NullOr(Profile), notes: Schema.Array(Schema.String) })
class NotEnough extends Schema.TaggedError()("NotEnough", { missing: Schema.Int }) {}
class Open extends Actor.Request("Open", { payload: { profile: Profile }, success: Schema.Void }) {}
export class Book
  extends Actor.Request("Book", { payload: { cents: Schema.Int }, success: Schema.Int, failure: NotEnough })
{}
export class Get extends Actor.Request("Get", { success: State }) {}
export class Post extends Actor.Message("Post", { numbers: Schema.Array(Schema.Int) }) {}
class Plan extends Actor.Message("Plan") {}
class Close extends Actor.Message("Close") {}
class Fragile extends Actor.Message("Fragile", { text: Schema.String }) {}
class Note extends Actor.Message("Note", { text: Schema.String }) {}
class Tick extends Actor.Message("Tick", { text: Schema.String }) {}
class Charge extends Actor.Message("Charge", { text: Schema.String }) {}
class Print extends Actor.Message("Print", { text: Schema.String }) {}
const noted = (state, text) => ({ ...state, notes: [...state.notes, text].sort() })

export const Account = DurableActor.make("Account", {
  messages: [Open, Book, Get, Post, Plan, Close, Fragile],
  private: [Note, Tick],
  jobs: [Charge, Print],
  state: State,
  events: Schema.Struct({ booked: Schema.Int }),
  keptEvents: 4,
  initial: () => ({ cents: 0, profile: null, notes: [] })
}).on((self) => ({
  Open: (state, { profile }) => Actor.reply(undefined, { ...state, profile }),
  Book: (state, { cents }) => {
    if (state.cents + cents < 0) return Effect.fail(new NotEnough({ missing: -state.cents - cents }))
    self.publish({ booked: cents })
    return Actor.reply(state.cents + cents, { ...state, cents: state.cents + cents })
  },
  Get: (state) => Actor.reply(state, state),
  Post: (state, { numbers }) => {
    for (const number of numbers) self.send(Inbox, self.id, new Letter({ number }))
    return state
  },
  Plan: (state) => {
    self.remind("once", { after: "1 day" }, new Note({ text: "once" }))
    self.remind("far", { at: new Date(Date.UTC(2300, 0, 1)) }, new Note({ text: "far" }))
    self.remind("every", { every: "110000 days", after: "1 day" }, new Tick({ text: "every" }))
    self.remind("cron", { cron: Cron.parseUnsafe("30 8 1 7 *", "Asia/Tokyo") }, new Tick({ text: "cron" }))
    self.run(new Charge({ text: self.id }))
    self.run(new Print({ text: "printed" }))
    return state
  },
  Close: (state) => {
    self.delete()
    return state
  },
  Fragile: (state, { text }) => noted(state, text),
  Note: (state, { text }) => noted(state, text),
  Tick: (state, { text }) => state.notes.includes(text) ? state : noted(state, text)
}), {
  Charge: (_, { key }) => Effect.succeed(new Note({ text: `charged ${key}` })),
  Print: ({ text }) => Effect.succeed(new Note({ text }))
})
