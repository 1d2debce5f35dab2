/**
 * The four calls of a store, as routines of PostgreSQL. They belong to version 1 of the tables. Routines, and not plain
 * statements, because:
 *
 * - A procedure commits before it answers. The server commits a plain statement when the next message of the client
 *   arrives, so that a client which is paused in between keeps its locks.
 * - Each statement of a procedure sees what was committed while an earlier one waited for a lock.
 * - They can forbid all plans but lookups in the index. A plan for a table that was empty at its last vacuum would
 *   read the whole table, with all its dead rows. An index scan also marks dead rows, so that the next one skips them.
 *
 * Locks are taken in one order: shared rows by table and key, then partitions by number. The lock of a partition
 * protects its rows.
 *
 * @internal
 */
import { quoted, readOnly, replicationBarrier } from "../../../../postgres/sql.js"

const planner = Object.entries({
  enable_seqscan: "off",
  enable_bitmapscan: "off",
  enable_sort: "off",
  jit: "off",
  plan_cache_mode: "force_generic_plan"
})

/** Expressions that give the current transaction these settings. */
export const indexPlansOnly = planner.map(([name, value]) => `set_config('${name}', '${value}', true)`).join(", ")

/** A server that confirms before it writes is told to write first. A call that its client gave up stops waiting. */
const opening = `
  IF pg_is_in_recovery() THEN RAISE 'the server is a standby' USING ERRCODE = '${readOnly}'; END IF;
  IF current_setting('transaction_isolation') <> 'read committed' THEN
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  END IF;
  PERFORM ${indexPlansOnly},
    set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true),
    set_config('lock_timeout', wait_millis::text, true);`

const procedure = (signature: string, body: string): string =>
  `CREATE PROCEDURE ${signature} LANGUAGE plpgsql AS ${quoted(body)}`

const reader = (signature: string, body: string): string =>
  `CREATE FUNCTION ${signature} LANGUAGE plpgsql STABLE
    ${planner.map(([name, value]) => `SET ${name} = ${value}`).join(" ")} AS ${quoted(body)}`

/**
 * The values of the rows are slices of `data`, and a negative length deletes a row. Claims are sorted by partition, and
 * rows by table and key. The view is answered when the synchronous standbys have it.
 */
const coordinate = (schema: string): string =>
  procedure(
    `${schema}.coordinate(wait_millis int, row_tables text[], row_keys text[], starts int[], lengths int[], data bytea,
      numbers int[], epochs bigint[], owners text[], next_epochs bigint[], INOUT answer text)`,
    `BEGIN ${opening}
      FOR i IN 1 .. cardinality(row_keys) LOOP
        CASE row_tables[i] ${
      ["members", "schemas"].map((table) =>
        `WHEN '${table}' THEN
          IF lengths[i] < 0 THEN DELETE FROM ${schema}.${table} WHERE partition = 0 AND key = row_keys[i];
          ELSE INSERT INTO ${schema}.${table} VALUES (0, row_keys[i], substring(data FROM starts[i] FOR lengths[i]))
            ON CONFLICT (partition, key) DO UPDATE SET value = excluded.value;
          END IF;`
      ).join("\n")
    }
        END CASE;
      END LOOP;
      FOR i IN 1 .. cardinality(numbers) LOOP
        UPDATE ${schema}.partitions SET owner = owners[i], epoch = next_epochs[i], sequence = 0
        WHERE partition = numbers[i] AND epoch = epochs[i];
      END LOOP;
      SELECT json_build_array(
        ARRAY(SELECT json_build_array(key, encode(value, 'hex')) FROM ${schema}.members WHERE partition = 0 ORDER BY key),
        ARRAY(SELECT json_build_array(owner, epoch) FROM ${schema}.partitions ORDER BY partition)
      ) INTO answer;
      PERFORM ${replicationBarrier("true")};
      COMMIT;
    END`
  )

/**
 * A batch without writes has the sequence number 0, and takes no lock. `owners` and `confirmed` say what the client has
 * seen of the epoch. The answer has a character for each batch: Write, Skip, Fenced, or Lost if the database lacks what
 * the client has seen. An earlier attempt may be visible before the standbys have it, so a skip waits for them too.
 */
const commit = (schema: string, tables: ReadonlyArray<string>): string => {
  const rows = (table: string) =>
    `unnest(row_tables, row_partitions, row_keys, starts, lengths) AS w(name, partition, key, start, length)
      WHERE w.name = '${table}' AND w.partition = ANY(accepted)`
  return procedure(
    `${schema}.commit_batches(wait_millis int, numbers int[], epochs bigint[], sequences bigint[], owners text[],
      confirmed bigint[], set_tables text[], delete_tables text[], row_partitions int[], row_tables text[],
      row_keys text[], starts int[], lengths int[], data bytea, INOUT answer text)`,
    `DECLARE accepted int[]; is_repeated boolean;
    BEGIN ${opening}
      PERFORM FROM ${schema}.partitions WHERE partition = ANY(row_partitions) ORDER BY partition FOR NO KEY UPDATE;
      SELECT string_agg(verdict, '' ORDER BY place), array_agg(partition) FILTER (WHERE verdict = 'W'),
        bool_or(verdict = 'S' AND sequence > 0)
      INTO answer, accepted, is_repeated
      FROM (
        SELECT b.*, coalesce((
          SELECT CASE WHEN p.owner <> b.owner OR p.sequence < b.confirmed THEN 'L'
            WHEN p.sequence < b.sequence THEN 'W' ELSE 'S' END
          FROM ${schema}.partitions AS p WHERE p.partition = b.partition AND p.epoch = b.epoch
        ), 'F') AS verdict
        FROM unnest(numbers, epochs, sequences, owners, confirmed)
          WITH ORDINALITY AS b(partition, epoch, sequence, owner, confirmed, place)
        OFFSET 0
      ) AS judged;
      IF accepted IS NOT NULL THEN
        UPDATE ${schema}.partitions SET sequence = sequences[array_position(numbers, partition)]
        WHERE partition = ANY(accepted);
        ${
      tables.map((table) =>
        `IF '${table}' = ANY(delete_tables) THEN
          DELETE FROM ${schema}.${table} WHERE ctid = ANY(ARRAY(
            SELECT (SELECT ctid FROM ${schema}.${table} WHERE partition = w.partition AND key = w.key)
            FROM ${rows(table)} AND w.length < 0
          ));
        END IF;
        IF '${table}' = ANY(set_tables) THEN
          INSERT INTO ${schema}.${table} SELECT w.partition, w.key, substring(data FROM w.start FOR w.length)
          FROM ${rows(table)} AND w.length >= 0
          ON CONFLICT (partition, key) DO UPDATE SET value = excluded.value;
        END IF;`
      ).join("\n")
    }
      END IF;
      IF is_repeated THEN PERFORM ${replicationBarrier("true")}; END IF;
      COMMIT;
    END`
  )
}

/** `place` is the position of a key in the arguments. */
const get = (schema: string, tables: ReadonlyArray<string>): string =>
  reader(
    `${schema}.get_rows(row_tables text[], numbers int[], row_keys text[]) RETURNS TABLE (place int, data bytea)`,
    `BEGIN ${
      tables.map((table) =>
        `IF '${table}' = ANY(row_tables) THEN RETURN QUERY
          SELECT w.number::int, (SELECT value FROM ${schema}.${table} WHERE partition = w.partition AND key = w.key)
          FROM unnest(row_tables, numbers, row_keys) WITH ORDINALITY AS w(name, partition, key, number)
          WHERE w.name = '${table}';
        END IF;`
      ).join("\n")
    }
    END`
  )

/** `place` is the position of a range in the arguments. A row without a key says that its range has further rows. */
const scan = (schema: string, tables: ReadonlyArray<string>): string =>
  reader(
    `${schema}.scan_rows(row_tables text[], numbers int[], afters text[], befores text[], limits int[], page_bytes int)
      RETURNS TABLE (place int, row_key text, data bytea)`,
    `DECLARE page refcursor; rows_left int; bytes_left int;
    BEGIN
      FOR i IN 1 .. cardinality(row_tables) LOOP
        CASE row_tables[i] ${
      tables.map((table) =>
        `WHEN '${table}' THEN OPEN page NO SCROLL FOR SELECT key, value FROM ${schema}.${table}
          WHERE partition = numbers[i] AND key > afters[i] AND key < befores[i] ORDER BY key;`
      ).join("\n")
    }
        END CASE;
        place := i; rows_left := limits[i]; bytes_left := page_bytes;
        LOOP
          FETCH page INTO row_key, data;
          EXIT WHEN NOT FOUND;
          IF rows_left <= 0 OR bytes_left <= 0 THEN
            row_key := NULL; data := NULL;
            RETURN NEXT;
            EXIT;
          END IF;
          RETURN NEXT;
          rows_left := rows_left - 1; bytes_left := bytes_left - octet_length(row_key) - octet_length(data);
        END LOOP;
        CLOSE page;
      END LOOP;
    END`
  )

/** The statements that create the routines. `schema` is an identifier. */
export const routinesOf = (schema: string, tables: ReadonlyArray<string>): ReadonlyArray<string> => [
  coordinate(schema),
  commit(schema, tables),
  get(schema, tables),
  scan(schema, tables)
]
