/** Wallets, and a stage on which a test can hold a transaction at any of its parts. */
import { Deferred, Effect, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { operatorOf } from "synod/durable/actors/internal/operations/operator"
import { ask } from "../bank.js"
import { puppet, request, story as plainStory } from "../stage.js"

export class NotEnough extends Schema.TaggedError<NotEnough>()("NotEnough", { balance: Schema.Int }) {}
class Debit
  extends Actor.Request("Debit", { payload: { amount: Schema.Int }, success: Schema.Int, failure: NotEnough })
{}
export class Credit extends Actor.Message("Credit", { amount: Schema.Int }) {}
class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}

export const walletWith = (options = {}, handlers = {}) =>
  DurableActor.make("Wallet", { messages: [Debit, Credit, Balance], state: Schema.Int, initial: () => 100, ...options })
    .on({
      Debit: (balance, { amount }) =>
        amount > balance ? Effect.fail(new NotEnough({ balance })) : Actor.reply(balance - amount, balance - amount),
      Credit: (balance, { amount }) => balance + amount,
      Balance: (balance) => Actor.reply(balance, balance),
      ...handlers
    })

export const Wallet = walletWith({ hot: (id) => id === "fees" })

export const { part, transaction } = DurableActor
export const debit = (id, amount, type = Wallet) => part(type, id, new Debit({ amount }))
export const credit = (id, amount, type = Wallet) => part(type, id, new Credit({ amount }))
export const move = (from, to, amount, options?) => transaction([debit(from, amount), credit(to, amount)], options)
export const balanceOf = (id, options?) => ask(Wallet, id, new Balance(), options)
export const audit = (...ids) => transaction(ids.map((id) => part(Wallet, id, new Balance())))

/** A part for a puppet, from the words "script text". */
export const line = (type, id, words) => part(type, id, request(words))

/** A type whose parts go last, and wait until the test decides. The earlier parts are prepared and locked meanwhile. */
export const makeJudge = () => {
  const decision = Effect.runSync(Deferred.make())
  const Judge = puppet(
    "Judge",
    { wait: () => Deferred.await(decision), no: () => Effect.fail("no") },
    { hot: () => true }
  )
  return {
    Judge,
    waiting: line(Judge, "j", "wait"),
    refusing: line(Judge, "j", "no"),
    agree: Deferred.succeed(decision, "yes"),
    agreeWith: (text) => Deferred.succeed(decision, text),
    refuse: Deferred.fail(decision, "no")
  }
}

export const operator = Effect.map(DurableActors.DurableActors, (node) => operatorOf(node, "test"))

/** Returns the keys of the rows that open transactions have in the store. */
export const leftovers = ({ keys }) =>
  Effect.map(
    Effect.delay(Effect.all([keys("counters"), keys("actors"), keys("outbox")]), 2_000),
    ([counters, actors, outbox]) => [
      ...counters.filter((key) => key.startsWith("!")),
      ...actors.filter((key) => key.startsWith("%reserve/")),
      ...outbox
    ]
  )

export const patient = { transactionTimeout: "10 minutes", timeout: "20 minutes" }

/** A story on a store that takes no foreign writes, as one on PBFT. */
export const chainStory = (name, body, { wrap = (store) => store, ...options } = {}) =>
  plainStory(`${name}, along the chain`, body, {
    ...options,
    wrap: (store) => wrap({ ...store, takesForeignWrites: undefined })
  })

/** A story that holds for both protocols. */
export const story = (name, body, options = {}) => {
  plainStory(name, body, options)
  chainStory(name, body, options)
}
