/** A process of `synod demo bank`: a replica with files, which hosts accounts and executes the orders of its parent. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as LogLevel from "effect/LogLevel"
import * as Runtime from "effect/Runtime"
import * as Schema from "effect/Schema"
import process from "node:process"
import * as Actor from "../../../actor/Actor.js"
import * as ActorStore from "../../../durable/ActorStore.js"
import * as DurableActor from "../../../durable/DurableActor.js"
import * as DurableActors from "../../../durable/DurableActors.js"
import * as Network from "../../../network/Network.js"
import * as Raft from "../../../services/Raft.js"
import * as Storage from "../../../storage/Storage.js"
import type { Instruction, Order, Receipt, Setup } from "./bankProcess.js"

class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}
/** Answers with the amount that has left the account. */
class Transfer
  extends Actor.Request("Transfer", { payload: { to: Schema.String, amount: Schema.Int }, success: Schema.Int })
{}

const Account = DurableActor.make("Account", {
  messages: [Deposit, Transfer, Balance],
  state: Schema.Int,
  initial: () => 0
}).on((self) => ({
  Deposit: (balance, { amount }) => Actor.reply(amount, balance + amount),
  Balance: (balance) => Actor.reply(balance, balance),
  Transfer: (balance, { amount, to }) => {
    if (amount > balance) return Actor.reply(0, balance)
    self.send(Account, to, new Deposit({ amount }))
    return Actor.reply(amount, balance - amount)
  }
}))

const execute = ({ account, amount, key, to }: Order) =>
  Effect.flatMap(DurableActor.ref(Account, account), (ref) => {
    const request = amount === 0
      ? new Balance()
      : to === undefined
      ? new Deposit({ amount })
      : new Transfer({ to, amount })
    return DurableActor.ask(ref, request, { key })
  })

const tell = (receipt: Receipt): void => void process.send?.(receipt, () => {})

const block = (millis: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis)

const { directory, node, peers, secret }: Setup = JSON.parse(process.env["SYNOD_DEMO"]!)

const serve = Effect.gen(function*() {
  const fork = Runtime.runFork(yield* Effect.runtime<DurableActors.DurableActors>())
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
Effect.runPromise(Logger.withMinimumLogLevel(Effect.provide(serve, layer), LogLevel.None)).catch((error: unknown) => {
  process.stderr.write(`${String(error)}\n`, () => process.exit(1))
})
