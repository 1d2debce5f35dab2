import { Effect, Layer, Schema, Stream } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod"
import { expect } from "vitest"
import { it } from "../../simulated.js"
import { ask, Balance, Deposit, tell } from "./bank.js"

class Plan extends Actor.Message("Plan", { repeats: Schema.Boolean }) {}

/** Each version has a unit that is ten times smaller. The Schemas do not show that. */
const release = (version, from?) =>
  DurableActor.make("Wallet", {
    messages: [Deposit, Plan, Balance],
    state: Schema.Int,
    initial: () => 0,
    version,
    migration: from && {
      from,
      state: (total) => total * 10,
      message: (message) => message._tag === "Deposit" ? new Deposit({ amount: message.amount * 10 }) : message
    }
  }).on((self) => ({
    Deposit: (total, { amount }) => total + amount,
    Plan: (total, { repeats }) => {
      self.remind("pay", repeats ? { every: 2_000 } : { after: 2_000 }, new Deposit({ amount: 10 ** version }))
      return total
    },
    Balance: (total) => Actor.reply(total, total)
  }))

/** The name of a release lists the versions that it declares. */
const releases = {
  "1": release(1),
  "12": release(2, release(1)),
  "2": release(2),
  "123": release(3, release(2, release(1))),
  "23": release(3, release(2)),
  "3": release(3)
}

const under = (type, effect) => Effect.provide(effect, DurableActors.layer([type]))
const story = (name, body) =>
  it.sim(
    name,
    { seeds: 1 },
    Effect.provide(Effect.gen(body), Layer.fresh(ActorStore.layerMemoryWith({ partitions: 1 })))
  )
const versionsOf = (listing) =>
  Effect.map(Stream.runCollect(listing), (all) => Array.from(all, ({ version }) => version))
const balanceLater = (type) => under(type, Effect.delay(ask(type, "x", new Balance()), 2_500))

for (const [written, writer] of Object.entries(releases)) {
  for (const [read, reader] of Object.entries(releases)) {
    const version = written.at(-1)!
    const isKnown = read.includes(version)
    story(`release ${read} ${isKnown ? "executes" : "keeps"} a message of release ${written}`, function*() {
      yield* under(writer, tell(writer, "x", new Plan({ repeats: false })))
      const balance = yield* Effect.catch(balanceLater(reader), ({ reason }) => Effect.succeed(reason))
      expect(balance).toBe(isKnown ? 10 ** Number(read.at(-1)) : "Unsupported")
      expect(yield* under(reader, versionsOf(Stream.concat(DurableActors.reminders, DurableActors.deadLetters))))
        .toEqual(isKnown ? [] : [Number(version)])
    })
  }
}

story("a repeated reminder that has fired no longer needs the migration", function*() {
  yield* under(releases[1], tell(releases[1], "x", new Plan({ repeats: true })))
  expect(yield* balanceLater(releases[12])).toBe(100)
  expect(yield* balanceLater(releases[2])).toBe(200)
  expect(yield* under(releases[2], versionsOf(DurableActors.reminders))).toEqual([2])
})
