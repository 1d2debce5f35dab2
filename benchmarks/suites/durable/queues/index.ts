/** The items of one durable queue, and tasks. `--case "queue items"` and `--case "tasks by"` select these cases. */
import { versionOf } from "../../../harness/Checkout.js"
import type { Group, Implementation } from "../../../harness/Suite.js"
import { requires } from "../../commit/postgres.js"
import { peerVersion } from "../peers.js"
import { distant, type Store } from "../rows/stores.js"
import type { Way } from "./tasks.js"
import { shape } from "./workload.js"

const ours = (store: Store, hasIds: boolean): Implementation => ({
  name: "PersistedQueue",
  role: "ours",
  version: versionOf("effect"),
  requires,
  start: async () => (await import("./synod.js")).start(store, hasIds)
})

const graphileVersion = () => peerVersion("graphile-worker")

const graphile = (store: Store, isBatching: boolean): Implementation => ({
  name: isBatching ? "graphile-worker with batching" : "graphile-worker",
  role: "external",
  peer: "graphile",
  get version() {
    return graphileVersion()
  },
  requires: {
    installed: () => requires.installed() && graphileVersion() !== "",
    hint: "it needs PostgreSQL; npm install graphile-worker in a folder, and name it in BENCH_PEERS"
  },
  start: async () => (await import("./graphile.js")).start(store, isBatching)
})

const items = (name: string, implementations: ReadonlyArray<Implementation>): Group => ({
  name: `queue items ${name}`,
  unit: "items per second",
  basis: "wall",
  operations: 4_000,
  quickOperations: 128,
  expected: String,
  settings: shape,
  implementations
})

const besideGraphile = (store: Store): Group =>
  items(store, [ours(store, false), graphile(store, false), graphile(store, true)])

const tasks = (way: Way, store: Store): Group => {
  const task: Implementation = {
    name: "Task",
    role: "ours",
    version: versionOf("effect"),
    requires,
    start: async () => (await import("./tasks.js")).start(store, way)
  }
  const group = items(store, [task, graphile(store, false), graphile(store, true)])
  return { ...group, name: `tasks by ${way} ${store}`, unit: "tasks per second" }
}

export const queueGroups: ReadonlyArray<Group> = [
  besideGraphile("in PostgreSQL"),
  besideGraphile(distant),
  items("with ids in PostgreSQL", [ours("in PostgreSQL", true)]),
  tasks("call", "in PostgreSQL"),
  tasks("INSERT", "in PostgreSQL"),
  tasks("addTasks", "in PostgreSQL")
]
