/** Collections and indexes on each store. `--case rows --case find` selects all of these cases. */
import { versionOf } from "../../../harness/Checkout.js"
import type { Group, Implementation, Started } from "../../../harness/Suite.js"
import { requires } from "../../commit/postgres.js"
import { hint, peerVersion } from "../peers.js"
import { inFlight } from "./seats.js"
import type { Store } from "./stores.js"
import type * as Synod from "./synod.js"

const stores: ReadonlyArray<Store> = ["on disk", "in PostgreSQL"]

const on = (
  store: Store,
  name: string,
  role: "ours" | "floor",
  start: (synod: typeof Synod, part: number) => Promise<Started>
): Implementation => ({
  name,
  role,
  version: versionOf("effect"),
  ...(store === "in PostgreSQL" && { peer: "postgresql", requires }),
  start: async (isQuick) => start(await import("./synod.js"), isQuick ? 0.01 : 1)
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
    on(store, "200,000 rows", "ours", (synod, part) => synod.change(store, 200_000 * part)),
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
    ...stores.map((store) => on(store, store, "ours", (synod, part) => synod.changeOverHttp(store, 200_000 * part))),
    {
      name: "a Durable Object with SQLite in workerd",
      role: "peer",
      peer: "workerd",
      get version() {
        return peerVersion("workerd")
      },
      requires: { installed: () => peerVersion("workerd") !== "", hint },
      start: (isQuick) => import("./workerd.js").then(({ start }) => start(isQuick ? 2_000 : 200_000))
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
  implementations: stores.map((store) => on(store, store, "ours", (synod) => synod.heap(store)))
}

const find = (store: Store): Group => ({
  ...common,
  name: `find 50 of 50,000 actors ${store}`,
  unit: "ms for each query",
  basis: "value",
  operations: 100,
  quickOperations: 20,
  settings: { "in flight": 1 },
  implementations: [
    on(store, "50,000 actors", "ours", (synod, part) => synod.find(store, 50_000 * part)),
    on(store, "500 actors", "floor", (synod) => synod.find(store, 500))
  ]
})

export const rowGroups: ReadonlyArray<Group> = [...stores.map(change), overHttp, heap, ...stores.map(find)]
