// One process of the mixed cluster, in plain Effect 3 or 4. It reads a request from each line, and prints the answer.
// usage: node member.mjs NAME PEERS, in an application
import { BigDecimal, DateTime, Duration, Effect, HashMap, Layer, ManagedRuntime, Schema } from "effect"
import process from "node:process"
import { createInterface } from "node:readline"
import * as Synod from "synod"

const { Actor, ActorStore, DistributedLock, DurableActor, DurableActors, Network, Raft, Storage } = Synod
const [node, peers] = [process.argv[2], JSON.parse(process.argv[3])]
const isEffect4 = "forkChild" in Effect

const { makeUnsafe, unsafeMake } = { ...DateTime }
const makeUtc = makeUnsafe ?? unsafeMake

const Entry = Schema.Struct({ at: Schema.DateTimeUtc, term: Schema.Duration, price: Schema.BigDecimal })
const entryOf = (n) => ({
  at: makeUtc(1_800_000_000_000 + n),
  term: Duration.millis(n),
  price: BigDecimal.make(BigInt(n), 2)
})

/** The number of commands that this process has applied. The rest of its state came from a snapshot. */
let applied = 0

class Ledger extends Synod.ReplicatedStateMachine.Tag()("ledger", {
  command: Schema.Struct({ key: Schema.String, entry: Entry }),
  result: Schema.Int,
  state: isEffect4 ? Schema.HashMap(Schema.String, Entry) : Schema.HashMap({ key: Schema.String, value: Entry }),
  initial: HashMap.empty(),
  apply: (entries, { entry, key }) => {
    applied++
    return [HashMap.set(entries, key, entry), HashMap.size(entries)]
  }
}) {}

class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
const Account = DurableActor.make("Account", { messages: [Deposit], state: Schema.Int, initial: () => 0 }).on({
  Deposit: (balance, { amount }) => Actor.reply(balance + amount, balance + amount)
})

const accounts = Layer.provide(DurableActors.layer([Account]), ActorStore.layerConsensusWith({ partitions: 4 }))
const runtime = ManagedRuntime.make(
  Layer.mergeAll(Ledger.layer, DistributedLock.layer({ lease: "3 seconds" }), accounts).pipe(
    Layer.provide(Raft.layer({ node, nodes: Object.keys(peers), snapshotEvery: 8 })),
    Layer.provide([
      Network.layerTcp({
        cluster: "mixed",
        secret: "both editions-0123456789abcdef",
        node,
        listen: peers[node],
        peers
      }),
      Storage.layerFile({ directory: `data-${node}` })
    ])
  )
)

const numbersOf = ([key, { at, price, term }]) => [
  Number(key),
  DateTime.toEpochMillis(at) - 1_800_000_000_000,
  Duration.toMillis(term),
  Number(BigDecimal.scale(price, 2).value)
]

const operations = {
  put: (from, to) =>
    Effect.gen(function*() {
      const ledger = yield* Ledger
      for (let n = from; n < to; n++) yield* ledger.propose({ key: String(n), entry: entryOf(n) })
    }),
  read: () =>
    Effect.flatMap(
      Ledger,
      (ledger) => ledger.read((entries) => ({ isEffect4, applied, entries: Array.from(entries, numbersOf) }))
    ),
  deposit: (id, key) =>
    Effect.flatMap(DurableActor.ref(Account, id), DurableActor.ask(new Deposit({ amount: 1 }), { key })),
  token: () => DistributedLock.withLock("lock")(({ token }) => Effect.succeed(String(token)))
}

await runtime.runPromise(Effect.void)
for await (const line of createInterface({ input: process.stdin })) {
  const [id, operation, ...args] = JSON.parse(line)
  const answer = await runtime.runPromise(operations[operation](...args))
    .then((value) => ({ value }), (error) => ({ error: String(error) }))
  console.log(`answer ${id} ${JSON.stringify(answer)}`)
}
process.exit()
