/**
 * Atomic commit over two stores on one disk, and over two PostgreSQL servers. Every decision is durable before it is
 * reported. The workload is a closed loop of transfers on 1,024 keys.
 */
import process from "node:process"
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import { startFloor } from "./floor.js"
import { requires, version } from "./postgres.js"
import { startSynod } from "./synod.js"
import { expected, keys } from "./transfers.js"

const overPostgres = (name: string, role: "ours" | "peer", start: Implementation["start"]): Implementation => ({
  name,
  role,
  peer: "postgresql",
  get version() {
    return `PostgreSQL ${version()}`
  },
  requires,
  start
})

const load = () => import("./databases.js")

const byHand = (name: string, inFlight: number): Implementation =>
  overPostgres(name, "peer", () => load().then(({ startByHand }) => startByHand(inFlight)()))

const group = (inFlight: number, operations: number): Group => ({
  name: `${inFlight} in flight`,
  unit: "transactions per second",
  basis: "wall",
  operations,
  quickOperations: inFlight * 20,
  expected,
  settings: { "in flight": inFlight, stores: 2, keys },
  implementations: [
    { name: "TwoPhaseCommit", role: "ours", version: versionOf("effect"), start: startSynod(inFlight) },
    { ...byHand("two PostgreSQL servers and a decision log", inFlight), share: Math.min(1, 2_000 / operations) },
    { name: "three plain logs", role: "floor", version: process.version, start: startFloor(inFlight) }
  ]
})

const databases = (inFlight: number, operations: number): Group => ({
  ...group(inFlight, operations),
  name: `two PostgreSQL servers, ${inFlight} in flight`,
  settings: { "in flight": inFlight, servers: 2, keys, connections: 32 },
  implementations: [
    overPostgres("TwoPhaseCommit", "ours", () => load().then(({ startOurs }) => startOurs(inFlight)())),
    byHand("by hand", inFlight)
  ]
})

export const commit: Suite = {
  name: "commit",
  about: "atomic commit over two stores",
  usesDisk: true,
  groups: [group(1, 500), group(16, 4_000), group(64, 12_000), databases(16, 2_000), databases(64, 4_000)]
}
