/** A durable counter for each id, with fsync, asked over HTTP. Each implementation runs in processes of its own. */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import { hint, peerVersion } from "./peers.js"
import { rowGroups } from "./rows/index.js"
import type { Shape } from "./workload.js"

const ours = (name: string, role: "ours" | "floor", kind: string, nodes: number, shape: Shape): Implementation => ({
  name,
  role,
  version: versionOf("effect"),
  start: () => import("./synod.js").then(({ start }) => start(kind, nodes, shape))
})

const external = (name: string, peer: "restate" | "workerd", module: string, shape: Shape): Implementation => ({
  name,
  role: "external",
  peer,
  share: 0.25,
  get version() {
    return peerVersion(module)
  },
  requires: { installed: () => peerVersion(module) !== "", hint },
  start: () => import("./peers.js").then((peers) => peers[peer](shape))
})

const group = (name: string, shape: Shape, operations: number, nodes = 1): Group => ({
  name,
  unit: "requests per second",
  basis: "wall",
  operations,
  quickOperations: shape.inFlight * 8,
  expected: String,
  settings: { ids: shape.ids, "in flight": shape.inFlight, nodes },
  implementations: [
    ours(
      nodes === 1 ? "DurableActor over Raft" : "DurableActor over Raft, three nodes",
      "ours",
      "durable",
      nodes,
      shape
    ),
    ...nodes === 1 ? [ours("by hand: an actor with KeyValue.put", "floor", "by hand", 1, shape)] : [],
    external("Restate, one node", "restate", "@restatedev/restate-server", shape),
    ...nodes === 1 ? [external("Durable Objects in workerd", "workerd", "workerd", shape)] : []
  ]
})

const embedded = () => import("./embedded.js")

const processorTime: Group = {
  name: "processor time, without HTTP",
  unit: "requests per CPU second",
  basis: "cpu",
  operations: 40_000,
  quickOperations: 2_000,
  expected: String,
  settings: { ids: 100, "in flight": 64 },
  implementations: [
    {
      name: "DurableActor over Raft",
      role: "ours",
      version: versionOf("effect"),
      start: async () => (await embedded()).inMemory(100)
    },
    {
      name: "persisted Entity of @effect/cluster over Raft",
      role: "peer",
      peer: "entity",
      share: 0.025,
      version: versionOf("@effect/cluster"),
      start: async () => (await import("./entity.js")).entity(100)
    }
  ]
}

const onDisk = (name: string, role: "ours" | "floor", ids: number): Implementation => ({
  name,
  role,
  version: versionOf("lmdb"),
  start: async () => (await embedded()).onDisk(ids)
})

const million: Group = {
  name: "a million actors on disk, without HTTP",
  unit: "requests per second",
  basis: "wall",
  operations: 30_000,
  quickOperations: 1_000,
  isOnRequest: true,
  limitMinutes: 30,
  expected: String,
  settings: { "in flight": 64 },
  implementations: [onDisk("a million actors", "ours", 1_000_000), onDisk("1,000 actors", "floor", 1_000)]
}

const failover: Group = {
  name: "failover after SIGKILL",
  unit: "ms until all actors have answered",
  basis: "value",
  operations: 1,
  quickOperations: 1,
  atMost: { warmups: 0, rounds: 2 },
  isOnRequest: true,
  expected: () => "600",
  settings: { ids: 200, nodes: 3 },
  implementations: [{
    name: "DurableActor over Raft, three nodes",
    role: "ours",
    version: versionOf("effect"),
    start: async () => (await import("./synod.js")).failover(200)
  }]
}

export const durable: Suite = {
  name: "durable",
  usesDisk: true,
  groups: [
    group("1,000 ids, 64 in flight", { ids: 1_000, inFlight: 64 }, 12_000),
    group("one id, 64 in flight", { ids: 1, inFlight: 64 }, 4_000),
    group("one at a time", { ids: 1, inFlight: 1 }, 1_000),
    group("three nodes, 1,000 ids, 64 in flight", { ids: 1_000, inFlight: 64 }, 8_000, 3),
    processorTime,
    million,
    failover,
    ...rowGroups
  ]
}
