/** Workflows of small activities on several engines. `--case workflows` selects all of these cases. */
import { versionOf } from "../../../harness/Checkout.js"
import type { Group, Implementation } from "../../../harness/Suite.js"
import * as Postgres from "../../commit/postgres.js"
import { hint, isInstalled, peerVersion } from "../peers.js"
import { distant, type Store } from "../rows/stores.js"
import { shape } from "./workload.js"

const ours = (start: Implementation["start"]): Implementation => ({
  name: "ActorWorkflows",
  role: "ours",
  version: versionOf("effect"),
  start
})

const embedded = (store: Store): Implementation => ({
  ...ours(async () => (await import("./synod.js")).start(store)),
  requires: Postgres.requires
})

const cluster: Implementation = {
  name: "Effect Cluster",
  role: "peer",
  peer: "cluster",
  share: 0.2,
  version: versionOf("effect"),
  requires: Postgres.requires,
  start: async () => (await import("./cluster.js")).start()
}

const dbosVersion = () => peerVersion("@dbos-inc/dbos-sdk")

const dbos = (store: Store): Implementation => ({
  name: "DBOS",
  role: "external",
  peer: "dbos",
  get version() {
    return dbosVersion()
  },
  requires: {
    installed: () => Postgres.requires.installed() && dbosVersion() !== "",
    hint: "it needs PostgreSQL; npm install @dbos-inc/dbos-sdk in a folder, and name it in BENCH_PEERS"
  },
  start: async () => (await import("./dbos.js")).start(store)
})

const restate: Implementation = {
  name: "Restate, one node",
  role: "external",
  peer: "restate",
  share: 0.5,
  get version() {
    return peerVersion("@restatedev/restate-server")
  },
  requires: { installed: () => isInstalled("@restatedev/restate-server"), hint },
  start: async () => (await import("./http.js")).restate()
}

const workflows = (name: string, implementations: ReadonlyArray<Implementation>): Group => ({
  name: `workflows ${name}`,
  unit: "activities per second",
  basis: "wall",
  operations: 6_400,
  quickOperations: 640,
  expected: String,
  settings: { "in flight": shape.inFlight, "activities of an execution": shape.activities },
  implementations
})

export const workflowGroups: ReadonlyArray<Group> = [
  workflows("in PostgreSQL", [embedded("in PostgreSQL"), cluster, dbos("in PostgreSQL")]),
  workflows(distant, [embedded(distant), dbos(distant)]),
  workflows("on disk", [ours(async () => (await import("./http.js")).synod()), restate])
]
