/** Opens a database for `synod actors recover`. Import this file dynamically, since it loads the driver. */
import * as PgClients from "@effect/sql-pg/PgClient"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { SqlClient } from "effect/sql/SqlClient"
import { ActorArchiveError } from "../../../../cluster/internal/backup/error.js"
import { markLogsCopied } from "../../../../cluster/internal/backup/postgresCopy.js"
import { marginMillis, perSecond, reachedAt, slowClock } from "../../../../cluster/internal/backup/tokens.js"
import { built } from "../../../../cluster/internal/foundation.js"
import { defaultSchema, type Plan } from "../../../../cluster/internal/settings/plan.js"
import * as Network from "../../../../network/Network.js"
import { layerClient } from "../../../../postgres/connect.js"
import { identifier } from "../../../../postgres/sql.js"
import { isUnused } from "../../../../protocols/durable-actors/Imports.js"
import * as PostgresActorStore from "../../PostgresActorStore.js"
import { type Failure, viewOf } from "../stores/archive/access.js"
import { recover } from "../stores/archive/recover.js"
import { failure } from "../stores/postgres/store.js"
import { exists, startFailure } from "../stores/postgres/tables.js"
import { ActorStore, ActorStoreError } from "../stores/types.js"

/**
 * The state machines of a `ClusterNode` have their own notes about the server. Those of its accepted runs refuse nothing.
 * The terms of their leaders are fencing tokens, so they jump.
 */
const recoverMachines = (sql: SqlClient, schema: string) =>
  Effect.gen(function*() {
    yield* markLogsCopied(sql, schema)
    yield* sql.unsafe(`DELETE FROM ${identifier(schema)}.piece WHERE log = 0 AND data NOT LIKE '#server/%'`)
    const term = reachedAt(yield* Clock.currentTimeMillis, perSecond.term)
    yield* sql.unsafe(`UPDATE ${identifier(schema)}.lease SET term = greatest(term + 1, ${term})`)
  }).pipe(Effect.mapError(failure))

const hasRows = (sql: SqlClient, statement: string, ...values: ReadonlyArray<string>) =>
  Effect.mapBoth(sql.unsafe(statement, values), { onFailure: failure, onSuccess: (rows) => rows.length > 0 })

/** Without durable actors, only the leases of the logs show that nodes run. */
const checkStopped = (sql: SqlClient, schema: string) =>
  Effect.gen(function*() {
    if (
      !(yield* hasRows(sql, `SELECT 1 FROM ${identifier(schema)}.lease WHERE until > clock_timestamp() LIMIT 1`))
    ) return
    const detail = "nodes are running on this store. Stop all of them, wait 15 seconds, and run this command again"
    return yield* new ActorArchiveError({ reason: "InUse", detail })
  })

/** The new fencing tokens follow from the clock of this machine. */
const checkClock = (sql: SqlClient) =>
  Effect.gen(function*() {
    const latest = (yield* Clock.currentTimeMillis) + marginMillis
    if (!(yield* hasRows(sql, `SELECT 1 WHERE now() > to_timestamp(${latest / 1_000})`))) return
    return yield* new ActorStoreError({ detail: slowClock("that of the database") })
  })

/**
 * Returns whether it has paused durable actors. It creates no store, because the operator would then believe that the real
 * one is paused.
 */
export const recoverDatabase = (
  { schema = defaultSchema, url }: Extract<Plan["store"], { _tag: "Postgres" }>
): Effect.Effect<boolean, Failure> =>
  Effect.gen(function*() {
    const sql = (yield* PgClients.PgClient).withoutTransforms()
    yield* checkClock(sql)
    const hasLogs = yield* hasRows(sql, "SELECT 1 FROM pg_tables WHERE schemaname = $1 AND tablename = 'piece'", schema)
    if (!(yield* Effect.mapError(exists(sql, schema), startFailure))) {
      if (hasLogs) {
        return yield* Effect.as(Effect.andThen(checkStopped(sql, schema), recoverMachines(sql, schema)), false)
      }
      const detail = "it has no store; check the database and the schema"
      return yield* new ActorArchiveError({ reason: "Unused", detail })
    }
    const layer = PostgresActorStore.layer({ node: "recovery", schema, startTimeout: 0 })
    const store = yield* built(ActorStore, Layer.provide(layer, Network.layerMemory()))
    // after a recovery, it would pass for a store that has been served
    if (isUnused((yield* viewOf(store)).partitions)) {
      const detail = "no host has served its store, and no restore has filled it; check the database and the schema"
      return yield* new ActorArchiveError({ reason: "Unused", detail })
    }
    yield* recover(store)
    if (hasLogs) {
      yield* recoverMachines(sql, schema)
    }
    return true
  }).pipe(
    Effect.scoped,
    Effect.provide(
      Layer.catch(layerClient({ url }, 0), (error) => Layer.effect(PgClients.PgClient, Effect.fail(failure(error))))
    )
  )
