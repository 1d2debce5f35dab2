/** The engine of Effect Cluster with one runner. Its messages and its locks are in one PostgreSQL server with fsync. */
import * as NodeCrypto from "@effect/platform-node/NodeCrypto"
import * as PgClient from "@effect/sql-pg/PgClient"
import { ClusterWorkflowEngine, SingleRunner } from "effect/cluster"
import * as Layer from "effect/Layer"
import type { Started } from "../../../harness/Suite.js"
import * as Postgres from "../../commit/postgres.js"
import { embedded } from "./chain.js"
import { peerConnections } from "./workload.js"

export const start = async (): Promise<Started> => {
  const { host, port, stop, username } = await Postgres.start({ fsync: true })
  const client = PgClient.layer({ host, port, username, database: "postgres", maxConnections: peerConnections })
  const runner = Layer.provide(SingleRunner.layer(), [client, NodeCrypto.layer])
  return embedded(Layer.provide(ClusterWorkflowEngine.layer, runner), stop)
}
