/**
 * The durable messages of an Effect cluster: a request is stored, read by its runner and answered, each step on disk
 * before the next one.
 */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Suite } from "../../harness/Suite.js"
import { requires, version } from "../commit/postgres.js"

const group = (inFlight: number, operations: number): Group => ({
  name: `${inFlight} in flight`,
  unit: "requests per second",
  basis: "wall",
  operations,
  quickOperations: inFlight * 10,
  expected: (n) => String(n * (n - 1) / 2),
  settings: { "in flight": inFlight, members: 3, connections: 32 },
  implementations: [
    {
      name: "ClusterStorage over Raft",
      role: "ours",
      version: versionOf("effect"),
      start: () => import("./synod.js").then(({ start }) => start(inFlight))
    },
    {
      name: "SqlMessageStorage, one PostgreSQL server",
      role: "peer",
      peer: "postgresql",
      get version() {
        return version()
      },
      requires,
      start: () => import("./postgres.js").then(({ start }) => start(inFlight))
    }
  ]
})

export const cluster: Suite = {
  name: "cluster",
  about: "the storage of messages for Effect Cluster",
  usesDisk: true,
  groups: [group(1, 200), group(64, 2_000)]
}
