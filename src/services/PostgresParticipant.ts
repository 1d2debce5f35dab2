/**
 * A PostgreSQL database as a participant of `TwoPhaseCommit`. Its part of a transaction is any SQL, which is prepared
 * with `PREPARE TRANSACTION`.
 *
 * Guarantee: prepared work survives crashes of the node and of the server, keeps its locks, and ends as the coordinator
 * decides. After a crash, the restarted node rolls back what it had prepared without promising to commit it.
 * Requirements: `max_prepared_transactions` above 0, which is not PostgreSQL's default, and the package `@effect/sql`
 * with a client for PostgreSQL. Because of this package, import the module by its path.
 * Connections: the work uses the pool of the client. The participant opens up to four more, which end branches.
 * Non-goals: isolation beyond that of PostgreSQL for the rows of each database.
 * Source: the PostgreSQL manual, "PREPARE TRANSACTION" and "pg_prepared_xacts".
 *
 * @example
 * ```ts
 * import { SqlClient } from "@effect/sql"
 * import { Effect } from "effect"
 * import { TwoPhaseCommit } from "synod"
 * import * as PostgresParticipant from "synod/services/PostgresParticipant"
 *
 * const program = Effect.gen(function*() {
 *   const sql = yield* SqlClient.SqlClient
 *   const stock = yield* PostgresParticipant.make({
 *     id: "stock",
 *     owner: "a",
 *     work: (item: string) => sql`UPDATE stock SET left = left - 1 WHERE item = ${item}`
 *   })
 *   return TwoPhaseCommit.layer({ node: "a", nodes: ["a"], participants: [stock] })
 * })
 * ```
 *
 * @since 0.1.0
 */
import * as SqlClient from "@effect/sql/SqlClient"
import type { SqlError } from "@effect/sql/SqlError"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { codeOf, quoted, reasonOf, server, unquoted } from "../postgres/sql.js"
import type { Participant, TxId } from "./AtomicCommit.js"
import { Transient, VoteNo } from "./AtomicCommit.js"
import { backendOf, code, prepare, preparing } from "./internal/commit/postgres/branch.js"
import { make as branchNames, maxBytes } from "./internal/commit/postgres/branchNames.js"
import type { Access } from "./internal/commit/postgres/connections.js"
import { accessOf } from "./internal/commit/postgres/connections.js"

/**
 * The server does not support prepared transactions: its `max_prepared_transactions` is 0.
 *
 * @since 0.1.0
 * @category errors
 */
export class PreparedTransactionsDisabled extends Data.TaggedError("PreparedTransactionsDisabled")<{
  readonly database: string
}> {
  override get message(): string {
    return `the server of database ${JSON.stringify(this.database)} prepares no transactions: set ` +
      "max_prepared_transactions to as many as may be in progress at a time, and restart it"
  }
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Options<in P> {
  /** The name of the participant. It must be unique at its node, and the same after a restart. */
  readonly id: string
  /**
   * The node that hosts the participant. No other node may use the same name and id on this server, because each node
   * rolls back unfinished work with its own name.
   */
  readonly owner: string
  /**
   * Executes the work with the client of the participant. Its statements run in the transaction that is then prepared.
   * A failure is a vote for abort. Return "ReadOnly" if nothing was written; work that has written or locked a row is
   * prepared nevertheless. Any other result is ignored. The work must not end its transaction, or use a client of
   * another database.
   */
  readonly work: (payload: P, tx: TxId) => Effect.Effect<unknown, unknown>
}

/**
 * Creates the participant. Fails if the server does not answer, or does not support prepared transactions.
 *
 * @example
 * ```ts
 * import { PgClient } from "@effect/sql-pg"
 * import { SqlClient } from "@effect/sql"
 * import { Effect, Redacted } from "effect"
 * import * as PostgresParticipant from "synod/services/PostgresParticipant"
 *
 * const ledger = Effect.gen(function*() {
 *   const sql = yield* SqlClient.SqlClient
 *   return yield* PostgresParticipant.make({
 *     id: "ledger",
 *     owner: "a",
 *     // a statement that fails, such as one that breaks a constraint, aborts the transaction at all participants
 *     work: (entry: { account: string; cents: number }) => sql`INSERT INTO ledger ${sql.insert(entry)}`
 *   })
 * })
 * ledger.pipe(Effect.provide(PgClient.layer({ url: Redacted.make("postgres://app@localhost/bank") })))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <P>(
  options: Options<P>
): Effect.Effect<Participant<P>, PreparedTransactionsDisabled | SqlError, SqlClient.SqlClient> =>
  Effect.gen(function*() {
    const client = yield* SqlClient.SqlClient
    const sql = client.withoutTransforms()
    const [settings] = yield* sql<{ readonly database: string; readonly most: string; readonly role: string }>`
      SELECT current_database() AS database, current_setting('max_prepared_transactions') AS most, current_user AS role`
    if (settings === undefined || Number(settings.most) === 0) {
      return yield* new PreparedTransactionsDisabled({ database: settings?.database ?? "" })
    }
    const access = accessOf(client)
    yield* Effect.ignore(access.examine) // the first branch tries again
    return participant(access, settings.role, options)
  })

const participant = <P>(access: Access, role: string, { id, owner, work }: Options<P>): Participant<P> => {
  const names = branchNames(owner, id)
  /** The branches that PostgreSQL has prepared, and that have not ended. */
  const prepared = new Set<TxId>()
  /** The branches whose connection broke during the preparation, with the backend that may still complete it. */
  const unsure = new Map<TxId, string>()

  /** Why the last attempt to end a branch failed. */
  let problem: string | undefined

  /** Warns once for each cause, because the caller repeats the attempt in silence. */
  const report = (name: string, { reason }: Transient): Effect.Effect<void> => {
    if (reason === problem) return Effect.void
    problem = reason
    return Effect.logWarning(`PostgreSQL cannot end the prepared transaction ${name} yet: ${reason}`)
  }

  /** Ends a branch. Returns whether it existed. */
  const end = (command: "COMMIT" | "ROLLBACK", tx: TxId): Effect.Effect<boolean, Transient> =>
    Effect.exists(names.all(tx), (name) =>
      Effect.matchEffect(endPrepared(access, command, name), {
        onSuccess: () => Effect.succeed(true),
        onFailure: (error) =>
          codeOf(error) === code.undefinedObject ? Effect.succeed(false) : Effect.fail(transient(error))
      })).pipe(
        Effect.tapBoth({
          onFailure: (error) => report(names.of(tx), error),
          onSuccess: () => Effect.sync(() => problem = undefined)
        })
      )

  const commit = (tx: TxId): Effect.Effect<void, Transient> =>
    Effect.flatMap(end("COMMIT", tx), (isThere) => {
      access.ended(names.of(tx))
      return prepared.delete(tx) && !isThere ? Effect.logWarning(vanished(names.of(tx))) : Effect.void
    })

  const abort = (tx: TxId): Effect.Effect<void, Transient> =>
    Effect.suspend(() => {
      const stopped = unsure.has(tx)
        ? terminate(access, `${backendOf("pid", "xact_start")} = $1`, unsure.get(tx))
        : Effect.void
      return Effect.map(Effect.zipRight(stopped, end("ROLLBACK", tx)), () => {
        access.ended(names.of(tx))
        unsure.delete(tx)
        prepared.delete(tx)
      })
    })

  /** The preparations that a former process of this node started, and that may still run. */
  const leftRunning = Effect.map(
    access.run(
      "SELECT pid, query FROM pg_stat_activity WHERE datname = current_database() AND state = 'active' AND query LIKE $1",
      `${preparing}%`
    ),
    (rows) => rows.filter(({ query }) => names.txOf(unquoted(String(query).slice(preparing.length))) !== undefined)
  )

  return {
    id,
    prepare: (tx, payload) => {
      const name = names.of(tx)
      if (Buffer.byteLength(name) > maxBytes) {
        return Effect.fail(new VoteNo({ reason: `PostgreSQL accepts names of at most ${maxBytes} bytes, got ${name}` }))
      }
      const onUnsure = (backend: string) => unsure.set(tx, backend)
      return prepare(access, { name, tx, role, work: Effect.suspend(() => work(payload, tx)), onUnsure }).pipe(
        Effect.tap((answer) => Effect.sync(() => answer === "Prepared" ? prepared.add(tx) : access.ended(name))),
        Effect.tapError(() =>
          unsure.has(tx) ? Effect.orDie(Effect.retry(abort(tx), patience)) : Effect.sync(() => access.ended(name))
        )
      )
    },
    commit,
    abort,
    recover: Stream.unwrap(
      Effect.gen(function*() {
        yield* access.examine
        const left = yield* leftRunning
        if (left.length > 0) yield* terminate(access, "pid = ANY($1::int[])", left.map(({ pid }) => pid))
        const rows = yield* access.run(
          `SELECT standby, gid FROM ${server} LEFT JOIN pg_prepared_xacts ON database = current_database() AND gid LIKE 'synod%'`
        )
        const all = rows.flatMap(({ gid }) => names.txOf(String(gid)) ?? [])
        for (const tx of all) {
          prepared.add(tx)
          access.found(names.of(tx), tx)
        }
        return Stream.fromIterable(all)
      }).pipe(Effect.mapError((error) => error instanceof Transient ? error : transient(error)))
    )
  }
}

/** A branch that version 0.1.0 or 0.2.0 prepared belongs to the role that its work had set, and is ended as that role. */
const endPrepared = (access: Access, command: string, name: string): Effect.Effect<unknown, SqlError> => {
  const statement = `${command} PREPARED ${quoted(name)}`
  return Effect.catchIf(access.run(statement), (error) => codeOf(error) === code.notAllowed, (error) =>
    Effect.flatMap(
      access.run("SELECT owner FROM pg_prepared_xacts WHERE gid = $1", name),
      ([row]) => typeof row?.["owner"] === "string" ? access.runAs(row["owner"], statement) : Effect.fail(error)
    ))
}

/** The delay between attempts to roll back a branch: 50 ms, doubling up to 1 second. */
const patience = Schedule.union(Schedule.exponential(50), Schedule.spaced(1_000))

/** Terminates backends, and returns when they have ended. */
const terminate = (access: Access, which: string, value: unknown): Effect.Effect<void, Transient> =>
  access.run(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE ${which}`, value).pipe(
    Effect.mapError(transient),
    Effect.flatMap((rows) =>
      rows.length === 0
        ? Effect.void
        : Effect.fail(new Transient({ reason: "PostgreSQL is still closing a connection" }))
    ),
    Effect.retry({ schedule: Schedule.spaced(20), times: 250 })
  )

const vanished = (name: string): string =>
  `PostgreSQL has no prepared transaction ${name}, which was to be committed. Either it was committed and the answer was lost, or somebody else ended it: then check its data.`

const transient = (cause: SqlError): Transient => new Transient({ reason: reasonOf(cause), cause })
