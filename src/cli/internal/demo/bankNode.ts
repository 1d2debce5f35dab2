/** A process of `synod demo bank`: a replica with files, which hosts accounts and executes the orders of its parent. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import process from "node:process"
import * as Actor from "../../../actor/Actor.js"
import * as ActorStore from "../../../durable/actors/ActorStore.js"
import * as DurableActor from "../../../durable/actors/DurableActor.js"
import * as DurableActors from "../../../durable/actors/DurableActors.js"
import * as Network from "../../../network/Network.js"
import * as Raft from "../../../services/consensus/Raft.js"
import * as Storage from "../../../storage/Storage.js"
import type { Instruction, Order, Receipt, Setup } from "./bankProcess.js"

class NotEnough extends Schema.TaggedError<NotEnough>()("NotEnough", {}) {}
class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
class Withdraw
  extends Actor.Request("Withdraw", { payload: { amount: Schema.Int }, success: Schema.Int, failure: NotEnough })
{}
class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}

const Account = DurableActor.make("Account", {
  messages: [Deposit, Withdraw, Balance],
  state: Schema.Int,
  initial: () => 0
}).on({
  Deposit: (balance, { amount }) => Actor.reply(amount, balance + amount),
  Withdraw: (balance, { amount }) =>
    amount > balance ? Effect.fail(new NotEnough()) : Actor.reply(amount, balance - amount),
  Balance: (balance) => Actor.reply(balance, balance)
})

const ask = (account: string, request: Deposit | Balance, key?: string) =>
  Effect.flatMap(DurableActor.ref(Account, account), (ref) => DurableActor.ask(ref, request, { key }))

const transfer = (from: string, to: string, amount: number, key: string) =>
  DurableActor.transaction([
    DurableActor.part(Account, from, new Withdraw({ amount })),
    DurableActor.part(Account, to, new Deposit({ amount }))
  ], { key }).pipe(Effect.as(amount), Effect.catchTag("NotEnough", () => Effect.succeed(0)))

/** Separate asks could read the payer of a transfer before it, and its receiver after it. A transaction sees one moment. */
const audit = (accounts: ReadonlyArray<string>) =>
  Effect.map(
    DurableActor.transaction(accounts.map((account) => DurableActor.part(Account, account, new Balance()))),
    (balances) => balances.reduce((sum, balance) => sum + balance, 0)
  )

const execute = (order: Order): Effect.Effect<number, unknown, DurableActors.DurableActors> => {
  switch (order._tag) {
    case "Deposit":
      return ask(order.account, new Deposit({ amount: order.amount }), order.key)
    case "Transfer":
      return transfer(order.from, order.to, order.amount, order.key)
    case "Balance":
      return ask(order.account, new Balance())
    case "Audit":
      return audit(order.accounts)
  }
}

const tell = (receipt: Receipt): void => void process.send?.(receipt, () => {})

const block = (millis: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis)

const { directory, node, peers, secret }: Setup = JSON.parse(process.env["SYNOD_DEMO"]!)

const serve = Effect.gen(function*() {
  const fork = Effect.runForkWith(yield* Effect.context<DurableActors.DurableActors>())
  process.on("message", (instruction: Instruction) => {
    if ("blockMillis" in instruction) return block(instruction.blockMillis)
    const [number, order] = instruction
    fork(Effect.match(execute(order), { onFailure: () => tell([number, null]), onSuccess: (n) => tell([number, n]) }))
  })
  yield* DurableActors.ready
  tell([0, 0])
  return yield* Effect.never
})

const layer = DurableActors.layer([Account]).pipe(
  Layer.provide(ActorStore.layerConsensus),
  Layer.provide(Raft.layer({ node, nodes: Object.keys(peers) })),
  Layer.provide([
    Network.layerTcp({ cluster: "bank", secret, node, listen: peers[node]!, peers }),
    Storage.layerFile({ directory })
  ])
)

process.on("disconnect", () => process.exit(1))
Effect.runPromise(Effect.provideService(Effect.provide(serve, layer), References.MinimumLogLevel, "None")).catch(
  (error: unknown) => {
    process.stderr.write(`${String(error)}\n`, () => process.exit(1))
  }
)
