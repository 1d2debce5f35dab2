/** The consensus of a node on PostgreSQL: the shared log. Import this file dynamically, since it loads the driver. */
import * as PgClients from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import { reading, type Row, text } from "../../postgres/columns.js"
import { identifier, printable } from "../../postgres/sql.js"
import { nameOf } from "../../services/consensus/internal/shared-log/name.js"
import { OtherApplication } from "../../services/consensus/internal/shared-log/OtherApplication.js"
import { failure } from "../../services/consensus/internal/shared-log/postgres/errors.js"
import { logsOf } from "../../services/consensus/internal/shared-log/postgres/service.js"
import { addressesName, LogGuard } from "../../services/consensus/internal/timelines/LogGuard.js"
import * as LogConsensus from "../../services/consensus/LogConsensus.js"
import { Consensus, type ConsensusService } from "../../services/consensus/ReplicatedStateMachine.js"
import { SharedLog } from "../../services/consensus/SharedLog.js"
import type { LogError } from "../../services/consensus/SharedLogError.js"
import { stretched, usualLostAfter } from "../../services/internal/lostAfter.js"
import { settleLogs } from "./backup/postgresCopy.js"
import { backupNoteIn } from "./backup/postgresNote.js"
import { skippingTokens, timeOfCopy } from "./backup/postgresTokens.js"
import type { StoredNames } from "./backup/take.js"
import { clusterKeyOf, clusterKeyPrefix, ofOtherCluster } from "./clusterName.js"
import { limitsFor, onOwnServices, type ReplicaLimits } from "./consensus.js"
import { connect } from "./database.js"
import { built, type Connections, refusal } from "./foundation.js"
import type { BackupNote } from "./Services.js"
import type { ChooseSchema } from "./settings/choosePlan.js"
import { type Database, defaultSchema, type Plan } from "./settings/plan.js"
import type { InvalidSettings } from "./settings/settings.js"
import * as StoreSchema from "./storeSchema.js"

export const chooseSchema: ChooseSchema<LogError> = (choice, plan, database) =>
  Effect.mapError(StoreSchema.chooseSchema(choice, plan, database), failure)

export const connectionsOf = (
  plan: Plan,
  database: Database
): Effect.Effect<Connections, InvalidSettings | LogError, Scope.Scope> =>
  Effect.catchTag(connect(plan, database, { hasLog: true }), "SqlError", (error) => Effect.fail(failure(error)))

/** After a crash, a node waits 15 seconds for the lease on its name to end. So no lease may be that long. */
const timesFor = (lostAfter: number) => ({
  lease: Math.min(12_000, stretched(3_000, lostAfter)),
  timeout: stretched(5_000, lostAfter)
})

/** The machines of the application serve only after the guard has started. */
export const sharedLogOf = (
  { cluster, id, lostAfter = usualLostAfter }: Plan,
  { schema = defaultSchema }: Database,
  { client }: Connections,
  limits: ReplicaLimits = {}
): Effect.Effect<
  {
    readonly consensus: ConsensusService
    readonly copiedAt: number
    readonly guard: LogGuard
    readonly storedMachines: StoredNames
    readonly backupNote: BackupNote
  },
  InvalidSettings | LogError,
  Scope.Scope
> =>
  Effect.gen(function*() {
    yield* Effect.provide(checkActorStore(schema, cluster), client)
    const { server, service } = yield* Effect.provide(logsOf({ schema, ...timesFor(lostAfter) }), client)
    const sql = (yield* Effect.provide(PgClients.PgClient, client)).withoutTransforms()
    const copiedAt = yield* Effect.mapError(settleLogs(sql, schema), failure)
    const guard = new LogGuard(NodeId.make(id), { ...server, reset: "synod actors recover" })
    // A schema has one set of logs, which records the name of its cluster. If that name chose the logs instead, a node
    // with a misspelt name would begin with an empty state.
    const layer = LogConsensus.layer({
      ...limitsFor(limits, lostAfter),
      node: id,
      cluster: "synod",
      application: cluster
    }).pipe(
      Layer.provide(Layer.succeed(SharedLog, guard.guarding(service)))
    )
    const plain = onOwnServices(
      yield* Effect.mapError(
        built(Consensus, layer),
        (error) => error instanceof OtherApplication ? refusal(ofOtherCluster(error.owner)) : error
      )
    )
    const backupNote = yield* Effect.provide(backupNoteIn(schema), client)
    const jumpedAt = Math.max(copiedAt, (yield* Effect.provide(timeOfCopy(schema), client)) ?? 0)
    const consensus = jumpedAt === 0 ? plain : skippingTokens(plain, jumpedAt)
    return { consensus, copiedAt, guard, backupNote, storedMachines: Effect.provide(machinesIn(schema), client) }
  })

/** The machines of the application that have data, also those that no node runs now. */
const machinesIn = (schema: string) =>
  Effect.gen(function*() {
    const sql = (yield* PgClients.PgClient).withoutTransforms()
    const logs = yield* reading(
      sql.unsafe<Row>(`SELECT name FROM ${identifier(schema)}.log WHERE head > 0 AND name LIKE $1 ESCAPE ''`, [
        printable(nameOf("synod", "%", "commands"))
      ]),
      (rows) => rows.map((row) => String(JSON.parse(JSON.parse(`"${text(row, "name")}"`))[1]))
    )
    return logs.filter((name) => name !== addressesName)
  })

/** A schema of `ActorNode` already has a name. If the log recorded another, no name would be accepted by both. */
const checkActorStore = (schema: string, cluster: string) =>
  Effect.gen(function*() {
    const sql = (yield* PgClients.PgClient).withoutTransforms()
    const table = `${identifier(schema)}.members`
    const found = yield* sql.unsafe("SELECT 1 FROM pg_tables WHERE schemaname = $1 AND tablename = 'members'", [schema])
    if (found.length === 0) return
    const keys = yield* reading(
      sql.unsafe<Row>(`SELECT key FROM ${table} WHERE key LIKE $1`, [`${clusterKeyPrefix}%`]),
      (rows) => rows.map((row) => text(row, "key"))
    )
    const [first] = keys
    if (first === undefined || keys.includes(clusterKeyOf(cluster))) return
    return yield* refusal(ofOtherCluster(decodeURIComponent(first.split("/")[1]!)))
  }).pipe(Effect.catchTag("SqlError", (error) => Effect.fail(failure(error))))
