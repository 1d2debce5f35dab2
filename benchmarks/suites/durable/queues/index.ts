/** The items of one durable queue. `--case "queue items"` selects all of these cases. */
import { versionOf } from "../../../harness/Checkout.js"
import type { Group, Implementation } from "../../../harness/Suite.js"
import { requires } from "../../commit/postgres.js"
import type { Store } from "../rows/stores.js"
import { shape } from "./workload.js"

const ours = (store: Store, hasIds: boolean): Implementation => ({
  name: "PersistedQueue",
  role: "ours",
  version: versionOf("effect"),
  requires,
  start: async () => (await import("./synod.js")).start(store, hasIds)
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

export const queueGroups: ReadonlyArray<Group> = [
  items("in PostgreSQL", [ours("in PostgreSQL", false)]),
  items("with ids in PostgreSQL", [ours("in PostgreSQL", true)])
]
