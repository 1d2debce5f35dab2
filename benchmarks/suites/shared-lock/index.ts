/**
 * `DistributedLock` whose log is in etcd or in PostgreSQL, compared with the lock recipe of the same engine.
 */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import * as Postgres from "../commit/postgres.js"
import type { Client } from "../lock/Client.js"
import { callers } from "../lock/Client.js"
import { v3lock } from "../lock/index.js"
import { sections } from "../lock/workload.js"
import * as Etcd from "../replicated/etcd.js"

/** The node keeps the lock for a moment, and passes it on between its own callers. */
const cohort = { cohort: 1_000 }
const withCohort = "the same with a cohort"

/** As many callers as names. */
const overLog = (
  name: string,
  requires: NonNullable<Implementation["requires"]>,
  names: number,
  connect: (clients: typeof import("./overLog.js")) => Promise<Client>
): Implementation => ({
  name,
  role: "ours",
  version: versionOf("effect"),
  requires,
  start: () => import("./overLog.js").then((clients) => sections(() => connect(clients), names, names)())
})

const byHand = (
  name: string,
  role: Implementation["role"],
  names: number,
  connect: (clients: typeof import("./advisory.js")) => Promise<Client>
): Implementation => ({
  name,
  role,
  get version() {
    return Postgres.version()
  },
  requires: Postgres.requires,
  start: () => import("./advisory.js").then((clients) => sections(() => connect(clients), names, names)())
})

const inPostgres = (name: string, names: number): Group => ({
  name,
  unit: "lock and unlock per second",
  basis: "wall",
  operations: 1_500,
  quickOperations: 200,
  expected: String,
  settings: { "in flight": names, names, fsync: "on" },
  implementations: [
    overLog("DistributedLock over PostgreSQL", Postgres.requires, names, ({ connectPostgres }) => connectPostgres()),
    overLog(withCohort, Postgres.requires, names, ({ connectPostgres }) => connectPostgres(cohort)),
    byHand("fencing column and pg_advisory_lock of PostgreSQL", "peer", names, ({ connect }) => connect()),
    byHand("two commits by hand on PostgreSQL", "floor", names, ({ connectRows }) => connectRows())
  ]
})

export const sharedLock: Suite = {
  name: "shared-lock",
  about: "locks with their log in PostgreSQL or etcd",
  usesDisk: true,
  groups: [
    {
      name: "one caller, etcd",
      unit: "lock and unlock per second",
      basis: "wall",
      operations: 1_500,
      quickOperations: 50,
      expected: String,
      settings: { "in flight": 1, names: 1, members: 3 },
      implementations: [
        overLog("DistributedLock over etcd", Etcd.requires, 1, ({ connectEtcd }) => connectEtcd()),
        overLog(withCohort, Etcd.requires, 1, ({ connectEtcd }) => connectEtcd(cohort)),
        v3lock(1, 1)
      ]
    },
    inPostgres("one caller, PostgreSQL", 1),
    inPostgres("16 names, 16 callers, PostgreSQL", callers)
  ]
}
