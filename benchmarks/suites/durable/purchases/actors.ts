/** Wallets as an application writes them, on one node with the defaults of `ActorNode.layer`. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import { Actor, ActorNode, DurableActor, type DurableActors } from "synod/durable"
import type { Started } from "../../../harness/Suite.js"
import { feeWallet, opening, type Purchase, purchasing, type Trade } from "../bank.js"
import { prepare, settingsOf, type Store } from "../rows/stores.js"

class NotEnough extends Schema.TaggedError<NotEnough>()("NotEnough", {}) {}
class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}
class Credit extends Actor.Message("Credit", { amount: Schema.Int }) {}
class Debit
  extends Actor.Request("Debit", { payload: { amount: Schema.Int }, success: Schema.Int, failure: NotEnough })
{}
/** The purchase without a transaction. */
class Buy extends Actor.Request("Buy", {
  payload: { seller: Schema.String, broker: Schema.String, price: Schema.Int, fee: Schema.Int },
  success: Schema.Int,
  failure: NotEnough
}) {}

const WalletType = DurableActor.make("Wallet", {
  messages: [Balance, Credit, Debit, Buy],
  state: Schema.Int,
  initial: () => opening,
  hot: (id) => id === feeWallet
})

export const Wallet = WalletType.on((self) => ({
  Balance: (balance) => Actor.reply(balance, balance),
  Credit: (balance, { amount }) => balance + amount,
  Debit: (balance, { amount }) =>
    amount > balance ? Effect.fail(new NotEnough()) : Actor.reply(balance - amount, balance - amount),
  Buy: (balance, { broker, fee, price, seller }) => {
    if (price > balance) return Effect.fail(new NotEnough())
    self.send(WalletType, seller, new Credit({ amount: price - fee }))
    self.send(WalletType, broker, new Credit({ amount: fee }))
    return Actor.reply(balance - price, balance - price)
  }
}))

type Way = (purchase: Purchase) => Effect.Effect<unknown, unknown, DurableActors.DurableActors>

export const transaction: Way = ({ broker, buyer, fee, key, price, seller }) =>
  DurableActor.transaction([
    DurableActor.part(Wallet, buyer, new Debit({ amount: price })),
    DurableActor.part(Wallet, seller, new Credit({ amount: price - fee })),
    DurableActor.part(Wallet, broker, new Credit({ amount: fee }))
  ], { key })

const sends: Way = ({ broker, buyer, fee, key, price, seller }) =>
  Effect.flatMap(
    DurableActor.ref(Wallet, buyer),
    (wallet) => DurableActor.ask(wallet, new Buy({ seller, broker, price, fee }), { key })
  )

export const balanceOf = (id: string) =>
  Effect.flatMap(DurableActor.ref(Wallet, id), (wallet) => DurableActor.ask(wallet, new Balance()))

export const start = async (way: "transaction" | "sends", store: Store, trade: Trade): Promise<Started> => {
  const { place, remove } = await prepare(store)
  const node = ActorNode.layer([Wallet], settingsOf(store, place))
  const host = ManagedRuntime.make(Layer.provide(node, Layer.succeed(References.MinimumLogLevel, "Warn")))
  const balance = (id: string) => host.runPromise(balanceOf(id))
  const buy = (purchase: Purchase) => host.runPromise(({ sends, transaction })[way](purchase))
  await balance("probe")
  return { run: purchasing({ buy, balance }, trade), stop: () => host.dispose().finally(remove) }
}
