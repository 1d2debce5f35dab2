/**
 * A key-value store with its log in PostgreSQL or etcd, compared with a loop that was written by hand and has the same
 * batches. Each has its own server with the same settings.
 */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import { requires, version } from "../commit/postgres.js"
import type { Client } from "../replicated/Client.js"
import * as Etcd from "../replicated/etcd.js"
import { expectedPuts, puts, small } from "../replicated/workload.js"

const clients = () => import("./clients.js")

const group = (inFlight: number, operations: number): Group => {
  const start = (connect: () => Promise<Client>): Implementation["start"] => puts(connect, inFlight)
  return {
    name: `put, ${inFlight} in flight`,
    unit: "puts per second",
    basis: "wall",
    operations,
    quickOperations: inFlight * 20,
    expected: (n) => expectedPuts(n),
    settings: { "in flight": inFlight, keys: small.keys, "value bytes": small.valueBytes, fsync: "on" },
    implementations: [
      {
        name: "LogConsensus on PostgreSQL",
        role: "ours",
        version: versionOf("effect"),
        requires,
        start: start(() => clients().then(({ connectOurs }) => connectOurs()))
      },
      {
        name: "a loop by hand on PostgreSQL",
        role: "peer",
        get version() {
          return version()
        },
        requires,
        start: start(() => clients().then(({ connectByHand }) => connectByHand()))
      }
    ]
  }
}

const onEtcd: Group = {
  name: "put, 256 in flight, on etcd",
  unit: "puts per second",
  basis: "wall",
  operations: 100_000, // a round has several snapshots, and lasts some seconds
  quickOperations: 5_120,
  expected: (n) => expectedPuts(n),
  settings: { "in flight": 256, keys: small.keys, "value bytes": small.valueBytes, members: 3 },
  implementations: [
    {
      name: "LogConsensus on etcd",
      role: "ours",
      version: versionOf("effect"),
      requires: Etcd.requires,
      start: puts(() => clients().then(({ connectOverEtcd }) => connectOverEtcd()), 256)
    },
    Etcd.peer(
      "a loop by hand on etcd, gRPC",
      puts(() => clients().then(({ connectByHandToEtcd }) => connectByHandToEtcd()), 256)
    ),
    Etcd.peer("etcd's own puts", puts(Etcd.connect, 256), 0.1)
  ]
}

export const sharedLog: Suite = {
  name: "shared-log",
  about: "a key-value store with its log in PostgreSQL or etcd",
  usesDisk: true,
  groups: [group(1, 2_000), group(256, 400_000), onEtcd] // some thousand appends until the code is compiled
}
