/**
 * Writes the services of a backup into the shared logs of a schema. Import this file dynamically, since it loads the driver.
 *
 * A row among the logs marks the restore until all is written. No node starts meanwhile (`../storeSchema.ts`), and a
 * repeated restore may delete what it finds.
 */
import * as PgClients from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { buildFresh } from "../../../fibers/Instances.js"
import { reading, type Row, text } from "../../../postgres/columns.js"
import { layerClient } from "../../../postgres/connect.js"
import { restoreLogs } from "../../../services/consensus/internal/shared-log/import.js"
import { failure } from "../../../services/consensus/internal/shared-log/postgres/errors.js"
import { logsOf } from "../../../services/consensus/internal/shared-log/postgres/service.js"
import { idOf } from "../../../services/consensus/internal/shared-log/postgres/statements.js"
import { tablesOf } from "../../../services/consensus/internal/shared-log/postgres/tables.js"
import { configOf } from "../database.js"
import { type Database, defaultSchema, describeDatabase } from "../settings/plan.js"
import { restoreMark } from "../storeSchema.js"
import { ActorArchiveError } from "./error.js"
import type { Manifest } from "./manifest.js"
import { type Bytes, forEachService } from "./states.js"

interface Failure {
  readonly message: string
}

/** `importActors` runs its argument as soon as it has found their store empty, and has marked that itself. */
export const restoreIntoPostgres = (
  database: Database,
  { manifest, sha256 }: { readonly manifest: Manifest; readonly sha256: string },
  file: Bytes,
  importActors: (onBegun: Effect.Effect<void, Failure>) => Effect.Effect<void, Failure>
): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    const { schema = defaultSchema } = database
    const { entry, lease, log, piece, snapshot } = tablesOf(schema)
    const sql = (yield* PgClients.PgClient).withoutTransforms()
    const run = (statement: string, ...values: Array<string | number>) =>
      Effect.asVoid(Effect.mapError(sql.unsafe(statement, values), failure))
    const namesOf = (condition: string) =>
      reading(
        sql.unsafe<Row>(`SELECT name FROM ${log} WHERE ${condition} LIMIT 1`, [restoreMark]),
        (rows) => rows.map((row) => text(row, "name"))
      )
    const { service } = yield* logsOf({ schema, startTimeout: 0, timeout: "1 minute" })
    const [unfinished] = yield* namesOf("id = $1")
    if (unfinished === undefined && (yield* namesOf("id <> $1 AND head > 0")).length > 0) {
      const detail = `a node has already used ${describeDatabase(database)}. Restore into a new schema ` +
        "(--postgres-schema), or stop its nodes and drop this one"
      return yield* new ActorArchiveError({ reason: "NotEmpty", detail })
    }
    const own = `restore of ${sha256}`
    const mark = `INSERT INTO ${log} (id, name) VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET name = excluded.name`
    yield* Effect.catchIf(
      importActors(run(mark, restoreMark, own)),
      (error) => unfinished === own && error instanceof ActorArchiveError && error.reason === "NotEmpty",
      () => Effect.void // the interrupted restore of this file had finished the actors
    )
    for (const table of [entry, lease, piece, snapshot]) yield* run(`DELETE FROM ${table}`)
    yield* run(`DELETE FROM ${log} WHERE id <> $1`, restoreMark)
    yield* forEachService(
      manifest,
      file,
      (header, state) =>
        Effect.flatMap(restoreLogs(service, "synod", header, state), (name) =>
          run(
            `INSERT INTO ${lease} (log, term, candidate, until) VALUES ($1, $2, '', '-infinity')`,
            idOf(name),
            header.term
          ))
    )
    yield* run(`DELETE FROM ${log} WHERE id = $1`, restoreMark)
  }).pipe(
    Effect.scoped,
    Effect.provide(Layer.effectContext(Effect.mapError(buildFresh(layerClient(configOf(database))), failure)))
  )
