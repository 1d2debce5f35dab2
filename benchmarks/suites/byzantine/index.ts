/**
 * The replicated key-value store with replicas that do not trust each other: four processes with fsync on loopback, and
 * a client in its own process.
 */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import { expectedPuts, puts, small } from "../replicated/workload.js"
import type { Trust } from "./synod.js"

const implementation = (name: string, trust: Trust, inFlight: number): Implementation => ({
  name,
  role: trust === "Raft" ? "floor" : "ours",
  version: versionOf("effect"),
  start: puts(() => import("./synod.js").then((all) => all.connect(trust)()), inFlight)
})

const group = (inFlight: number, operations: number): Group => ({
  name: `put among liars, ${inFlight} in flight`,
  unit: "puts per second",
  basis: "wall",
  operations,
  quickOperations: Math.min(operations, 500),
  expected: (n) => expectedPuts(n),
  settings: {
    "in flight": inFlight,
    processes: 4,
    keys: small.keys,
    "value bytes": small.valueBytes,
    "patience ms": 10_000
  },
  implementations: [
    implementation("PBFT, Ed25519", "Ed25519", inFlight),
    implementation("PBFT, HMAC", "Hmac", inFlight),
    implementation("Raft, where nobody lies", "Raft", inFlight)
  ]
})

export const byzantine: Suite = {
  name: "byzantine",
  about: "the key-value store on PBFT, on four processes",
  usesDisk: true,
  groups: [group(1, 300), group(256, 40_000), group(1_024, 80_000)]
}
