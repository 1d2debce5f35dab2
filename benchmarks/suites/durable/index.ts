/** Durable counters and accounts, with fsync, asked over HTTP. Each implementation runs in processes of its own. */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import { arrivals, counters, transfers, type Workload } from "./clients.js"
import { idle } from "./idle.js"
import { hint, isInstalled, peerVersion, startRestate, startWorkerd } from "./peers.js"
import { postgresGroups } from "./postgres/index.js"
import { purchaseGroups } from "./purchases/index.js"
import { queueGroups } from "./queues/index.js"
import { rowGroups } from "./rows/index.js"
import { failover as killing, type Program, start } from "./synod.js"
import { workflowGroups } from "./workflows/index.js"
import type { Shape } from "./workload.js"

const ours = (
  name: string,
  role: "ours" | "floor",
  program: Program,
  nodes: number,
  workload: Workload
): Implementation => ({
  name,
  role,
  version: versionOf("effect"),
  start: () => start(program, nodes).then(workload)
})

const external = (name: string, peer: "restate" | "workerd", module: string, workload: Workload): Implementation => ({
  name,
  role: "external",
  peer,
  share: 0.25,
  get version() {
    return peerVersion(module)
  },
  requires: { installed: () => isInstalled(module), hint },
  start: () => (peer === "restate" ? startRestate() : startWorkerd()).then(workload)
})

const oneNode = (workload: Workload) => ours("DurableActor over Raft", "ours", "server", 1, workload)

const restate = (workload: Workload) => external("Restate, one node", "restate", "@restatedev/restate-server", workload)

const group = (name: string, shape: Shape, operations: number, nodes = 1): Group => ({
  name,
  unit: "requests per second",
  basis: "wall",
  operations,
  quickOperations: shape.inFlight * 8,
  expected: String,
  settings: { ids: shape.ids, "in flight": shape.inFlight, nodes },
  implementations: nodes === 1
    ? [
      oneNode(counters(shape)),
      ours("by hand: an actor with KeyValue.put", "floor", "byHand", 1, counters(shape)),
      restate(counters(shape)),
      external("Durable Objects in workerd", "workerd", "workerd", counters(shape))
    ]
    : [ours("DurableActor over Raft, three nodes", "ours", "server", nodes, counters(shape)), restate(counters(shape))]
})

const spread = { ids: 1_000, inFlight: 64 }
const capacity = group("1,000 ids, 64 in flight", spread, 16_000)

const traffic = { accounts: 1_000, inFlight: 64 }

const transfer: Group = {
  name: "a keyed transfer over HTTP",
  unit: "transfers per second",
  basis: "wall",
  operations: 8_000,
  quickOperations: 400,
  expected: String,
  settings: { accounts: traffic.accounts, "in flight": traffic.inFlight },
  implementations: [oneNode(transfers(traffic)), { ...restate(transfers(traffic)), share: 0.2 }]
}

const seconds = 4

const latency: Group = {
  name: "latency at half of Restate's capacity",
  unit: "ms at the 99th percentile",
  basis: "value",
  operations: 1,
  quickOperations: 1,
  pace: { group: capacity.name, implementation: "Restate, one node", factor: seconds / 2 },
  isOnRequest: true,
  expected: String,
  settings: { ids: spread.ids, connections: spread.inFlight, seconds },
  implementations: [oneNode(arrivals(spread, seconds)), { ...restate(arrivals(spread, seconds)), share: 1 }]
}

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
      start: async () => (await embedded()).awake(100)
    },
    {
      name: "persisted Entity of Effect Cluster over Raft",
      role: "peer",
      peer: "entity",
      share: 0.025,
      version: versionOf("effect"),
      start: async () => (await import("./entity.js")).entity(100)
    }
  ]
}

const onDisk = (name: string, role: "ours" | "floor", ids: number): Implementation => ({
  name,
  role,
  version: versionOf("effect"),
  start: async (isQuick) => (await embedded()).onDisk(isQuick ? ids / 100 : ids)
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
    start: () => killing(200)
  }]
}

export const durable: Suite = {
  name: "durable",
  about: "durable actors over HTTP, with fsync",
  usesDisk: true,
  groups: [
    capacity,
    group("one id, 64 in flight", { ids: 1, inFlight: 64 }, 4_000),
    group("one at a time", { ids: 1, inFlight: 1 }, 4_000),
    group("three nodes, 1,000 ids, 64 in flight", spread, 16_000, 3),
    transfer,
    latency,
    processorTime,
    million,
    failover,
    idle,
    ...postgresGroups,
    ...purchaseGroups,
    ...workflowGroups,
    ...queueGroups,
    ...rowGroups
  ]
}
