/** A node of a bank of durable actors, which also deposits and transfers. Its parent reads its reports. */
import { Effect, Fiber, Latch, Layer, References, Schema } from "effect"
import process from "node:process"
import { Actor, ActorStore, DurableActor, DurableActors, Network, Raft, Storage } from "synod"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"

export interface Settings {
  readonly node: string
  /** It differs for each start. */
  readonly lifetime: number
  readonly peers: Record<string, Network.Address>
  readonly directory: string
  /** The port of PostgreSQL. Without it the store is on Raft. */
  readonly postgres?: number
}

const { directory, lifetime, node, peers, postgres } = JSON.parse(process.argv[2]!) as Settings
const accounts = 16

const Ledger = Schema.Struct({ balance: Schema.Int, deposits: Schema.Array(Schema.String) })
class Deposit extends Actor.Request("Deposit", { payload: { id: Schema.String }, success: Schema.Void }) {}
class Transfer extends Actor.Request("Transfer", { payload: { to: Schema.String }, success: Schema.Void }) {}
class Credit extends Actor.Message("Credit", { amount: Schema.Int }) {}
class Read extends Actor.Request("Read", { success: Ledger }) {}

const Account = DurableActor.make("Account", {
  messages: [Deposit, Transfer, Credit, Read],
  state: Ledger,
  initial: () => ({ balance: 0, deposits: [] })
})
const account = Account.on((self) => ({
  Deposit: ({ balance, deposits }, { id }) =>
    Actor.reply(undefined, { balance: balance + 100, deposits: [...deposits, id] }),
  Transfer: (ledger, { to }) => {
    const amount = Math.ceil(ledger.balance / 3)
    self.send(Account, to, new Credit({ amount }))
    return Actor.reply(undefined, { ...ledger, balance: ledger.balance - amount })
  },
  Credit: (ledger, { amount }) => ({ ...ledger, balance: ledger.balance + amount }),
  Read: (ledger) => Actor.reply(ledger, ledger)
}))

const report = (message: object) => Effect.sync(() => process.send!(message))
const orders: Record<string, Latch.Latch> = { rest: Latch.makeUnsafe(), stop: Latch.makeUnsafe() }
const audits = Latch.makeUnsafe()
process.on("message", (order: string) => (orders[order] ?? audits).openUnsafe())
process.on("disconnect", () => process.exit(1))

let next = 0
let isWorking = true
const work = Effect.gen(function*() {
  const n = next++
  const id = `${lifetime}.${n}`
  const ref = yield* DurableActor.ref(Account, `${n % accounts}`)
  yield* DurableActor.ask(ref, new Deposit({ id }), { key: n % 5 === 0 ? id : undefined })
  yield* report({ confirmed: id })
  yield* DurableActor.ask(ref, new Transfer({ to: `${(7 * n + lifetime) % accounts}` }))
  yield* Effect.sleep(20)
}).pipe(Effect.catch((error) => report({ failed: String(error) })))

const audit = Effect.forEach(
  Array.from({ length: accounts }, (_, i) => `${i}`),
  (id) => Effect.flatMap(DurableActor.ref(Account, id), DurableActor.ask(new Read())),
  { concurrency: "unbounded" }
)

const program = Effect.gen(function*() {
  const workers = yield* Effect.forkChild(
    Effect.replicateEffect(Effect.repeat(work, { while: () => isWorking }), 4, { concurrency: "unbounded" })
  )
  yield* orders["rest"]!.await
  isWorking = false
  yield* Fiber.join(workers)
  yield* report({ isResting: true })
  const answer = Effect.flatMap(Effect.andThen(audits.close, audit), (ledgers) => report({ ledgers }))
  yield* Effect.raceFirst(orders["stop"]!.await, Effect.forever(audits.whenOpen(answer)))
})

const store = postgres === undefined
  ? ActorStore.layerConsensusWith({ partitions: 8 }).pipe(
    Layer.provide(Raft.layer({ node, nodes: Object.keys(peers) })),
    Layer.provide(Storage.layerFile({ directory }))
  )
  : PostgresActorStore.layerConnect(
    { host: "127.0.0.1", port: postgres, username: "synod", database: "postgres" },
    { node, partitions: 8 }
  )

const layer = DurableActors.layer([account], { lostAfter: "1 second", timeout: "2 minutes" }).pipe(
  Layer.provide(store as Layer.Layer<ActorStore.ActorStore, unknown, Network.Network>),
  Layer.provide(
    Network.layerTcp({ cluster: "bank", secret: "secret-0123456789abcdef", node, listen: peers[node]!, peers })
  )
)

await Effect.runPromise(program.pipe(Effect.provide(layer), Effect.provideService(References.MinimumLogLevel, "Error")))
process.exit(0)
