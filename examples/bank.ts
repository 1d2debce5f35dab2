// A bank of durable actors, on one node. Without the option `storage`, the balances outlast the process.
import { Console, Effect, Layer, References, Schema } from "effect"
import { Actor, ActorNode, ClusterNode, DurableActor, Storage } from "synod"

class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
const payload = { to: Schema.String, amount: Schema.Int }
class Transfer extends Actor.Request("Transfer", { payload, success: Schema.Int, failure: Schema.String }) {}

const Account = DurableActor.make("Account", { messages: [Deposit, Transfer], state: Schema.Int, initial: () => 0 })
  .on((self) => ({
    Deposit: (balance, { amount }) => Actor.reply(balance + amount, balance + amount),
    Transfer: (balance, { amount, to }) => {
      if (amount > balance) return Effect.fail("not enough")
      self.send(Account, to, new Deposit({ amount })) // commits with this step, and is handled exactly once
      return Actor.reply(balance - amount, balance - amount)
    }
  }))

const program = Effect.gen(function*() {
  const ann = yield* DurableActor.ref(Account, "ann")
  yield* DurableActor.ask(ann, new Deposit({ amount: 100 }), { key: "opening" }) // safe to repeat
  yield* Console.log("ann has", yield* DurableActor.ask(ann, new Transfer({ to: "bob", amount: 5 })))
})

const bank = Layer.provide(ActorNode.layer([Account]), ClusterNode.layer({ storage: Storage.layerMemory }))
await Effect.runPromise(Effect.provideService(Effect.provide(program, bank), References.MinimumLogLevel, "Warn"))
/* prints
ann has 95
*/
