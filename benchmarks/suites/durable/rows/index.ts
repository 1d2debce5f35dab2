/** Collections and indexes on each store. `--case rows --case find` selects all of these cases. */
import { versionOf } from "../../../harness/Checkout.js"
import type { Group, Implementation, Started } from "../../../harness/Suite.js"
import { requires } from "../../commit/postgres.js"
import { hint, peerVersion } from "../peers.js"
import { inFlight } from "./seats.js"
import type { Store } from "./stores.js"
import type * as Synod from "./synod.js"

const stores: ReadonlyArray<Store> = ["in memory", "on disk", "in PostgreSQL"]

const on = (
  store: Store,
  name: string,
  role: "ours" | "floor",
  start: (synod: typeof Synod) => Promise<Started>
): Implementation => ({
  name,
  role,
  version: versionOf("effect"),
  ...(store === "in PostgreSQL" && { peer: "postgresql", requires }),
  start: () => import("./synod.js").then(start)
})

const common = { isOnRequest: true, expected: String }

const change = (store: Store): Group => ({
  ...common,
  name: `change one of 200,000 rows ${store}`,
  unit: "CPU µs for each change",
  basis: "value",
  operations: 6_000,
  quickOperations: 500,
  settings: { "in flight": inFlight },
  implementations: [
    on(store, "200,000 rows", "ours", (synod) => synod.change(store, 200_000)),
    on(store, "200 rows", "floor", (synod) => synod.change(store, 200))
  ]
})

const overHttp: Group = {
  ...common,
  name: "change one of 200,000 rows over HTTP",
  unit: "requests per second",
  basis: "wall",
  operations: 5_000,
  quickOperations: 500,
  settings: { "in flight": inFlight },
  implementations: [
    ...stores.map((store) => on(store, store, "ours", (synod) => synod.changeOverHttp(store, 200_000))),
    {
      name: "a Durable Object with SQLite in workerd",
      role: "peer",
      peer: "workerd",
      get version() {
        return peerVersion("workerd")
      },
      requires: { installed: () => peerVersion("workerd") !== "", hint },
      start: () => import("./workerd.js").then(({ start }) => start(200_000))
    }
  ]
}

const heap: Group = {
  ...common,
  name: "an actor with a million rows",
  unit: "MB of heap at its peak",
  basis: "value",
  operations: 1_000_000,
  quickOperations: 10_000,
  atMost: { warmups: 0, rounds: 1 },
  expected: (n) => String(n * (n - 1) / 2),
  settings: { "in flight": inFlight },
  implementations: stores.slice(1).map((store) => on(store, store, "ours", (synod) => synod.heap(store)))
}

const find = (store: Store): Group => ({
  ...common,
  name: `find 50 of 500,000 actors ${store}`,
  unit: "ms for each query",
  basis: "value",
  operations: 100,
  quickOperations: 20,
  limitMinutes: 15,
  settings: { "in flight": 1 },
  implementations: [
    on(store, "500,000 actors", "ours", (synod) => synod.find(store, 500_000)),
    on(store, "5,000 actors", "floor", (synod) => synod.find(store, 5_000))
  ]
})

export const rowGroups: ReadonlyArray<Group> = [...stores.map(change), overHttp, heap, ...stores.map(find)]
