/** Nodes with different versions of an actor's message classes. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Receptionist from "synod/actor/Receptionist"
import * as Router from "synod/actor/Router"
import * as FaultInjection from "synod/network/FaultInjection"
import type * as Network from "synod/network/Network"
import { logged } from "../network/logged.js"
import { settle } from "./instances.js"
import { a, b, letters, memory, Note, type System, system, told } from "./remoteSupport.js"

/** The account in one release. */
const before = () => {
  class Deposit extends Actor.Message("Deposit", { amount: Schema.Int, cents: Schema.Int }) {}
  class Close extends Actor.Message("Close", { why: Schema.String }) {}
  class Balance extends Actor.Request("Balance", {
    payload: { currency: Schema.String },
    success: Schema.Struct({ amount: Schema.Int, cents: Schema.Int }),
    failure: Schema.Struct({ code: Schema.Int, why: Schema.String })
  }) {}
  const Account = Actor.make("Account", {
    messages: [Deposit, Close, Balance],
    initial: () => ({ amount: 0, cents: 0 })
  })
    .on({
      Deposit: (_, { amount, cents }) => ({ amount, cents }),
      Close: (state) => state,
      Balance: (state, { currency }) =>
        currency === "EUR" ? Actor.reply(state, state) : Effect.fail({ code: 7, why: `no ${currency}` })
    })
  return { Account, Balance, Close, Deposit }
}

/** The account in the next release. */
const after = () => {
  class Balance extends Actor.Request("Balance", {
    payload: { note: Schema.optional(Schema.String), currency: Schema.String },
    success: Schema.Struct({ cents: Schema.Int, amount: Schema.Int }),
    failure: Schema.Struct({ why: Schema.String, code: Schema.Number })
  }) {}
  class Deposit extends Actor.Message("Deposit", {
    cents: Schema.Int,
    note: Schema.optional(Schema.String),
    amount: Schema.Int
  }) {}
  class Close extends Actor.Message("Close", { why: Schema.Int }) {}
  const Account = Actor.make("Account", {
    messages: [Close, Balance, Deposit],
    initial: () => ({ cents: 0, amount: 0 })
  })
    .on({
      Deposit: (_, { amount, cents }) => ({ amount, cents }),
      Close: (state) => state,
      Balance: (state, { currency }) =>
        currency === "EUR" ? Actor.reply(state, state) : Effect.fail({ code: 8, why: `not ${currency}` })
    })
  return { Account, Balance, Close, Deposit }
}

const [old, young] = [before(), after()]
const pair = (network: Network.NetworkService) => Effect.all([system(network, a, [b]), system(network, b, [a])])

/** Returns the ref on a node of another release, whose code has other classes. */
const far = <M>({ address }: Pick<ActorRef.ActorRef<never>, "address">, to: System): ActorRef.ActorRef<M> =>
  to.refAt(address) as ActorRef.ActorRef<M>

describe("actors of nodes with changed classes", () => {
  for (const serialise of [true, false]) {
    it.effect(`a message, its answer and its failure keep their meaning in both directions${serialise ? ", also as bytes" : ""}`, () =>
      Effect.gen(function*() {
        const [here, there] = yield* pair(yield* memory({ serialise }))
        const toYoung = far<InstanceType<typeof old.Deposit | typeof old.Balance>>(
          yield* there.spawn(young.Account),
          here
        )
        const toOld = far<InstanceType<typeof young.Deposit | typeof young.Balance>>(
          yield* here.spawn(old.Account),
          there
        )
        for (let round = 1; round < 4; round++) {
          yield* ActorRef.tell(toYoung, new old.Deposit({ amount: 70, cents: round }))
          yield* ActorRef.tell(toOld, new young.Deposit({ amount: 80, cents: round, note: "rent" }))
          expect(yield* ActorRef.ask(toYoung, new old.Balance({ currency: "EUR" }))).toEqual({
            amount: 70,
            cents: round
          })
          expect(yield* ActorRef.ask(toOld, new young.Balance({ currency: "EUR" }))).toEqual({
            amount: 80,
            cents: round
          })
          expect(yield* Effect.flip(ActorRef.ask(toYoung, new old.Balance({ currency: "USD" })))).toEqual({
            code: 8,
            why: "not USD"
          })
          expect(yield* Effect.flip(ActorRef.ask(toOld, new young.Balance({ currency: "USD" })))).toEqual({
            code: 7,
            why: "no USD"
          })
        }
      }))
  }

  it.effect("an actor that was found through the receptionist decodes the messages too", () =>
    Effect.gen(function*() {
      const [here, there] = yield* pair(yield* memory({ serialise: true }))
      const ref = yield* there.spawn(young.Account)
      yield* there.receptionist.register(Receptionist.key("accounts", young.Account), ref)
      yield* settle
      const [found] = yield* here.receptionist.find(Receptionist.key("accounts", old.Account))
      yield* ActorRef.tell(found!, new old.Deposit({ amount: 1, cents: 2 }))
      expect(yield* ActorRef.ask(found!, new old.Balance({ currency: "EUR" }))).toEqual({ amount: 1, cents: 2 })
    }))

  for (const strategy of ["round-robin", { hash: () => "" }] as const) {
    it.effect(`law: a router passes on the fields that its class lacks (${typeof strategy === "string" ? strategy : "hash"})`, () =>
      Effect.gen(function*() {
        const [here, there] = yield* pair(yield* memory({ serialise: true }))
        const notes: Array<string | undefined> = []
        const Notes = Actor.make("Notes", { messages: [young.Deposit, young.Balance], initial: () => 0 }).on({
          Deposit: (_, { note }) => notes.push(note),
          Balance: (amount, { note }) => Actor.reply({ amount, cents: 0 }, notes.push(note))
        })
        yield* there.receptionist.register(Receptionist.key("accounts", Notes), yield* there.spawn(Notes))
        const group = Router.group(Receptionist.key("accounts", old.Account), { strategy })
        const ref = yield* Effect.provideService(group, ActorSystem.ActorSystem, here)
        const router = far<InstanceType<typeof young.Deposit | typeof young.Balance>>(ref, there)
        yield* settle
        const sent = Array.from({ length: 300 }, (_, number) => String(number))
        for (const note of sent) yield* ActorRef.tell(router, new young.Deposit({ amount: 1, cents: 2, note }))
        const balance = yield* ActorRef.ask(router, new young.Balance({ currency: "EUR", note: "asked" }))
        expect([balance, notes]).toEqual([{ amount: 300, cents: 0 }, [...sent, "asked"]])
      }))
  }

  it.effect("an incompatible message fails with the difference: for the asker, in the dead letters, and in the log", () => {
    const lines: Array<string> = []
    return Effect.gen(function*() {
      class Strict extends Actor.Request("Balance", { payload: { currency: Schema.Int }, success: Schema.Int }) {}
      const [here, there] = yield* pair(yield* memory({ serialise: true }))
      const dead = yield* letters(there)
      const ref = yield* there.spawn(young.Account)
      const account = far<InstanceType<typeof old.Close> | Strict>(ref, here)
      const difference = "currency: the sender writes number, and the receiver expects string"
      const asked = yield* Effect.exit(ActorRef.ask(account, new Strict({ currency: 1 })))
      expect(told(asked)).toBe(`! ActorTerminated Failed CodecError: Balance: ${difference}`)
      expect((yield* Effect.flip(asked)).message).toMatch(/ failed before it answered: CodecError: Balance: currency: /)
      for (let i = 0; i < 2; i++) yield* ActorRef.tell(account, new old.Close({ why: "moved" }))
      yield* settle
      expect(dead.map(({ message, reason }) => [(message as Actor.Tagged)._tag, reason])).toEqual([
        ["Balance", "undecodable"],
        ["Close", "undecodable"],
        ["Close", "undecodable"]
      ])
      expect(lines.filter((line) => line.includes("Close"))).toEqual([
        "WARN ? ?: actors: a message of a is refused: CodecError: Close: why: the sender writes string, and the receiver expects number"
      ])
    }).pipe(Effect.provide(logged(lines)))
  })

  it.effect("an answer that the asker's class does not allow fails the ask with the difference", () =>
    Effect.gen(function*() {
      class Strict extends Actor.Request("Balance", {
        payload: { currency: Schema.String },
        success: Schema.Struct({ amount: Schema.String })
      }) {}
      const [here, there] = yield* pair(yield* memory({ serialise: true }))
      const account = far<Strict>(yield* there.spawn(young.Account), here)
      expect(told(yield* Effect.exit(ActorRef.ask(account, new Strict({ currency: "EUR" }))))).toBe(
        "! ActorTerminated Failed CodecError: Balance, success: amount: the sender writes number, and the receiver expects string"
      )
    }))

  it.effect("a lost description is sent again", () =>
    Effect.gen(function*() {
      const { control, decorated } = yield* FaultInjection.make(yield* memory({ serialise: true }))
      const [here, there] = yield* pair(decorated)
      const account = far<InstanceType<typeof old.Balance>>(yield* there.spawn(young.Account), here)
      yield* ActorRef.tell(far<Note>(yield* there.spawn(young.Account), here), new Note({ text: "opens the session" }))
      yield* settle
      // the description and the message that follows it are lost
      yield* control.setLink(a, b, { loss: 1 })
      yield* Effect.forkChild(ActorRef.ask(account, new old.Balance({ currency: "EUR" })))
      yield* settle
      yield* control.setLink(a, b, {})
      expect(told(yield* Effect.exit(ActorRef.ask(account, new old.Balance({ currency: "EUR" }))))).toMatch(
        /description was lost/
      )
      expect(yield* ActorRef.ask(account, new old.Balance({ currency: "EUR" }))).toEqual({ amount: 0, cents: 0 })
    }))
})
