/**
 * The statements of the work of a branch. They all run in its transaction, and do not end it.
 *
 * PostgreSQL cannot enforce this: a check that fails at COMMIT needs a query before the work, after which the work
 * could not set its isolation level, and statements after a ROLLBACK would still commit. But in a transaction block only
 * a statement of its own ends the transaction, and no function or procedure can. So its first words tell.
 *
 * @internal
 */
import * as SqlClient from "@effect/sql/SqlClient"
import type { Connection } from "@effect/sql/SqlConnection"
import { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { VoteNo } from "../../../AtomicCommit.js"
import type { Command } from "./commands.js"
import { commandsOf } from "./commands.js"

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

export class Work {
  /** Why the branch must not be prepared, also if the work catches the error. */
  private refusal: string | undefined
  private hasWritten = false
  /** Whether a statement has succeeded since PostgreSQL was asked for writes. */
  private isUnchecked = false
  private readonly connection: Connection

  constructor(private readonly inner: Connection) {
    this.connection = {
      execute: (text, ...rest) => this.send(text, (sent) => inner.execute(sent, ...rest)),
      executeRaw: (text, ...rest) => this.send(text, (sent) => inner.executeRaw(sent, ...rest)),
      executeValues: (text, ...rest) => this.send(text, (sent) => inner.executeValues(sent, ...rest)),
      executeUnprepared: (text, ...rest) => this.send(text, (sent) => inner.executeUnprepared(sent, ...rest)),
      executeStream: (text, ...rest) =>
        Stream.unwrap(this.send(text, (sent) => Effect.succeed(inner.executeStream(sent, ...rest))))
    }
  }

  /** Whether a statement that succeeded may have written. After one that failed, PostgreSQL no longer tells. */
  get mayHaveWritten(): boolean {
    return this.hasWritten || this.isUnchecked
  }

  run<A, E>(work: Effect.Effect<A, E>): Effect.Effect<A, E | VoteNo> {
    return work.pipe(
      Effect.tap(() => this.refusal === undefined ? Effect.void : new VoteNo({ reason: this.refusal })),
      // a fiber that outlives the work would write in the transaction of the next user of the connection
      Effect.ensuring(Effect.sync(() => this.refusal = "the work of the participant has ended")),
      Effect.provideService(SqlClient.TransactionConnection, [this.connection, 0])
    )
  }

  private send<A>(text: string, execute: (text: string) => Effect.Effect<A, SqlError>): Effect.Effect<A, SqlError> {
    return Effect.suspend(() => {
      const commands = commandsOf(text)
      const ending = commands.find(({ words }) => ends.test(words))
      if (ending !== undefined) this.refusal ??= endsItself(ending)
      if (this.refusal !== undefined) return new SqlError({ cause: new Error(this.refusal), message: this.refusal })
      return Effect.tap(Effect.zipRight(this.checkWrites(), execute(local(text, commands))), () => {
        this.hasWritten ||= commands.some(({ words }) => writes.test(words))
        this.isUnchecked ||= commands.some(({ words }) => !controls.test(words))
      })
    })
  }

  /** Asks before the next statement, which may fail. */
  private checkWrites(): Effect.Effect<void> {
    if (this.hasWritten || !this.isUnchecked) return Effect.void
    this.isUnchecked = false
    return this.inner.executeUnprepared(`SELECT ${written}`, [], undefined).pipe(
      Effect.onExit((exit) =>
        Effect.sync(() => this.hasWritten ||= exit._tag === "Failure" || exit.value[0]?.["written"] !== false)
      ),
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
