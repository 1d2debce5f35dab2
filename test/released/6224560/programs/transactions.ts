// Transactions of durable actors, from a caller, a handler and a job. The handlers and the job are generator methods.
import { Console, Effect, Layer, Logger, LogLevel, Schema } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod/durable"

class NotEnough extends Schema.TaggedError<NotEnough>()("NotEnough", { missing: Schema.Int }) {}
class Debit extends Actor.Request("Debit", { payload: { amount: Schema.Int }, success: Schema.Int, failure: NotEnough }) {}
class Credit extends Actor.Message("Credit", { amount: Schema.Int }) {}
class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}

const Wallet = DurableActor.make("Wallet", {
  messages: [Debit, Credit, Balance],
  state: Schema.Int,
  initial: () => 100,
  hot: (id) => id === "fees"
}).on({
  *Debit(balance, { amount }) {
    if (amount > balance) return yield* new NotEnough({ missing: amount - balance })
    return Actor.reply(balance - amount, balance - amount)
  },
  Credit: (balance, { amount }) => balance + amount,
  Balance: (balance) => Actor.reply(balance, balance)
})

const purchase = (amount: number) =>
  [
    DurableActor.part(Wallet, "ann", new Debit({ amount })),
    DurableActor.part(Wallet, "bob", new Credit({ amount: amount - 1 })),
    DurableActor.part(Wallet, "fees", new Credit({ amount: 1 }))
  ] as const
const balances = DurableActor.transaction(["ann", "bob", "fees"].map((id) => DurableActor.part(Wallet, id, new Balance())))

class Pay extends Actor.Message("Pay", { amount: Schema.Int }) {}
class Audit extends Actor.Message("Audit") {}
class Count extends Actor.Message("Count") {}
class Ended extends Actor.Message("Ended", { how: Schema.String }) {}
class Status extends Actor.Request("Status", { success: Schema.String }) {}

const Order = DurableActor.make("Order", {
  messages: [Pay, Audit, Status],
  private: [Ended],
  jobs: [Count],
  state: Schema.String,
  initial: () => "open"
}).on((self) => ({
  Pay: (status, { amount }) => {
    self.transaction(purchase(amount), {
      onCommit: new Ended({ how: "paid" }),
      onAbort: new Ended({ how: "given up" }),
      onFailure: { NotEnough: new Ended({ how: "declined" }) }
    })
    return status
  },
  Audit: (status) => {
    self.run(new Count())
    return status
  },
  Ended: (_, { how }) => how,
  Status: (status) => Actor.reply(status, status)
}), {
  *Count() {
    const all = yield* Effect.orDie(balances)
    return new Ended({ how: `the sum is ${all.reduce((sum, balance) => sum + balance, 0)}` })
  }
})

const outcomeOf = (id: string, message: Pay | Audit) =>
  Effect.gen(function*() {
    const order = yield* DurableActor.ref(Order, id)
    yield* DurableActor.tell(order, message)
    const status = Effect.delay(DurableActor.ask(order, new Status()), 10)
    yield* Console.log(`${id}: ${yield* Effect.repeat(status, { while: (now) => now === "open" })}`)
  })

const buy = (key: string, amount: number) =>
  DurableActor.transaction(purchase(amount), { key }).pipe(
    Effect.map(([left]) => `${left} left`),
    Effect.catchTag("NotEnough", ({ missing }) => Effect.succeed(`${missing} missing`)),
    Effect.catchTag("Refused", ({ reason }) => Effect.succeed(reason)),
    Effect.flatMap((text) => Console.log(`${key} for ${amount}: ${text}`))
  )

const program = Effect.gen(function*() {
  yield* Effect.all([buy("hat", 30), buy("hat", 30), buy("hat", 31), buy("coat", 80)])
  yield* Console.log(`${yield* balances}`)
  yield* outcomeOf("scarf", new Pay({ amount: 20 }))
  yield* outcomeOf("boots", new Pay({ amount: 60 }))
  yield* outcomeOf("audit", new Audit())
  yield* Console.log(`${yield* balances}`)
})

const actors = DurableActors.layer([Wallet, Order], { timeout: "2 minutes", transactionTimeout: "1 minute" })
await Effect.runPromise(
  program.pipe(Effect.provide(Layer.provide(actors, ActorStore.layerMemory)), Logger.withMinimumLogLevel(LogLevel.None))
)
/* prints
hat for 30: 70 left
hat for 30: 70 left
hat for 31: KeyReused
coat for 80: 10 missing
70,129,101
scarf: paid
boots: declined
audit: the sum is 300
50,148,102
*/
