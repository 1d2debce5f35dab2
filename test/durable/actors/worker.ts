import { Cron, Effect, Schema, Stream } from "effect"
import { Actor, DurableActor } from "synod"
import { Account, ask, Balance, Deposit } from "./bank.js"

export class Do extends Actor.Request("Do", { payload: { what: Schema.String }, success: Schema.Int }) {}
export class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}
class Note extends Actor.Message("Note", { text: Schema.String }) {}
class Work extends Actor.Message("Work", { text: Schema.String }) {}
class Plan extends Actor.Message("Plan") {}

export const all = (stream) => Stream.runCollect(stream)

/** An actor that notes its reminders and the results of its jobs. A job first runs `work`. */
export const worker = (work = Effect.void) =>
  DurableActor.make("Worker", {
    messages: [Do, Read, Note, Plan],
    jobs: [Work],
    state: Schema.Array(Schema.String),
    events: Schema.String,
    initial: () => []
  }).on((self) => ({
    Read: (notes) => Actor.reply(notes, notes),
    Note: (notes, { text }) => [...notes, text],
    Plan: (notes) => (self.run(new Work({ text: "planned" })), notes),
    Do: (notes, { what }) => {
      const [verb, text = ""] = what.split(" ")
      if (verb === "remind") self.remind(text, { after: 5_000 }, new Note({ text }))
      if (verb === "cron") self.remind(text, { cron: Cron.parseUnsafe("*/4 * * * * *") }, new Note({ text }))
      if (verb === "plan") self.remind("plan", { after: 500 }, new Plan())
      if (verb === "cancel") self.cancel(text)
      if (verb === "publish") self.publish(text)
      if (verb === "run") self.run(new Work({ text }))
      if (verb === "pay" || verb === "check") self.send(Account, text, new Deposit({ amount: 1 }))
      if (verb === "check") self.run(new Work({ text: "checked" }))
      if (verb !== "ask") return Actor.reply(0, notes)
      return Effect.map(
        Effect.orDie(ask(Account, text, new Balance(), { timeout: 3_000 })),
        (n) => Actor.reply(n, notes)
      )
    }
  }), { Work: ({ text }) => Effect.map(work, (result) => new Note({ text: `${result ?? text}` })) })
