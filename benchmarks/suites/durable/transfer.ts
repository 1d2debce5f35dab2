/** Accounts as an application writes them. `bank.ts` has their workload. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Actor, DurableActor } from "synod/durable"
import { opening, type Order } from "./bank.js"

class BadAmount extends Schema.TaggedError<BadAmount>()("BadAmount", {}) {}
class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}
class Deposit extends Actor.Message("Deposit", { amount: Schema.Int }) {}
class Transfer extends Actor.Request("Transfer", {
  payload: { to: Schema.String, amount: Schema.Int },
  success: Schema.Int,
  failure: BadAmount
}) {}

const AccountType = DurableActor.make("Account", {
  messages: [Balance, Deposit, Transfer],
  state: Schema.Struct({ balance: Schema.Int }),
  initial: () => ({ balance: opening })
})

export const Account = AccountType.on((self) => ({
  Balance: (account) => Actor.reply(account.balance, account),
  Deposit: ({ balance }, { amount }) => ({ balance: balance + amount }),
  *Transfer({ balance }, { amount, to }) {
    if (amount <= 0 || amount > balance) return yield* new BadAmount()
    self.send(AccountType, to, new Deposit({ amount }))
    return Actor.reply(balance - amount, { balance: balance - amount })
  }
}))

export const transfer = ({ amount, from, key, to }: Order) =>
  Effect.flatMap(
    DurableActor.ref(Account, from),
    (account) => DurableActor.ask(account, new Transfer({ to, amount }), { key })
  )

export const balance = (id: string) =>
  Effect.flatMap(DurableActor.ref(Account, id), (account) => DurableActor.ask(account, new Balance()))
