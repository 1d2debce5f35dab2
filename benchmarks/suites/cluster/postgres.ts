/** Effect's own storage on one PostgreSQL server, which writes each transaction to disk. */
import * as NodeCrypto from "@effect/platform-node/NodeCrypto"
import * as PgClient from "@effect/sql-pg/PgClient"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Snowflake from "effect/cluster/Snowflake"
import * as SqlMessageStorage from "effect/cluster/SqlMessageStorage"
import * as Layer from "effect/Layer"
import type { Started } from "../../harness/Suite.js"
import * as Postgres from "../commit/postgres.js"
import { measured } from "./workload.js"

export const start = async (inFlight: number): Promise<Started> => {
  const server = await Postgres.start({ fsync: true })
  const { host, port, username } = server
  const client = PgClient.layer({ host, port, username, database: "postgres", maxConnections: 32 })
  const storage = SqlMessageStorage.layer.pipe(
    Layer.provide([client, NodeCrypto.layerDigest, ShardingConfig.layerDefaults])
  )
  return measured(Layer.merge(storage, Snowflake.layerGenerator), inFlight, server.stop)
}
