/**
 * Locks: three processes with fsync on loopback, with the callers in another process. Also measures passing a lock on
 * within one process.
 */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import * as Etcd from "../replicated/etcd.js"
import { callers } from "./Client.js"
import * as Redis from "./redisServer.js"
import { sections } from "./workload.js"
import * as ZooKeeper from "./zookeeper.js"

const inMember = (role: "leader" | "follower"): Implementation => ({
  name: `withLock in a ${role}`,
  role: "ours",
  version: versionOf("effect"),
  start: () => import("./synod.js").then((all) => all.inMember(role))
})

const cluster = (name: string, inFlight: number, names: number, operations: number): Group => ({
  name,
  unit: "lock and unlock per second",
  basis: "wall",
  operations,
  quickOperations: Math.min(operations, 100),
  expected: String,
  settings: { "in flight": inFlight, names, processes: 3, "election ms": 1_000, "heartbeat ms": 100 },
  implementations: [
    {
      name: "DistributedLock over Raft",
      role: "ours",
      version: versionOf("effect"),
      start: () => import("./synod.js").then(({ connect }) => sections(connect, inFlight, names)())
    },
    ...(inFlight === 1 ? [inMember("leader"), inMember("follower")] : []),
    v3lock(inFlight, names),
    {
      name: "ZooKeeper, recipe for locks",
      role: "external",
      peer: "zookeeper",
      get version() {
        return ZooKeeper.version()
      },
      share: inFlight > names ? 0.5 : 1,
      requires: { installed: ZooKeeper.isInstalled, hint: "ZooKeeper is not installed (Debian: zookeeper)" },
      start: () => import("./zookeeper.js").then(({ connect }) => sections(connect, inFlight, names)())
    },
    {
      name: "npm redlock, three Redis",
      role: "external",
      peer: "redlock",
      get version() {
        return `${versionOf("redlock")}, Redis ${Redis.version()}`
      },
      requires: { installed: Redis.isInstalled, hint: "Redis is not installed (Debian: redis-server)" },
      start: () => import("./redlock.js").then(({ connect }) => sections(connect, inFlight, names)())
    }
  ]
})

/** The lock service of etcd, on three members. */
export const v3lock = (inFlight: number, names: number): Implementation =>
  Etcd.peer(
    "etcd v3lock",
    () => import("./etcd.js").then(({ connect }) => sections(connect, inFlight, names)()),
    inFlight > names ? 0.25 : 1
  )

const inProcess = (name: string, role: Implementation["role"], which: "cohort" | "semaphore"): Implementation => ({
  name,
  role,
  version: versionOf("effect"),
  ...(role === "peer" ? { peer: "effect", share: 0.1 } : {}),
  start: () => import("./handOver.js").then((all) => all[which]())
})

export const lock: Suite = {
  name: "lock",
  about: "distributed locks on three processes",
  usesDisk: true,
  groups: [
    cluster("uncontended", 1, 1, 5_000), // a member runs compiled code from some 5,000 locks on
    cluster("16 names, 16 callers", callers, callers, 4_000),
    cluster("one name, 16 contenders", callers, 1, 2_000),
    {
      name: "hand-over in one process, 16 fibers",
      unit: "hand-overs per second",
      basis: "wall",
      operations: 160_000,
      quickOperations: 16_000,
      expected: String,
      settings: { fibers: callers, "hand-overs a hold": 10_000 },
      implementations: [
        inProcess("DistributedLock, cohort", "ours", "cohort"),
        inProcess("Effect's semaphore, not first come first served", "peer", "semaphore")
      ]
    }
  ]
}
