/** A replicated key-value store: three processes with fsync on loopback, and a client in its own process. */
import process from "node:process"
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Started, Suite } from "../../harness/Suite.js"
import type { Client } from "./Client.js"
import * as Etcd from "./etcd.js"
import type { Calls } from "./wire.js"
import { byFibers, type Data, embeddedPuts, expectedGets, expectedPuts, gets, puts, small } from "./workload.js"

type Load = (connect: () => Promise<Client>) => () => Promise<Started>

const connect = {
  synod: () => import("./synod.js").then((all) => all.connect("raft")),
  multiPaxos: () => import("./synod.js").then((all) => all.connect("multi-paxos")),
  floor: () => import("./floor.js").then((all) => all.connect())
}

const synod = (name: string, load: Load): Implementation => ({
  name,
  role: "ours",
  version: versionOf("effect"),
  start: load(connect.synod)
})

/** Multi-Paxos of this package, which is compared with Raft on request. */
const multiPaxos = (name: string, load: Load): Implementation => ({
  name,
  role: "external",
  peer: "multi-paxos",
  version: versionOf("effect"),
  start: load(connect.multiPaxos)
})

const floor = (load: Load): Implementation => ({
  name: "plain Node, no consensus",
  role: "floor",
  version: process.version,
  start: load(connect.floor)
})

const settings = (inFlight: number) => ({
  "in flight": inFlight,
  processes: 3,
  keys: small.keys,
  "value bytes": small.valueBytes,
  "election ms": 1_000,
  "heartbeat ms": 100
})

/** Rounds of one or two seconds at the rates that a slow disk allows. */
const operations: { readonly [inFlight: number]: number } = { 1: 500, 16: 4_000, 256: 80_000 }

const group = (
  name: string,
  unit: string,
  inFlight: number,
  expected: (n: number) => string,
  implementations: ReadonlyArray<Implementation>
): Group => ({
  name: `${name}, ${inFlight} in flight`,
  unit: `${unit} per second`,
  basis: "wall",
  operations: operations[inFlight]!,
  quickOperations: Math.min(operations[inFlight]!, 500),
  expected,
  settings: settings(inFlight),
  implementations
})

const levels = [1, 16, 256]

/** A store of some size: snapshots, collections of garbage and memory depend on it. */
const large: Data = { keys: 200_000, valueBytes: 100 }

/** The commands that people run, with their defaults, asked in the way that both have. */
const overHttp = (
  name: string,
  unit: string,
  operations: number,
  expected: (n: number, data: Data) => string,
  workload: typeof puts,
  data: Data,
  watchers = 0
): Group => {
  const inFlight = 256
  const load = (connect: (inFlight: number, watchers: number) => Promise<Client>) =>
    workload(() => connect(inFlight, watchers), inFlight, data)()
  return {
    name: watchers === 0 ? `${name} over HTTP` : `${name} over HTTP beside ${watchers} idle watchers`,
    unit: `${unit} per second`,
    basis: "wall",
    operations,
    quickOperations: 1_000,
    expected: (n) => expected(n, data),
    settings: { "in flight": inFlight, processes: 3, keys: data.keys, "value bytes": data.valueBytes },
    implementations: [
      {
        name: "synod node",
        role: "ours",
        version: versionOf("effect"),
        start: () => import("./overHttp.js").then(({ connectNodes }) => load(connectNodes))
      },
      Etcd.peer("etcd, JSON gateway", () => import("./overHttp.js").then(({ connectEtcd }) => load(connectEtcd)))
    ]
  }
}

/** The client, and the same fibers in the process of the leader. etcd is called without the cost of fibers. */
const fibers = (kind: Calls["kind"], expected: (n: number) => string): Group => {
  const inFlight = 256
  const client: Implementation = {
    name: "synod/client",
    role: "ours",
    version: versionOf("effect"),
    start: () => import("./overHttp.js").then(({ connectEffect }) => byFibers(connectEffect, kind, inFlight)())
  }
  return {
    name: `${kind} by fibers`,
    unit: `${kind}s per second`,
    basis: "wall",
    operations: operations[inFlight]!,
    quickOperations: 5_000,
    expected,
    settings: { "in flight": inFlight, processes: 3, keys: small.keys, "value bytes": small.valueBytes },
    implementations: [
      client,
      {
        name: "a member's own calls",
        role: "floor",
        version: versionOf("effect"),
        start: byFibers(connect.synod, kind, inFlight)
      },
      Etcd.peer("etcd over gRPC", (kind === "put" ? puts : gets)(Etcd.connect, inFlight))
    ]
  }
}

export const replicated: Suite = {
  name: "replicated",
  about: "a replicated key-value store on three processes",
  usesDisk: true,
  groups: [
    ...levels.flatMap((inFlight) => {
      const put: Load = (connect) => puts(connect, inFlight)
      const get: Load = (connect) => gets(connect, inFlight)
      const embedded: Load = (connect) => embeddedPuts(connect, inFlight)
      return [
        group("put", "puts", inFlight, (n) => expectedPuts(n), [
          synod("Raft over TCP", put),
          synod("embedded", embedded),
          floor(put),
          multiPaxos("Multi-Paxos over TCP", put),
          multiPaxos("Multi-Paxos embedded", embedded),
          Etcd.peer("etcd", put(Etcd.connect))
        ]),
        group("linearizable get", "gets", inFlight, (n) => expectedGets(n), [
          synod("Raft over TCP", get),
          floor(get),
          multiPaxos("Multi-Paxos over TCP", get),
          Etcd.peer("etcd", get(Etcd.connect))
        ])
      ]
    }),
    overHttp("put", "puts", large.keys, expectedPuts, puts, large),
    overHttp("put", "puts", large.keys, expectedPuts, puts, large, 200),
    overHttp("linearizable get", "gets", 100_000, expectedGets, gets, small),
    fibers("put", expectedPuts),
    fibers("get", expectedGets)
  ]
}
