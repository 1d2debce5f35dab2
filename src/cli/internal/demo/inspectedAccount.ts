/** The accounts of `synod demo bank --inspect`. They use each feature that the inspector shows. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Actor from "../../../actor/Actor.js"
import * as DurableActor from "../../../durable/actors/DurableActor.js"

const amount = Schema.Int.check(Schema.isGreaterThan(0))

export class Open extends Actor.Message("Open", { branch: Schema.String, amount }) {}
class Deposit extends Actor.Message("Deposit", { from: Schema.String, amount }) {}
class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}
export class Transfer
  extends Actor.Request("Transfer", { payload: { to: Schema.String, amount }, success: Schema.Boolean })
{}
export class Freeze extends Actor.Message("Freeze") {}
class Unfreeze extends Actor.Message("Unfreeze") {}
/** Its handler waits for a service that never answers. */
export class CheckCredit extends Actor.Message("CheckCredit") {}
export class Subscribe extends Actor.Message("Subscribe", { email: Schema.String }) {}
class Statement extends Actor.Message("Statement", { email: Schema.String }) {}
class Mail extends Actor.Message("Mail", { email: Schema.String, balance: Schema.Int }) {}

const State = Schema.Struct({
  branch: Schema.String,
  status: Schema.Literals(["open", "frozen"]),
  balance: Schema.Int,
  bookings: Schema.Int
})
type State = typeof State.Type

const Booking = Schema.Struct({ party: Schema.String, amount: Schema.Int })

/** The demo may run for days, so an account keeps only its last bookings. */
const kept = 20

export const Account = DurableActor.make("Account", {
  messages: [Balance, Deposit, Transfer, Open, Freeze, Unfreeze, CheckCredit, Subscribe],
  private: [Statement],
  jobs: [Mail],
  jobOptions: { Mail: { retry: Schedule.min([Schedule.exponential("500 millis"), Schedule.spaced("10 seconds")]) } },
  // deposits are independent, so one that fails becomes a dead letter and holds back no other
  order: "relaxed",
  state: State,
  initial: (): State => ({ branch: "", status: "open", balance: 0, bookings: 0 }),
  events: Booking,
  keptEvents: kept,
  collections: { ledger: DurableActor.map(Schema.Int, Booking) },
  indexes: { branch: ({ branch }) => branch, status: ({ status }) => status, balance: ({ balance }) => balance }
}).on((self) => {
  const book = (account: State, party: string, amount: number): State => {
    const bookings = account.bookings + 1
    self.collections.ledger.set(bookings, { party, amount })
    self.collections.ledger.remove(bookings - kept)
    self.publish({ party, amount })
    return { ...account, balance: account.balance + amount, bookings }
  }
  return {
    Open: (account, { amount, branch }) => ({ ...account, branch, balance: account.balance + amount }),
    Balance: (account) => Actor.reply(account.balance, account),
    Deposit: (account, { amount, from }) =>
      account.status === "frozen" ? Effect.die(new Error("the account is frozen")) : book(account, from, amount),
    Transfer: (account, { amount, to }) => {
      if (account.status === "frozen" || amount > account.balance) return Actor.reply(false, account)
      self.send(Account, to, new Deposit({ from: self.id, amount }))
      return Actor.reply(true, book(account, to, -amount))
    },
    Freeze: (account): State => ({ ...account, status: "frozen" }),
    Unfreeze: (account): State => ({ ...account, status: "open" }),
    CheckCredit: () => Effect.never,
    Subscribe: (account, { email }) => {
      self.remind("statement", { every: "1 day", after: "100 millis" }, new Statement({ email }))
      return account
    },
    Statement: (account, { email }) => {
      self.run(new Mail({ email, balance: account.balance }), { name: "statement" })
      return account
    }
  }
}, {
  Mail: ({ email }) => email.includes("@") ? Effect.void : Effect.fail(`no such address: ${email}`)
})
