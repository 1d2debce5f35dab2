/** Verifies, reads and restores a backup of an application, and recovers a database. */
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import process from "node:process"
import { nameOf } from "../../../cluster/input/files.js"
import type { ActorArchiveError } from "../../../cluster/internal/backup/error.js"
import { openBackup } from "../../../cluster/internal/backup/open.js"
import { databaseOf, planOf } from "../../../cluster/internal/settings/plan.js"
import { InvalidSettings, type Name } from "../../../cluster/internal/settings/settings.js"
import { asVariables, read, writtenAs, writtenIn } from "../../../cluster/internal/settings/written.js"
import { nestingOf, otherOwnerOf } from "../../../cluster/internal/storeFolder.js"
import { variableIn } from "../../../core/internal/settingText.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import { fieldsOf, linesOf, summaryOf } from "./archives.js"
import { report } from "./report.js"
import type { Target } from "./restoreTarget.js"
import { word } from "./text.js"

interface OfFile {
  readonly file: string
  readonly json: boolean
}

/** A file that cannot be opened is a mistake in the command. One that is no whole backup has failed the check. */
const problemOf = (file: string) => ({ message, reason }: ActorArchiveError) =>
  reason === "File" ? new BadInput({ message }) : new CheckFailed({ message: `${nameOf(file)}: ${message}` })

const check = (file: string, use: "once" | "repeatedly") =>
  Effect.gen(function*() {
    const pieces = yield* openBackup(file, "application", use)
    return { pieces, summary: yield* summaryOf(pieces) }
  }).pipe(Effect.mapError(problemOf(file)))

export const verify = ({ file, json }: OfFile) =>
  Effect.map(check(file, "once"), ({ summary }) => report(json, fieldsOf(file, summary), linesOf(file, summary)))

export const states = ({ file, ...query }: OfFile & { readonly type: string; readonly id: string | undefined }) =>
  Effect.gen(function*() {
    const { printStates } = yield* Effect.promise(() => import("./states.js"))
    yield* printStates(yield* openBackup(file, "application", "repeatedly"), query)
  }).pipe(Effect.mapError((error) => error._tag === "ActorArchiveError" ? problemOf(file)(error) : error))

const pauseNotice =
  "Jobs, reminders, workflows and queue items wait for `synod actors resume-store`. `synod actors due` lists them."

const inboxNotice = "Work that has ended since the backup repeats its changes to your tables when you resume, and " +
  "rows that have left the SQL inbox since then are lost. Restore those tables to the same time first, or discard that work."

export const restore = ({ file, json, ...given }: OfFile & Target) =>
  Effect.gen(function*() {
    const plan = yield* planFor(given)
    const nesting = plan.store._tag === "Postgres" ? undefined : nestingOf(plan.store.data)
    if (nesting !== undefined) return yield* new BadInput({ message: nesting })
    const { pieces, summary } = yield* check(file, "repeatedly") // a damaged file leaves nothing behind
    if (plan.store._tag !== "Postgres" && plan.cluster === summary.cluster) {
      const message = `the backup is of the cluster ${word(plan.cluster)}; give the new one another name with ` +
        "--cluster or SYNOD_CLUSTER, so that no old node can connect to it"
      return yield* new BadInput({ message })
    }
    const owner = plan.store._tag === "Postgres" ? undefined : otherOwnerOf({ ...plan, data: plan.store.data })
    if (owner !== undefined) return yield* new CheckFailed({ message: `${file} was not restored: ${owner}` })
    // the other actions start faster without the stores
    const { fill } = yield* Effect.promise(() => import("./fill.js"))
    yield* fill(plan, pieces, summary).pipe(
      Effect.provideService(References.MinimumLogLevel, "None"),
      Effect.mapError((error) => {
        // the advice of such an error is for a node that starts
        const reason = error instanceof InvalidSettings
          ? `${error.problems[0]?.split(": ")[0]}; a restore needs a new folder`
          : error.message
        return new CheckFailed({ message: `${file} was not restored: ${reason}` })
      })
    )
    const { cluster, id, store } = plan
    const isPaused = summary.partitions > 0
    report(json, { ...fieldsOf(file, summary), paused: isPaused }, [
      ...linesOf(file, summary),
      store._tag === "Postgres"
        ? `It is restored into ${databaseOf(store)}. Start the hosts.`
        : `It is restored. Start one node with SYNOD_DATA=${word(store.data)} SYNOD_ID=${word(id)} ` +
          `SYNOD_CLUSTER=${word(cluster)}. Further nodes join it with that SYNOD_CLUSTER and empty folders. ` +
          "All nodes of a cluster, this one too, need SYNOD_PEERS and SYNOD_JOIN=true.",
      ...summary.mayRepeatSqlChanges ? [inboxNotice] : [],
      ...isPaused ? [pauseNotice] : []
    ])
  })

export const recover = ({ json, ...given }: Pick<OfFile & Target, "json" | "postgresSchema" | "postgresUrl">) =>
  Effect.gen(function*() {
    const unnamed = new BadInput({ message: "name the database with --postgres-url or SYNOD_POSTGRES_URL" })
    if ((given.postgresUrl ?? variableIn(process.env, "SYNOD_POSTGRES_URL")) === undefined) return yield* unnamed
    const { store } = yield* planFor({ ...given, data: undefined, id: undefined, cluster: undefined })
    if (store._tag !== "Postgres") return yield* unnamed
    const { recoverDatabase } = yield* Effect.tryPromise({
      try: () => import("../../../durable/actors/internal/actor-node/recovery.js"),
      catch: (cause) => new CheckFailed({ message: `install the peer dependency @effect/sql-pg: ${String(cause)}` })
    })
    const isPaused = yield* recoverDatabase(store).pipe(
      Effect.provideService(References.MinimumLogLevel, "None"),
      Effect.mapError(({ message }) => new CheckFailed({ message: `cannot recover ${databaseOf(store)}: ${message}` }))
    )
    report(json, { paused: isPaused }, [
      `The store in ${databaseOf(store)}, is ready. Start the hosts.`,
      ...isPaused ? [pauseNotice] : []
    ])
  })

/** An option for one kind of store hides the variables of the other kind, which may name the source of a move. */
const planFor = (given: Target) =>
  Effect.gen(function*() {
    const names: ReadonlyArray<Name> = [
      ...given.postgresUrl === undefined
        ? ["data", "id", "cluster", "algorithm", "pbftKeyFile", "pbftPublicKeys"] as const
        : [],
      ...given.data === undefined ? ["postgresUrl", "postgresSchema"] as const : []
    ]
    const flags = read(writtenAs(given))
    const variables = read(writtenIn(process.env, names.filter((name) => flags.origins[name] === undefined)))
    const problems = [...flags.problems, ...variables.problems]
    if (problems.length > 0) return yield* new BadInput({ message: problems.join("; ") })
    const has = (name: keyof Target) => (flags.texts[name] ?? variables.texts[name]) !== undefined
    if (!has("data") && !has("postgresUrl")) {
      return yield* new BadInput({ message: "name the new store with --data or --postgres-url" })
    }
    // a host on loopback needs no secret, and this one never listens
    const listen = has("postgresUrl") ? "127.0.0.1:0" : undefined
    const { cluster, data, id, postgresSchema, postgresUrl } = flags.texts
    const plan = planOf({ cluster, data, id, postgresSchema, postgresUrl, listen }, asVariables(variables.texts), {
      freshName: "restore"
    })
    return plan instanceof InvalidSettings ? yield* new BadInput({ message: plan.problems.join("; ") }) : plan
  })
