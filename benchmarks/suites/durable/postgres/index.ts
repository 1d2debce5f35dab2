/** Transfers and asks on one PostgreSQL server with fsync. The client is in the process that connects to the server. */
import { versionOf } from "../../../harness/Checkout.js"
import type { Group, Implementation } from "../../../harness/Suite.js"
import { requires } from "../../commit/postgres.js"
import type { Traffic } from "../bank.js"

const actors = () => import("./actors.js")

const ours = (name: string, start: Implementation["start"]): Implementation => ({
  name,
  role: "ours",
  version: versionOf("effect"),
  requires,
  start
})

const byHand = (name: string, way: "transaction" | "routine", share: number, traffic: Traffic): Implementation => ({
  name,
  role: "peer",
  peer: "sql",
  share,
  version: `pg ${versionOf("pg")}`,
  requires,
  start: async () => (await import("./byHand.js")).start(way, traffic)
})

const spread: Traffic = { accounts: 1_000, inFlight: 64 }

const counters = { ids: 1_000, inFlight: 64 }

const transfers = (name: string, implementations: ReadonlyArray<Implementation>): Group => ({
  name: `PostgreSQL, ${name}`,
  unit: "transfers per second",
  basis: "wall",
  operations: 8_000,
  quickOperations: 512,
  expected: String,
  settings: { accounts: spread.accounts, "in flight": spread.inFlight },
  implementations
})

const besideSql = (name: string, traffic: Traffic): Group =>
  transfers(name, [
    ours("DurableActor", async () => (await actors()).start(traffic)),
    byHand("by hand: a SQL transaction", "transaction", 0.25, traffic),
    byHand("by hand: a function in PL/pgSQL", "routine", 0.5, traffic)
  ])

export const postgresGroups: ReadonlyArray<Group> = [
  besideSql("spread accounts", spread),
  besideSql("one hot account", { ...spread, isHot: true }),
  transfers("during a dump", [
    ours("with a snapshot that is 20,000 transfers old", async () => (await actors()).start(spread, 20_000, true)),
    { ...ours("without a snapshot", async () => (await actors()).start(spread, 20_000)), role: "floor" }
  ]),
  {
    name: "PostgreSQL, plain asks",
    unit: "requests per second",
    basis: "wall",
    operations: 16_000,
    quickOperations: 512,
    expected: String,
    settings: { ids: counters.ids, "in flight": counters.inFlight },
    implementations: [ours("DurableActor", async () => (await actors()).asks(counters))]
  },
  {
    name: "PostgreSQL, a keyed ask of a sleeping actor",
    unit: "round trips",
    basis: "value",
    operations: 101,
    quickOperations: 11,
    atMost: { warmups: 0, rounds: 2 },
    expected: String,
    settings: { "in flight": 1 },
    implementations: [ours("DurableActor", async () => (await actors()).roundTrips())]
  }
]
