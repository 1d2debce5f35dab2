/** `synod demo bank --inspect`: three nodes in this process, steady transfers, and three accounts in trouble. */
import * as ConfigProvider from "effect/ConfigProvider"
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import * as Scope from "effect/Scope"
import { formatAddress } from "../../../cluster/input/address.js"
import * as Prng from "../../../core/Prng.js"
import * as ActorAdmin from "../../../durable/actors/ActorAdmin.js"
import * as ActorNode from "../../../durable/actors/ActorNode.js"
import * as DurableActor from "../../../durable/actors/DurableActor.js"
import * as DurableActors from "../../../durable/actors/DurableActors.js"
import { buildFresh } from "../../../fibers/Instances.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Durations from "../../../time/Durations.js"
import { CheckFailed } from "../../Errors.js"
import type { Story } from "./bank.js"
import type { Setup } from "./bankProcess.js"
import { Account, CheckCredit, Freeze, Open, Subscribe, Transfer } from "./inspectedAccount.js"

export const troubles = [
  "carol is stuck in a credit check, and deposits wait behind it. Interrupt the step.",
  "dave is frozen, so a deposit became a dead letter. Send him Unfreeze, and resend it.",
  "erin has a job that mails to a wrong address. Discard it."
]

const branches = ["Lisbon", "Nairobi", "Osaka", "Quito"]
const shops = ["grocer", "bakery", "railway", "pharmacy", "cinema"]
const clients = 4

/** How long the stuck step waits for the visitor. */
const patience = "1 day"

const customer = (n: number) => `customer-${n + 1}`

const execute = (id: string, message: Open | Freeze | Subscribe) =>
  Effect.flatMap(DurableActor.ref(Account, id), (ref) => DurableActor.execute(ref, message))

const transfer = (from: string, to: string, amount: number) =>
  Effect.flatMap(DurableActor.ref(Account, from), (ref) => DurableActor.ask(ref, new Transfer({ to, amount })))

const start = ({ directory, node, peers, secret }: Setup) =>
  buildFresh(ActorNode.layer([Account], {
    id: node,
    data: directory,
    peers: Object.fromEntries(Object.entries(peers).map(([id, address]) => [id, formatAddress(address)])),
    secret,
    stepTimeout: patience,
    handoverTimeout: "100 millis"
  })).pipe(Effect.tap((context) => Effect.provide(DurableActors.ready, context)))

const client = (random: Prng.Prng, accounts: number) =>
  Microtask.forever(Effect.gen(function*() {
    const parties = [customer(random.below(accounts)), shops[random.below(1 + random.below(shops.length))]!]
    const payer = random.below(2)
    // the visitor may have paused the account
    yield* Effect.ignore(transfer(parties[payer]!, parties[1 - payer]!, 1 + random.below(2_000)))
    yield* Durations.sleep(random.below(300))
  }))

const causeTroubles = Effect.gen(function*() {
  yield* transfer("carol", "bakery", 450)
  const carol = yield* DurableActor.ref(Account, "carol")
  yield* Microtask.forkScoped(Effect.ignore(DurableActor.execute(carol, new CheckCredit(), { timeout: patience })))
  yield* execute("dave", new Freeze())
  yield* transfer("erin", "dave", 2_500)
  yield* execute("erin", new Subscribe({ email: "erin.example" }))
  yield* Effect.forEach(shops, (shop) => transfer(shop, "carol", 1_200))
})

/** Runs the bank until the Scope closes. Returns the address of its inspector, and the token. */
export const open = ({ accounts, seed, setups, tell }: Story) =>
  Effect.gen(function*() {
    // the nodes stop together, because the last one would wait for a majority
    const all = yield* Scope.fork(yield* Effect.scope, "parallel")
    const [first] = yield* Effect.forEach(
      setups,
      (setup) => Effect.flatMap(Scope.fork(all, "sequential"), (own) => Scope.provide(start(setup), own)),
      { concurrency: "unbounded" }
    )
    tell(`three nodes share the accounts; opening them for ${accounts} customers`)
    const ids = ["carol", "dave", "erin", ...shops, ...Array.from({ length: accounts }, (_, n) => customer(n))]
    return yield* Effect.gen(function*() {
      const opening = (n: number) => new Open({ branch: branches[n % branches.length]!, amount: 100_000 })
      yield* Effect.forEach(ids, (id, n) => execute(id, opening(n)), { concurrency: 256, discard: true })
      yield* causeTroubles
      for (let n = 0; n < clients; n++) yield* Microtask.forkScoped(client(Prng.make(seed, `client ${n}`), accounts))
      return yield* ActorAdmin.serve({ http: "127.0.0.1:0" })
    }).pipe(Effect.provide(first!))
  }).pipe(
    Effect.mapError(({ message }) => new CheckFailed({ message: `the bank did not open: ${message}` })),
    // the variables of this shell may name a real store
    Effect.provideService(
      ConfigProvider.ConfigProvider,
      ConfigProvider.fromEnvRecord(Object.fromEntries(new Map()), { preserveEmptyStrings: true })
    ),
    Effect.provideService(References.MinimumLogLevel, "None")
  )
