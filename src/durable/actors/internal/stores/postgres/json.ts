/**
 * States and collections as `jsonb`, for types with the option `sql`.
 *
 * The runtime wraps their rows in an envelope: the byte 3, a length of 4 bytes, that much JSON, and the private bytes.
 * Triggers on `actors` copy the JSON to two tables, in the same commit. Users add indexes and constraints to these
 * tables, so any row can be refused. The owner would repeat such a commit forever. So the refusal goes to a third
 * table, and the commit succeeds.
 *
 * These objects have their own version, because only a store with such a type has them.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { onlyRow, reading, type Row, text } from "../../../../../postgres/columns.js"
import { refusedSetting } from "../../../../../postgres/habits.js"
import * as Schema from "../../../../../postgres/schema.js"
import { codeOf, identifier, quoted, reasonOf } from "../../../../../postgres/sql.js"
import { ActorStoreError } from "../types.js"
import { hasEnvelope, isCurrent, isNoteIn, isOfCollection, lastField, utf8 } from "./envelopes.js"
import { addExactViews, replacePlainViews } from "./exact.js"
import { excludeForeignWrites } from "./routines.js"
import { failure } from "./store.js"

/** Creates what is missing, and copies the rows that are older than the triggers. Continues an interrupted attempt. */
export const prepareJson = (sql: SqlClient, name: string): Effect.Effect<void, ActorStoreError> =>
  Effect.gen(function*() {
    const schema = identifier(name)
    yield* bounded(checkTriggers(sql))
    // the store has logged the warnings about the server, and a host repeats this call
    yield* bounded(Effect.provideService(Schema.prepare(sql, layoutOf(name)), References.MinimumLogLevel, "Error"))
    while ((yield* bounded(sql.unsafe(`SELECT 1 FROM ${schema}.json_backfill`))).length > 0) {
      yield* bounded(sql.unsafe(`CALL ${schema}.backfill_json()`))
    }
  }).pipe(Effect.catchTags({
    Refusal: ({ detail }) => new ActorStoreError({ detail: `PostgreSQL, the option sql: ${detail}` }),
    SqlError: explained
  }))

/** The copies would silently fall behind in a session whose triggers do not fire. */
const checkTriggers = (sql: SqlClient) =>
  reading(sql.unsafe<Row>("SELECT current_setting('session_replication_role') AS role"), (rows) => {
    if (text(onlyRow(rows), "role") !== "replica") return
    throw refusedSetting("the option sql needs triggers, which this session skips", "session_replication_role = origin")
  })

const bounded = <A, E>(request: Effect.Effect<A, E>): Effect.Effect<A, ActorStoreError | E> =>
  Effect.timeoutOrElse(request, {
    duration: "30 seconds",
    orElse: () =>
      Effect.fail(new ActorStoreError({ detail: "PostgreSQL, the option sql: no answer within 30 seconds" }))
  })

const explained = (error: SqlError): ActorStoreError =>
  codeOf(error) !== "42501" ? failure(error) : new ActorStoreError({
    detail: `PostgreSQL, the option sql: ${reasonOf(error)}; ` +
      "let the owner of the tables run PostgresActorStore.migrate({ sql: true })"
  })

/** Commits queue behind a request for a lock. Autovacuum gives way after one second. */
const lockTimeout = "SET LOCAL lock_timeout = '2s'"

export const layoutOf = (name: string): Schema.Layout => {
  const schema = identifier(name)
  return {
    schema: name,
    version: `${schema}.json_version`,
    tables: [`${schema}.actors`],
    otherTables: ["json_states", "json_rows", "json_errors", "json_backfill"].map((table) => `${schema}.${table}`),
    migrations: [[
      lockTimeout,
      ...tables(schema),
      `CREATE TYPE ${schema}.json_change AS (partition int, row_key text COLLATE "C", utf8 bytea)`,
      parse(schema),
      write(schema),
      copy(schema),
      trigger(schema),
      rebuild(schema),
      ...views(schema),
      `REVOKE ALL ON FUNCTION ${schema}.on_actors_changed FROM PUBLIC`,
      `GRANT SELECT ON ${schema}.json_version, ${schema}.json_backfill TO PUBLIC` // all that a later start reads
    ], [
      backfill(schema),
      retry(schema),
      ...addExactViews(schema)
    ], [
      lockTimeout,
      ...replacePlainViews(schema)
    ]]
  }
}

/** Two ids can look equal in JSON, and an id can be too long for a B-tree. So each table has the key of `actors`. */
const tables = (schema: string): ReadonlyArray<string> => [
  ...Object.entries({
    json_states: "generations text[], state jsonb",
    json_rows: "collection text, generation text, key jsonb, value jsonb",
    json_errors: "collection text, key jsonb, error text, is_stale boolean"
  }).map(([table, columns]) => `CREATE TABLE ${schema}.${table} (
      partition int, row_key text COLLATE "C", type text, id text, ${columns}, PRIMARY KEY (partition, row_key)
    ) WITH (fillfactor = 80, vacuum_truncate = false, autovacuum_vacuum_scale_factor = 0.05)`),
  // a publication can then filter by any column, and its deletions name their actors
  ...["json_states", "json_rows"].map((table) => `ALTER TABLE ${schema}.${table} REPLICA IDENTITY FULL`),
  `CREATE INDEX ON ${schema}.json_states (type)`,
  `CREATE INDEX ON ${schema}.json_states USING hash (id)`,
  `CREATE INDEX ON ${schema}.json_rows (generation, partition)`,
  `CREATE TABLE ${schema}.json_backfill (partition int PRIMARY KEY, after text COLLATE "C" NOT NULL)`,
  `INSERT INTO ${schema}.json_backfill VALUES (-1, '')`
]

const plpgsql = (head: string, body: string): string => `CREATE OR REPLACE ${head} LANGUAGE plpgsql AS ${quoted(body)}`

/** The default of a parameter follows a rename of the schema, unlike the body of its routine. */
const home = (schema: string): string => `home regclass DEFAULT ${quoted(`${schema}.actors`)}`

/** People call routines and change rows before a node has opened a renamed schema. See `home.ts`. */
const guard = (
  schema: string,
  actors: string
): string => `IF ${actors} IS DISTINCT FROM to_regclass(${quoted(`${schema}.actors`)}) THEN
    RAISE 'the schema was renamed or copied; let its owner run PostgresActorStore.migrate';
  END IF;`

const parse = (schema: string): string =>
  plpgsql(
    `FUNCTION ${schema}.json_or_null(utf8 bytea) RETURNS jsonb STABLE`,
    `BEGIN RETURN convert_from(utf8, 'UTF8')::jsonb;
    EXCEPTION WHEN data_exception OR program_limit_exceeded THEN RETURN NULL;
    END`
  )

/** A change without JSON deletes. Subqueries, unlike joins, look up each key also in a table that was empty. */
const write = (schema: string): string => {
  const stored = (table: string) => `${schema}.${table} WHERE partition = c.partition AND row_key = c.row_key`
  const remove = (table: string, condition: string) => `DELETE FROM ${schema}.${table} WHERE ctid = ANY(ARRAY(
      SELECT (SELECT ctid FROM ${stored(table)}) FROM unnest(changes) AS c WHERE ${condition}
    ));`
  const update = (table: string, condition: string, own: Record<string, string>) => {
    const columns = { type: "doc->>'type'", id: "doc->>'id'", ...own }
    const names = (prefix: string) => Object.keys(columns).map((name) => prefix + name).join(", ")
    return `IF EXISTS (SELECT FROM unnest(changes) AS c WHERE ${condition}) THEN
      ${remove(table, `${condition} AND utf8 IS NULL`)}
      INSERT INTO ${schema}.${table} (partition, row_key, ${names("")})
      SELECT * FROM (
        SELECT partition, row_key, ${Object.values(columns).join(", ")} FROM (
          SELECT partition, row_key, convert_from(utf8, 'UTF8')::jsonb AS doc FROM unnest(changes) AS c
          WHERE ${condition} AND utf8 IS NOT NULL OFFSET 0
        ) AS parsed OFFSET 0
      ) AS c(partition, row_key, ${names("")})
      WHERE (SELECT (${names("")}) IS DISTINCT FROM (${names("c.")}) FROM ${stored(table)}) IS NOT FALSE
      ON CONFLICT (partition, row_key) DO UPDATE SET (${names("")}) = (${names("excluded.")});
    END IF;`
  }
  const states = update("json_states", `NOT ${isOfCollection}`, {
    generations: "ARRAY(SELECT jsonb_array_elements_text(doc->'generations'))",
    state: "doc->'state'"
  })
  const rows = update("json_rows", isOfCollection, {
    collection: "doc->>'collection'",
    generation: "doc->>'generation'",
    key: "doc->'key'",
    value: "doc->'value'"
  })
  // Returns the reason if it has refused all changes. An error that passes fails the commit, which is repeated.
  return plpgsql(
    `FUNCTION ${schema}.write_json(changes ${schema}.json_change[]) RETURNS text`,
    `DECLARE detail text;
    BEGIN ${states} ${rows} ${remove("json_errors", "true")}
      RETURN NULL;
    EXCEPTION
      WHEN transaction_rollback OR lock_not_available OR insufficient_resources THEN RAISE;
      WHEN OTHERS OR assert_failure THEN
        GET STACKED DIAGNOSTICS detail = PG_EXCEPTION_DETAIL;
        RETURN left(concat_ws('. ', SQLERRM, nullif(detail, '')), 1000);
    END`
  )
}

/**
 * All changes share one subtransaction, and halving finds those that are refused. Such a row is written without its
 * last field, which is the state or the value. If that fails it is deleted. If that fails too, the views hide it.
 * The runtime leaves that field empty if it does not fit.
 */
const copy = (schema: string): string =>
  plpgsql(
    `FUNCTION ${schema}.copy_json(changes ${schema}.json_change[]) RETURNS void`,
    `DECLARE
      reason text := ${schema}.write_json(changes);
      half int := cardinality(changes) / 2;
      c ${schema}.json_change; field bytea; head jsonb; is_kept boolean := false;
    BEGIN
      IF reason IS NULL THEN RETURN; END IF;
      IF half > 0 THEN
        PERFORM ${schema}.copy_json(changes[:half]), ${schema}.copy_json(changes[half + 1:]);
        RETURN;
      END IF;
      c := changes[1];
      field := ${lastField};
      IF position(field || '}'::bytea IN c.utf8) > 0 THEN reason := 'its JSON is too large for the step (maxStepBytes)'; END IF;
      c.utf8 := substring(c.utf8 FROM 0 FOR position(field IN c.utf8)) || '}'::bytea;
      head := coalesce(
        ${schema}.json_or_null(c.utf8),
        (SELECT to_jsonb(s) FROM ${schema}.json_states AS s WHERE partition = c.partition AND row_key = c.row_key),
        (SELECT to_jsonb(r) FROM ${schema}.json_rows AS r WHERE partition = c.partition AND row_key = c.row_key)
      );
      IF ${schema}.write_json(ARRAY[c]) IS NOT NULL THEN
        c.utf8 := NULL;
        is_kept := ${schema}.write_json(ARRAY[c]) IS NOT NULL;
      END IF;
      DELETE FROM ${schema}.json_errors WHERE partition = c.partition AND row_key = c.row_key;
      INSERT INTO ${schema}.json_errors
      VALUES (c.partition, c.row_key, head->>'type', head->>'id', head->>'collection', head->'key', reason, is_kept);
    END`
  )

/**
 * It has the rights of its owner, because running nodes have none on the new tables. A deferred constraint would fail
 * at the commit, where nothing catches it.
 */
const trigger = (schema: string): string => {
  const keys = (rows: string) => `SELECT partition, key FROM ${rows} WHERE ${hasEnvelope}`
  const written = `ARRAY(SELECT (partition, key, ${utf8})::${schema}.json_change FROM new_rows WHERE ${hasEnvelope})`
  const gone = (query: string) => `ARRAY(SELECT (partition, key, NULL)::${schema}.json_change FROM (${query}) AS gone)`
  return plpgsql(
    `FUNCTION ${schema}.on_actors_changed() RETURNS trigger SECURITY DEFINER SET search_path = pg_catalog, pg_temp
      SET enable_seqscan = off SET jit = off`,
    `DECLARE changes ${schema}.json_change[];
    BEGIN ${guard(schema, "TG_RELID")}
      CASE TG_OP
        WHEN 'INSERT' THEN changes := ${written};
        WHEN 'UPDATE' THEN changes := ${gone(`${keys("old_rows")} EXCEPT ${keys("new_rows")}`)} || ${written};
        WHEN 'DELETE' THEN changes := ${gone(keys("old_rows"))};
      END CASE;
      IF cardinality(changes) > 0 THEN
        SET CONSTRAINTS ALL IMMEDIATE;
        PERFORM ${schema}.copy_json(changes);
      END IF;
      RETURN NULL;
    END`
  )
}

/**
 * The first call creates the triggers. Each later one copies a page under the lock of its partition, and the last one
 * deletes the cursor. A procedure commits before it answers, so a paused node keeps no lock that a commit needs.
 */
const backfill = (schema: string): string => {
  const [before, after] = ["OLD TABLE old_rows", "NEW TABLE new_rows"]
  const triggers = Object.entries({ insert: after, update: `${before} ${after}`, delete: before }).map((
    [event, rows]
  ) => `CREATE TRIGGER json_${event} AFTER ${event} ON ${schema}.actors REFERENCING ${rows}
      FOR EACH STATEMENT EXECUTE FUNCTION ${schema}.on_actors_changed();`)
  return plpgsql(
    `PROCEDURE ${schema}.backfill_json(${home(schema)})`,
    `DECLARE number int; first_key text; last_key text; changes ${schema}.json_change[];
    BEGIN ${guard(schema, "home")}
      COMMIT;
      SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
      ${lockTimeout}; SET LOCAL enable_sort = off; SET LOCAL enable_seqscan = off; SET LOCAL jit = off;
      SET CONSTRAINTS ALL IMMEDIATE;
      SELECT partition, after INTO number, first_key FROM ${schema}.json_backfill FOR UPDATE;
      ${excludeForeignWrites(schema)}
      IF number = -1 THEN ${triggers.join("\n")} END IF;
      PERFORM FROM ${schema}.partitions WHERE partition = number FOR NO KEY UPDATE;
      SELECT max(key), array_agg((partition, key, ${utf8})::${schema}.json_change) FILTER (WHERE ${hasEnvelope})
      INTO last_key, changes FROM (
        SELECT *, sum(octet_length(value)) OVER (ORDER BY key) - octet_length(value) AS spent FROM ${schema}.actors
        WHERE partition = number AND key > first_key ORDER BY key LIMIT 1000
      ) AS page WHERE spent < 1048576;
      IF changes IS NOT NULL THEN PERFORM ${schema}.copy_json(changes); END IF;
      IF last_key IS NULL THEN SELECT min(partition) INTO number FROM ${schema}.actors WHERE partition > number; END IF;
      IF number IS NULL THEN DELETE FROM ${schema}.json_backfill;
      ELSE UPDATE ${schema}.json_backfill SET partition = number, after = coalesce(last_key, '');
      END IF;
      COMMIT;
    END`
  )
}

/** Copies the refused rows again, and repeats the refused deletions. It locks one partition for one row at a time. */
const retry = (schema: string): string =>
  plpgsql(
    `PROCEDURE ${schema}.retry_json(${home(schema)})`,
    `DECLARE e record;
    BEGIN ${guard(schema, "home")}
      FOR e IN SELECT partition, row_key FROM ${schema}.json_errors LOOP
        COMMIT;
        ${lockTimeout}; SET CONSTRAINTS ALL IMMEDIATE;
        ${excludeForeignWrites(schema)}
        PERFORM FROM ${schema}.partitions WHERE partition = e.partition FOR NO KEY UPDATE;
        PERFORM ${schema}.copy_json(ARRAY[(e.partition, e.row_key, (
          SELECT ${utf8} FROM ${schema}.actors WHERE partition = e.partition AND key = e.row_key AND ${hasEnvelope}
        ))::${schema}.json_change]);
      END LOOP;
      COMMIT;
    END`
  )

/** Copies all rows again. If it is interrupted, the next start of a host continues. */
const rebuild = (schema: string): string =>
  plpgsql(
    `PROCEDURE ${schema}.rebuild_json(${home(schema)})`,
    `BEGIN ${guard(schema, "home")}
      UPDATE ${schema}.json_backfill SET partition = least(partition, 0), after = '';
      IF NOT FOUND THEN INSERT INTO ${schema}.json_backfill VALUES (0, '') ON CONFLICT DO NOTHING; END IF;
      WHILE EXISTS (SELECT FROM ${schema}.json_backfill) LOOP CALL ${schema}.backfill_json(); END LOOP;
    END`
  )

/** A row of a collection counts while its actor lists its generation. Each partition reports whether it is complete. */
const views = (schema: string): ReadonlyArray<string> => {
  const builds = `${schema}.counters, ${schema}.json_or_null(${utf8}) AS doc
    WHERE ${isNoteIn(schema, "~derived")}`
  return [
    `CREATE VIEW ${schema}.actor_states AS
      SELECT type, id, state FROM ${schema}.json_states AS s WHERE ${isCurrent(schema, "s")}`,
    `CREATE VIEW ${schema}.actor_rows AS
      SELECT s.type, s.id, r.collection, r.key, r.value FROM ${schema}.json_states AS s JOIN ${schema}.json_rows AS r
        ON r.partition = s.partition AND r.generation = ANY(s.generations) AND r.type = s.type AND r.id = s.id
      WHERE ${isCurrent(schema, "s")} AND ${isCurrent(schema, "r")}`,
    `CREATE VIEW ${schema}.actor_errors AS
      SELECT type, id, collection, key, error, partition, row_key FROM ${schema}.json_errors
      UNION ALL SELECT doc->>'type', NULL, NULL, NULL, doc->>'obstacle', partition, NULL
      FROM ${builds} AND doc->>'obstacle' IS NOT NULL`,
    `CREATE VIEW ${schema}.actor_types AS
      SELECT doc->>'type' AS type,
        count(*) FILTER (WHERE doc->'isComplete' = 'true') = (SELECT count(*) FROM ${schema}.partitions)
          AND count(DISTINCT doc->'schemas') <= 1 AND NOT EXISTS (SELECT FROM ${schema}.json_backfill)
          AND NOT bool_or(EXISTS (SELECT FROM ${schema}.json_errors AS e WHERE e.type = doc->>'type' OR e.type IS NULL))
          AS is_complete
      FROM ${builds} GROUP BY key, 1`
  ]
}
