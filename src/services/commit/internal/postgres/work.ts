/**
 * The statements of the work of a branch. They all run in its transaction, and do not end it.
 *
 * PostgreSQL cannot enforce this: a check that fails at COMMIT needs a query before the work, after which the work
 * could not set its isolation level, and statements after a ROLLBACK would still commit. But in a transaction block only
 * a statement of its own ends the transaction, and no function or procedure can. So its first words tell.
 *
 * @internal
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { SqlClient } from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import type { SqlError } from "effect/sql/SqlError"
import * as Requests from "../../../../fibers/Requests.js"
import { execute, sqlError } from "../../../../postgres/client.js"
import { boolean, onlyRow, reading } from "../../../../postgres/columns.js"
import { VoteNo } from "../../AtomicCommit.js"
import type { Command } from "./commands.js"
import { commandsOf } from "./commands.js"
import { Savepoints } from "./Savepoints.js"
import { type Guard, within, wrap } from "./transactions.js"

/**
 * SQL for a time as a text that no setting changes. The server plans the queries of each branch anew, and takes longer
 * for arithmetic and for `||` than for plain functions.
 */
export const instant = (time: string): string => `encode(timestamptz_send(${time}), 'hex')`

/**
 * A column that says whether the transaction has written or locked a row. Writes to temporary tables cannot be prepared,
 * and do not count.
 */
export const written = `txid_current_if_assigned() IS NOT NULL AND (pg_my_temp_schema() = 0 OR EXISTS (
  SELECT FROM pg_locks JOIN pg_class ON oid = relation
  WHERE pid = pg_backend_pid() AND mode <> 'AccessShareLock' AND relpersistence <> 't'
    AND relnamespace <> 'pg_catalog'::regnamespace
)) AS written`

const ends = /^(COMMIT|END|ABORT|PREPARE TRANSACTION '|ROLLBACK(?! (WORK |TRANSACTION )?TO )) /
const writes = /^(INSERT|UPDATE|DELETE|MERGE) /
/** These write nothing, and may come before SET TRANSACTION. */
const controls = /^(SET|RESET|SHOW|LOCK|BEGIN|START|SAVEPOINT|RELEASE|ROLLBACK) /
const setsSession = /^SET (?!LOCAL |TRANSACTION |CONSTRAINTS )/

/** These cannot be made local, and only the role is restored. A call of `set_config` counts unless it plainly ends with `true`. */
const resets = /^RESET (?!ROLE |SESSION AUTHORIZATION )/
const configures = /\bset_config\s*\((?!'role'|[^()]*,\s*true\s*\))/i

/** The work to which a fiber belongs. */
class Current extends Context.Service<Current, { readonly client: SqlClient; readonly connection: Connection }>()(
  "synod/PostgresParticipant/Work"
) {}
Requests.addService(Current)

/**
 * Makes `reserve` return the connection of the branch within its work, because statements on another one would commit by
 * themselves. The client has no hook for this, so its field is replaced.
 */
export const redirectReserve = (client: SqlClient): void => {
  const { reserve } = client
  Reflect.set(
    client,
    "reserve",
    Effect.flatMap(
      Effect.serviceOption(Current),
      (work) => Option.isSome(work) && work.value.client === client ? Effect.succeed(work.value.connection) : reserve
    )
  )
}

export class Work {
  /** Whether a statement may have changed a setting for the next user of the connection. */
  hasChangedSession = false
  /** Why the branch must not be prepared, also if the work catches the error. */
  private refusal: string | undefined
  private hasWritten = false
  /** Whether a statement has succeeded since PostgreSQL was asked for writes. */
  private isUnchecked = false
  /** Whether an inner transaction has undone statements of other fibers. */
  private isOverlapped = false
  private readonly savepoints: Savepoints

  constructor(private readonly client: SqlClient, private readonly connection: Connection) {
    this.savepoints = new Savepoints(client)
  }

  /** Whether a statement that succeeded may have written. After one that failed, PostgreSQL no longer tells. */
  get mayHaveWritten(): boolean {
    return this.hasWritten || this.isUnchecked
  }

  /** `outcome` waits for the end of the branch, and returns whether it has committed. */
  run<A, E>(work: Effect.Effect<A, E>, outcome: Effect.Effect<boolean>): Effect.Effect<A, E | VoteNo> {
    const guard: Guard = (text, send) => this.guard(text, send)
    return within({
      client: this.client,
      connection: this.connection,
      outcome,
      guard,
      refuse: (reason) => this.refusal ??= reason
    }, Effect.provideService(work, Current, { client: this.client, connection: wrap(this.connection, guard) })).pipe(
      Effect.tap(() => {
        const reason = this.refusal ?? (this.isOverlapped && this.mayHaveWritten ? overlapped : undefined)
        return reason === undefined ? Effect.void : new VoteNo({ reason })
      }),
      // a fiber that outlives the work would write in the transaction of the next user of the connection
      Effect.ensuring(Effect.sync(() => this.refusal = "the work of the participant has ended"))
    )
  }

  private guard<A>(text: string, send: (text: string) => Effect.Effect<A, SqlError>): Effect.Effect<A, SqlError> {
    return Effect.suspend(() => {
      const commands = commandsOf(text)
      // the setting of the server is not known here
      const ending = [...commands, ...text.includes("\\'") ? commandsOf(text, false) : []].find(({ words }) =>
        ends.test(words)
      )
      if (ending !== undefined) this.refusal ??= endsItself(ending)
      if (this.refusal !== undefined) return Effect.fail(sqlError(this.refusal))
      this.hasChangedSession ||= configures.test(text) || commands.some(({ words }) => resets.test(words))
      const checks = Effect.andThen(this.checkWrites(), this.checkSavepoints(commands[0]))
      return Effect.map(Effect.andThen(checks, send(local(text, commands))), (result) => {
        this.hasWritten ||= commands.some(({ words }) => writes.test(words))
        this.isUnchecked ||= commands.some(({ words }) => !controls.test(words))
        return result
      })
    })
  }

  private checkSavepoints(first: Command | undefined): Effect.Effect<void> {
    return Effect.map(this.savepoints.see(first?.words ?? ""), (undoesOthers) => {
      this.isOverlapped ||= undoesOthers
    })
  }

  /** Asks before the next statement, which may fail. */
  private checkWrites(): Effect.Effect<void> {
    if (this.hasWritten || !this.isUnchecked) return Effect.void
    this.isUnchecked = false
    return reading(execute(this.connection, `SELECT ${written}`), (rows) => boolean(onlyRow(rows), "written")).pipe(
      Effect.onExit((exit) => Effect.sync(() => this.hasWritten ||= exit._tag === "Failure" || exit.value)),
      Effect.ignore
    )
  }
}

/** PREPARE TRANSACTION keeps the settings of the session, also if the branch is rolled back later. */
const local = (text: string, commands: ReadonlyArray<Command>): string =>
  commands.filter(({ words }) => setsSession.test(words)).reduceRight((sql, { afterVerb, words }) => {
    const rest = sql.slice(afterVerb)
    const hasScope = /^SET SESSION (?!AUTHORIZATION |CHARACTERISTICS )/.test(words)
    if (hasScope && !/^\s+session\s/i.test(rest)) return sql
    return `${sql.slice(0, afterVerb)} LOCAL${hasScope ? rest.replace(/^\s+session/i, "") : rest}`
  }, text)

const endsItself = ({ words }: Command): string =>
  `the participant rolled the transaction back, because its work tried to end it with ${words.split(" ", 1)[0]}. ` +
  "The work already runs in a transaction. For an inner one, use sql.withTransaction"

const overlapped = "an inner transaction failed while other fibers of the work sent statements, and has undone those " +
  "too. Run calls of sql.withTransaction one after the other"
