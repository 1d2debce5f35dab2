/**
 * The four calls of a store, as routines of PostgreSQL. A store keeps the bodies that its migration has created, so a change
 * needs a new version of the tables. Routines, and not plain statements, because:
 *
 * - A procedure commits before it answers. The server commits a plain statement when the next message of the client
 *   arrives, so that a client which is paused in between keeps its locks.
 * - Each statement of a procedure sees what was committed while an earlier one waited for a lock.
 * - They can forbid all plans but lookups in the index. A plan for a table that was empty at its last vacuum would
 *   read the whole table, with all its dead rows. An index scan also marks dead rows, so that the next one skips them.
 *
 * Locks are taken in one order: shared rows by table and key, then the store, then partitions by number. The lock of a
 * partition protects its rows from all but foreign writes.
 *
 * @internal
 */
import { durableCommit, quoted, readOnly, replicationBarrier } from "../../../../../postgres/sql.js"
import { ownedTables } from "../../../../../protocols/durable-actors/Rows.js"
import { type Access, accessTo, hotTables, inRoutine } from "./eras.js"

type AccessOf = (table: string) => Access

/** The version of the tables. Each call of a procedure names it in its last argument. */
export const tablesVersion = 3
export const versionParameter = "tables_version"

/** Fences a node that has started before the migration. */
const checkVersion = `IF ${versionParameter} <> ${tablesVersion} THEN
    RAISE 'a newer release of Synod has migrated the store. Stop this node, and start it with that release';
  END IF;`

const planner = Object.entries({
  enable_seqscan: "off",
  enable_bitmapscan: "off",
  enable_sort: "off",
  jit: "off",
  plan_cache_mode: "force_generic_plan"
})

/** Expressions that give the current transaction these settings. */
export const indexPlansOnly = planner.map(([name, value]) => `set_config('${name}', '${value}', true)`).join(", ")

/**
 * A server that confirms before it writes is told to write first. A call that its client gave up stops waiting. A policy
 * that would hide rows causes an error.
 */
const opening = `
  ${checkVersion}
  IF pg_is_in_recovery() THEN RAISE 'the server is a standby' USING ERRCODE = '${readOnly}'; END IF;
  IF current_setting('transaction_isolation') <> 'read committed' THEN
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  END IF;
  PERFORM ${indexPlansOnly}, set_config('${inRoutine}', 'on', true), set_config('row_security', 'off', true),
    ${durableCommit},
    set_config('lock_timeout', wait_millis::text, true);`

/**
 * The key of an advisory lock. Commits with foreign writes share it, and a claim or a copy of JSON holds it alone. So no epoch
 * changes between its check and the commit. Locks on the foreign partitions would make the commits of all hosts take turns.
 */
const storeLock = (schema: string): string =>
  `hashtext('synod store'), ${quoted(`${schema}.partitions`)}::regclass::oid::int`

export const excludeForeignWrites = (schema: string): string => `PERFORM pg_advisory_xact_lock(${storeLock(schema)});`

/** A call without a version reaches the procedure too, so that it learns the remedy. */
const procedure = (
  name: string,
  parameters: string,
  body: string
): string => `CREATE OR REPLACE PROCEDURE ${name}(${parameters}, INOUT answer text, ${versionParameter} int DEFAULT 1)
    LANGUAGE plpgsql AS ${quoted(body)}`

const reader = (
  signature: string,
  body: string
): string => `CREATE OR REPLACE FUNCTION ${signature} LANGUAGE plpgsql STABLE
    ${planner.map(([name, value]) => `SET ${name} = ${value}`).join(" ")} AS ${quoted(body)}`

/**
 * The values of the rows are slices of `data`, and a negative length deletes a row. Claims are sorted by partition, and
 * rows by table and key. The view is answered when the synchronous standbys have it.
 */
const coordinate = (schema: string, partitions: Access): string =>
  procedure(
    `${schema}.coordinate`,
    `wait_millis int, row_tables text[], row_keys text[], starts int[], lengths int[], data bytea,
      numbers int[], epochs bigint[], owners text[], next_epochs bigint[]`,
    `DECLARE place tid;
    BEGIN ${opening}
      FOR i IN 1 .. cardinality(row_keys) LOOP
        CASE row_tables[i] ${
          ["members", "schemas"].map((table) => `WHEN '${table}' THEN
          IF lengths[i] < 0 THEN DELETE FROM ${schema}.${table} WHERE partition = 0 AND key = row_keys[i];
          ELSE INSERT INTO ${schema}.${table} VALUES (0, row_keys[i], substring(data FROM starts[i] FOR lengths[i]))
            ON CONFLICT (partition, key) DO UPDATE SET value = excluded.value;
          END IF;`).join("\n")
        }
        END CASE;
      END LOOP;
      FOR i IN 1 .. cardinality(numbers) LOOP
        CONTINUE WHEN epochs[i] <> (SELECT epoch FROM ${partitions.lookup("partition = numbers[i]")});
        ${excludeForeignWrites(schema)}
        SELECT ctid INTO place FROM ${partitions.lookup("partition = numbers[i]")} FOR NO KEY UPDATE;
        ${partitions.update("owner = owners[i], epoch = next_epochs[i], sequence = 0")}
        WHERE ctid = place AND epoch = epochs[i];
      END LOOP;
      SELECT json_build_array(
        ARRAY(SELECT json_build_array(key, encode(value, 'hex')) FROM ${schema}.members WHERE partition = 0 ORDER BY key),
        ARRAY(SELECT (SELECT json_build_array(owner, epoch) FROM ${partitions.lookup("partition = number")})
          FROM generate_series(0, (SELECT max(partition) FROM ${schema}.partitions)) AS number)
      ) INTO answer;
      PERFORM ${replicationBarrier("true")};
      COMMIT;
    END`
  )

/**
 * A batch without writes has the sequence number 0, and takes no lock. `owners` and `confirmed` say what the client has
 * seen of the epoch. The answer has a character for each batch: Write, Skip, Fenced, or Lost if the database lacks what
 * the client has seen. An earlier attempt may be visible before the standbys have it, so a skip waits for them too.
 *
 * `commit_foreign` also gets the batch of each row, and the foreign epochs as fences. It names a batch by its partition.
 * `foreigners` has each foreign partition once, and `fence_places` has positions in it.
 */
const commit = (
  schema: string,
  tables: ReadonlyArray<string>,
  accessOf: AccessOf,
  name: "commit_batches" | "commit_foreign"
): string => {
  const isForeign = name === "commit_foreign"
  const partitions = accessOf("partitions")
  const ifForeign = (text: string) => isForeign ? text : ""
  const batches = isForeign ? "row_batches" : "row_partitions"
  const findFenced = `
    IF 0 < ANY(sequences) THEN PERFORM pg_advisory_xact_lock_shared(${storeLock(schema)}); END IF;
    present := ARRAY(SELECT (SELECT epoch FROM ${
      partitions.lookup("partition = number")
    }) FROM unnest(foreigners) AS number);
    fenced := ARRAY(SELECT batch FROM unnest(fence_batches, fence_places, fence_epochs) AS f(batch, place, epoch)
      WHERE epoch IS DISTINCT FROM present[place]);`
  return procedure(
    `${schema}.${name}`,
    `wait_millis int, numbers int[], epochs bigint[], sequences bigint[], owners text[],
      confirmed bigint[], set_tables text[], delete_tables text[], row_partitions int[], row_tables text[],
      row_keys text[], starts int[], lengths int[], data bytea
      ${
        ifForeign(
          ", row_batches int[], foreigners int[], fence_batches int[], fence_places int[], fence_epochs bigint[]"
        )
      }`,
    `DECLARE accepted int[]; is_repeated boolean; gone tid[]; places tid[]; changed int[]; added int[]; written int;
      ${ifForeign("present bigint[]; fenced int[];")}
    BEGIN ${opening} ${ifForeign(findFenced)}
      PERFORM (SELECT true FROM ${partitions.lookup("partition = number")} FOR NO KEY UPDATE)
      FROM (
        SELECT numbers[i] AS number FROM generate_subscripts(numbers, 1) AS i WHERE sequences[i] > 0 ORDER BY 1 OFFSET 0
      ) AS sorted;
      SELECT string_agg(verdict, '' ORDER BY i), bool_or(verdict = 'S' AND sequences[i] > 0),
        array_agg(numbers[i]) FILTER (WHERE verdict = 'W'), array_agg(place) FILTER (WHERE verdict = 'W')
      INTO answer, is_repeated, accepted, places
      FROM (
        SELECT i, place, CASE WHEN epoch IS DISTINCT FROM epochs[i] THEN 'F'
          WHEN owner <> owners[i] OR sequence < confirmed[i] THEN 'L'
          ${ifForeign("WHEN numbers[i] = ANY(fenced) AND sequences[i] NOT BETWEEN 1 AND sequence THEN 'F'")}
          WHEN sequence < sequences[i] THEN 'W' ELSE 'S' END AS verdict
        FROM generate_subscripts(numbers, 1) AS i LEFT JOIN LATERAL (
          SELECT ctid AS place, owner, epoch, sequence FROM ${partitions.lookup("partition = numbers[i]")} OFFSET 0
        ) AS p ON true
        OFFSET 0
      ) AS judged;
      IF accepted IS NOT NULL THEN
        ${partitions.update("sequence = sequences[array_position(numbers, partition)]")} WHERE ctid = ANY(places);
        ${tables.map((table) => write(schema, table, accessOf(table), batches)).join("\n")}
      END IF;
      IF is_repeated THEN PERFORM ${replicationBarrier("true")}; END IF;
      COMMIT;
    END`
  )
}

/**
 * The part of a commit for one table. Eras rule out `ON CONFLICT`, so it looks each row up. A row moves after its lookup
 * only if another program changes it without the lock of its partition. The commit then fails, and is repeated.
 */
const write = (schema: string, table: string, { insert, lookup, update }: Access, batches: string): string => {
  const value = "substring(data FROM starts[i] FOR lengths[i])"
  const atAll = (places: string, statement: string) => `IF ${places} IS NOT NULL THEN
      ${statement};
      GET DIAGNOSTICS written = ROW_COUNT;
      IF written < cardinality(${places}) THEN RAISE 'another program has changed a row of ${table}'; END IF;
    END IF;`
  return `IF '${table}' = ANY(set_tables) OR '${table}' = ANY(delete_tables) THEN
    SELECT array_agg(place) FILTER (WHERE place IS NOT NULL AND NOT is_set),
      array_agg(place) FILTER (WHERE place IS NOT NULL AND is_set),
      array_agg(i) FILTER (WHERE place IS NOT NULL AND is_set),
      array_agg(i) FILTER (WHERE place IS NULL AND is_set)
    INTO gone, places, changed, added
    FROM (
      SELECT i, lengths[i] >= 0 AS is_set,
        (SELECT ctid FROM ${lookup("partition = row_partitions[i] AND key = row_keys[i]")}) AS place
      FROM ${positionsOf(table)} WHERE ${batches}[i] = ANY(accepted) OFFSET 0
    ) AS located;
    ${atAll("gone", `DELETE FROM ${schema}.${table} WHERE ctid = ANY(gone)`)}
    ${atAll("places", `${update(`value = ${value}`)} FROM unnest(places, changed) AS w(place, i) WHERE t.ctid = place`)}
    IF added IS NOT NULL THEN ${insert(`row_partitions[i], row_keys[i], ${value}`)} FROM unnest(added) AS i; END IF;
  END IF;`
}

/** PL/pgSQL expands the arrays among its arguments, so a subscript takes constant time. */
const positionsOf = (table: string): string => `unnest(array_positions(row_tables, '${table}')) AS i`

/** `place` is the position of a key in the arguments. */
const get = (schema: string, tables: ReadonlyArray<string>, accessOf: AccessOf): string =>
  reader(
    `${schema}.get_rows(row_tables text[], numbers int[], row_keys text[]) RETURNS TABLE (place int, data bytea)`,
    `BEGIN ${
      tables.map((table) => `IF '${table}' = ANY(row_tables) THEN RETURN QUERY
          SELECT i, (SELECT value FROM ${accessOf(table).lookup("partition = numbers[i] AND key = row_keys[i]")})
          FROM ${positionsOf(table)};
        END IF;`).join("\n")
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
          tables.map((table) => `WHEN '${table}' THEN OPEN page NO SCROLL FOR SELECT key, value FROM ${schema}.${table}
          WHERE partition = numbers[i] AND key > afters[i] AND key < befores[i] ORDER BY key;`).join("\n")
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
export const routinesOf = (schema: string, tables: ReadonlyArray<string>): ReadonlyArray<string> => {
  const accessOf: AccessOf = (table) => accessTo(`${schema}.${table}`, hotTables.includes(table))
  return [
    coordinate(schema, accessOf("partitions")),
    commit(schema, tables, accessOf, "commit_batches"),
    commit(schema, ownedTables, accessOf, "commit_foreign"),
    get(schema, tables, accessOf),
    scan(schema, tables)
  ]
}
