/**
 * The tables of the inbox, which the application owns. They have a schema of their own, so that its migration tool leaves them alone.
 * Statements are written for the default schema, and `query` puts the chosen one in its place.
 */
import * as Config from "effect/Config"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { read } from "../../../cluster/internal/settings/written.js"
import { isOpenOn } from "../../../fibers/OpenTransactions.js"
import { sqlError } from "../../../postgres/client.js"
import { checkedSchema } from "../../../postgres/schema.js"
import { codeOf, identifier, quoted, reasonOf } from "../../../postgres/sql.js"
import { afterId, afterPrefix, afterType, prefixOfExecutions } from "./body.js"

export const defaultSchema = "synod_inbox"

export const schemaVariable = "SYNOD_INBOX_SCHEMA"

export class InboxSchema extends Context.Service<InboxSchema, string>()("synod/SqlInbox/Schema") {}

export const checkedName = (name: string): string => checkedSchema("the SQL inbox", name)

/** Reads the variable by the rules for the schema of a new store. Throws if it is malformed. */
const nameIn = (text: string): string => {
  if (text === defaultSchema) return text
  if (text === "") throw new RangeError(`${schemaVariable} is empty: give it a value, or remove it`)
  const reading = read([{ name: "postgresSchema", origin: schemaVariable, text }])
  const { problems } = reading
  if (problems.length > 0) throw new RangeError(problems.join("; "))
  return checkedName(reading.texts.postgresSchema ?? text)
}

const configured = Effect.suspend(() => {
  // `Config` hides an empty variable
  const otherwise = process.env[schemaVariable] === "" ? "" : defaultSchema
  return Effect.map(Effect.orDie(Config.withDefault(Config.String(schemaVariable), otherwise)), nameIn)
})

/** The name of the schema that the running fiber uses. */
export const schemaName: Effect.Effect<string> = Effect.flatMap(
  Effect.serviceOption(InboxSchema),
  (given) => Option.isSome(given) ? Effect.succeed(given.value) : configured
)

/** The name of a schema as it is written in a statement. */
export const spelled = (name: string): string => name === defaultSchema ? name : identifier(name)

export const inSchema = (name: string, text: string): string =>
  name === defaultSchema ? text : text.replaceAll(`${defaultSchema}.`, () => `${identifier(name)}.`)

/** A statement that runs a block of PL/pgSQL. */
export const block = (code: string): string => code.includes("$") ? `DO ${quoted(code)}` : `DO $$ ${code} $$`

/** Holds the prefix of any actor, also if JSON escapes each character of its type and its id. */
const maxPrefixLength = 50_000

/** SQL for the prefix of a body. The next two are the keys of the index, so they must never change. Equal hashes only share a queue. */
export const prefixIn = (body: string): string =>
  `split_part(left(${body}, ${maxPrefixLength}), ${quoted(afterPrefix)}, 1)`

export const receiverIn = (body: string): string => `hashtextextended(${prefixIn(body)}, 0)`

export const actorIn = (prefix: string): string => `split_part(${prefix}, ${quoted(afterId)}, 1)`

/** A search skips whole groups. One is a type or a workflow, or else the lanes of one shard of tasks. */
export const groupIn = (body: string): string => {
  const isExecution = `starts_with(${body}, ${quoted(prefixOfExecutions)})`
  const hasLane = `strpos(${prefixIn(body)}, ${quoted(afterId)}) > 0`
  const end = `CASE WHEN ${isExecution} THEN '/' WHEN ${hasLane} THEN ${quoted(afterId)} ELSE ${quoted(afterType)} END`
  return `hashtextextended(split_part(${prefixIn(body)}, ${end}, 1), 0)`
}

/** SQL that is true if the schema has the index, and with it the trigger. */
export const isCurrent = (name: string): string =>
  `EXISTS (SELECT FROM pg_catalog.pg_indexes WHERE schemaname = ${name} AND indexname = 'messages_receiver')`

/**
 * A deferred trigger runs at the commit. It needs no right of the writer, and it reads no page of an index, so it causes no
 * serialization failure.
 */
const indexAndTriggerIn = (schema: string): string => {
  const update = "EXECUTE format('UPDATE %s SET created_at = clock_timestamp() WHERE ctid = $1', TG_RELID::regclass) " +
    "USING NEW.ctid"
  const owner = `(SELECT relowner::regrole FROM pg_catalog.pg_class WHERE oid = ${
    quoted(`${schema}.messages`)
  }::regclass)`
  return `CREATE INDEX IF NOT EXISTS messages_receiver ON ${schema}.messages (
      (${groupIn("body")}),
      (${receiverIn("body")}),
      seq
    );
    BEGIN
      CREATE FUNCTION ${schema}.note_commit() RETURNS trigger LANGUAGE plpgsql
        SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off
        AS ${quoted(`BEGIN ${update}; RETURN NULL; END`)};
      EXECUTE ${quoted(`ALTER FUNCTION ${schema}.note_commit() OWNER TO `)} || ${owner};
    EXCEPTION WHEN duplicate_function THEN NULL;
    END;
    BEGIN
      CREATE CONSTRAINT TRIGGER note_commit AFTER INSERT ON ${schema}.messages INITIALLY DEFERRED
        FOR EACH ROW WHEN (strpos(NEW.body, '"isDelayed":') > 0) EXECUTE FUNCTION ${schema}.note_commit();
    EXCEPTION WHEN duplicate_object THEN NULL;
    END;`
}

/**
 * One statement, because some drivers take no more. If all exists, it needs no privilege.
 *
 * Above READ COMMITTED, the conditions do not see what another migration has created while this one waited for the lock. `IF NOT
 * EXISTS` does. A published table without a key refuses each DELETE, unless it has a replica identity. Only its owner can give it one.
 */
export const migrationIn = (name: string): string => {
  const schema = spelled(name)
  return block(`BEGIN
  PERFORM pg_advisory_xact_lock(hashtext(${quoted(name)}));
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_namespace WHERE nspname = ${quoted(name)}) THEN
    CREATE SCHEMA IF NOT EXISTS ${schema};
  END IF;
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_tables WHERE schemaname = ${quoted(name)} AND tablename = 'messages') THEN
    CREATE TABLE IF NOT EXISTS ${schema}.messages (
      seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
      id uuid NOT NULL DEFAULT gen_random_uuid(),
      created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
      body text NOT NULL
    );
    CREATE TABLE IF NOT EXISTS ${schema}.rejected (LIKE ${schema}.messages);
    CREATE TABLE IF NOT EXISTS ${schema}.receipts (
      key text PRIMARY KEY,
      work text NOT NULL,
      result text,
      created_at timestamptz NOT NULL DEFAULT now(),
      review_at timestamptz NOT NULL DEFAULT now() + interval '1 minute'
    );
    CREATE TABLE IF NOT EXISTS ${schema}.owner (one boolean PRIMARY KEY DEFAULT true CHECK (one), token text NOT NULL);
    CREATE INDEX IF NOT EXISTS receipts_review_at ON ${schema}.receipts (review_at);
  END IF;
  IF NOT ${isCurrent(quoted(name))} THEN
    ${indexAndTriggerIn(schema)}
  END IF;
  IF EXISTS (
    SELECT FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = relnamespace
    WHERE nspname = ${quoted(name)} AND relname = 'rejected' AND relreplident = 'd' AND pg_has_role(relowner, 'USAGE')
  ) THEN
    BEGIN
      LOCK TABLE ${schema}.rejected NOWAIT;
      ALTER TABLE ${schema}.rejected REPLICA IDENTITY FULL;
    EXCEPTION WHEN lock_not_available THEN
      RAISE NOTICE 'the table rejected is in use, as by a dump, so a later migration gives it its replica identity';
    END;
  END IF;
END`)
}

export const lacksTables = (name: string): string =>
  `the database lacks the tables of the SQL inbox in the schema ${spelled(name)}: ` +
  "run SqlInbox.migrate with your migrations"

export const undefinedTable = "42P01"

/** All parameters and columns are texts, and columns are read by their position. So no setting of the client can change them. */
export const query = <Row extends ReadonlyArray<string | null>>(
  sql: SqlClient,
  text: string,
  values: ReadonlyArray<string> = [],
  plan: "cached" | "fresh" = "cached"
): Effect.Effect<ReadonlyArray<Row>, SqlError> =>
  Effect.flatMap(schemaName, (name) =>
    Effect.mapError(
      plan === "fresh"
        ? sql.unsafe(inSchema(name, text), values).valuesUnprepared
        : sql.unsafe(inSchema(name, text), values).values,
      (error) => codeOf(error) === undefinedTable ? sqlError(lacksTables(name), error) : error
    )) as Effect.Effect<ReadonlyArray<Row>, SqlError> // see `text`

/**
 * Runs statements in a transaction with the level READ COMMITTED. At SERIALIZABLE, a read of the inbox can abort each transaction of
 * the application that inserts a row. A transaction that is open keeps its level.
 */
export const readCommitted = <A>(sql: SqlClient, statements: Effect.Effect<A, SqlError>): Effect.Effect<A, SqlError> =>
  Effect.flatMap(Effect.context<never>(), (context) => {
    if (isOpenOn(sql, context)) return statements
    const level = query(sql, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    // the client takes a failed COMMIT or ROLLBACK for a defect
    return Effect.catchDefect(
      sql.withTransaction(Effect.andThen(level, statements)),
      (defect) => Effect.fail(sqlError(reasonOf(defect), defect))
    )
  })
