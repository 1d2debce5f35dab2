/** Large states: how snapshots, their transfer and a restart affect the clients of the store. */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import { peer } from "../replicated/etcd.js"
import type { Size } from "./workload.js"

const ours = (size: Size, options: ReadonlyArray<string> = []): Implementation["start"] => async () => {
  const [{ startNodes }, { rounds }] = await Promise.all([import("./nodes.js"), import("./workload.js")])
  return rounds(() => startNodes(options), size)()
}

const onDisk = ["--store", "disk"]

const etcd = (size: Size, options: ReadonlyArray<string> = []): Implementation =>
  peer("etcd, JSON gateway", async () => {
    const [{ startEtcd }, { rounds }] = await Promise.all([import("./etcd.js"), import("./workload.js")])
    return rounds(() => startEtcd(options), size)()
  })

const group = (name: string, puts: number, size: Size, rounds: number): Group => ({
  name,
  unit: "puts per second",
  basis: "wall",
  operations: puts,
  quickOperations: Math.min(puts / 10, 1_000),
  atMost: { warmups: 0, rounds },
  limitMinutes: 60,
  moreIsBetter: ["part of the rate with 10 k keys", "part of the rate while a member catches up"],
  expected: String,
  settings: { "in flight": 256, processes: 3, keys: puts * size.keysPerPut, "value bytes": size.valueBytes },
  implementations: [
    { name: "synod node", role: "ours", version: versionOf("effect"), start: ours(size) },
    {
      name: "synod node --store disk",
      role: "external",
      peer: "disk",
      version: versionOf("lmdb"),
      start: ours(size, onDisk)
    },
    {
      name: "synod node --algorithm multi-paxos",
      role: "external",
      peer: "multi-paxos",
      version: versionOf("effect"),
      start: ours(size, ["--algorithm", "multi-paxos"])
    },
    etcd(size)
  ]
})

const puts = 100_000
const small = (keysPerPut: number): Size => ({ keysPerPut, valueBytes: 100, fewPerPut: 0.1 })

/** The sizes of the published table. */
const brief = { isOnRequest: true, limitMinutes: 5 }

export const state: Suite = {
  name: "state",
  about: "snapshots, transfers and restarts of large states",
  usesDisk: true,
  groups: [
    group("10 k keys", puts, small(0.1), 2),
    group("100 k keys", puts, small(1), 2),
    group("1 M keys", puts, small(10), 1),
    group("10 k values of 100 KB", 1_000, { keysPerPut: 10, valueBytes: 100_000 }, 1),
    { ...group("500 k keys", 20_000, { keysPerPut: 25, valueBytes: 100 }, 1), ...brief },
    { ...group("2 k values of 100 KB", 500, { keysPerPut: 4, valueBytes: 100_000 }, 1), ...brief },
    {
      ...group("10 M keys", puts, small(100), 1),
      isOnRequest: true,
      limitMinutes: 120,
      // more than 1 GiB, which a store in memory refuses, and more than etcd's default quota
      implementations: [
        { name: "synod node --store disk", role: "ours", version: versionOf("lmdb"), start: ours(small(100), onDisk) },
        etcd(small(100), ["--quota-backend-bytes", String(8 * 2 ** 30)])
      ]
    }
  ]
}
