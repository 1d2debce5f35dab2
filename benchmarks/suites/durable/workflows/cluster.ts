/** The engine of Effect Cluster with one runner. Its messages and its locks are in one PostgreSQL server with fsync. */
import * as ClusterWorkflowEngine from "@effect/cluster/ClusterWorkflowEngine"
import * as SingleRunner from "@effect/cluster/SingleRunner"
import * as PgClient from "@effect/sql-pg/PgClient"
import * as Layer from "effect/Layer"
import type { Started } from "../../../harness/Suite.js"
import * as Postgres from "../../commit/postgres.js"
import { embedded } from "./chain.js"
import { peerConnections } from "./workload.js"

export const start = async (): Promise<Started> => {
  const { host, port, stop, username } = await Postgres.start({ fsync: true })
  const client = PgClient.layer({ host, port, username, database: "postgres", maxConnections: peerConnections })
  return embedded(ClusterWorkflowEngine.layer.pipe(Layer.provide(SingleRunner.layer()), Layer.provide(client)), stop)
}
