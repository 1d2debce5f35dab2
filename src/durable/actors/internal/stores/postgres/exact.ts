/**
 * The views in which one statement sees each transaction wholly or not at all.
 *
 * The last actor of a transaction commits its own step together with the verdict. Each other actor has stored its step in its lock
 * before that, and later applies the step and deletes the lock in one commit. The verdict is deleted after all locks. So in any
 * snapshot, the copy lacks exactly the steps of those locks whose verdict says that they commit. The views lay these over the copy.
 * `transactions/chain/json.ts` writes what they read.
 *
 * @internal
 */
import { quoted } from "../../../../../postgres/sql.js"
import { isCurrent, isNoteIn, isOfCollection, jsonLength, lastField, utf8 } from "./envelopes.js"

/**
 * The rows that decided steps will write. `doc` is null for one that leaves the views. As in the copy, a row whose JSON was cut or
 * cannot be parsed loses its last field. `MATERIALIZED` makes PostgreSQL unpack each lock and parse each row only once.
 */
const drafts = (schema: string): string => `WITH locks AS MATERIALIZED (
    SELECT partition, doc->'rows' AS places, substring(value FROM 6 + (${jsonLength})) AS bytes
    FROM ${schema}.counters, ${schema}.json_or_null(${utf8}) AS doc
    WHERE ${isNoteIn(schema, "!lock")} AND '!verdict/' || (doc->>'id') = ANY(ARRAY(
      SELECT key FROM ${schema}.counters
      WHERE ${isNoteIn(schema, "!verdict")} AND ${schema}.json_or_null(${utf8})->'isCommitted' = 'true'
    ))
  ), drafts AS MATERIALIZED (
    SELECT partition, row_key, CASE WHEN octet_length(utf8) > 0 THEN coalesce(
      ${schema}.json_or_null(utf8),
      ${schema}.json_or_null(substring(utf8 FROM 0 FOR position(${lastField} IN utf8)) || '}'::bytea)
    ) END AS doc
    FROM (
      SELECT partition, (place->>0) COLLATE "C" AS row_key,
        substring(bytes FROM (place->>1)::int + 1 FOR (place->>2)::int) AS utf8
      FROM locks, jsonb_array_elements(places) AS place
    ) AS c
  )`

/**
 * A table of the copy as it will be when the decided steps have been applied, as two queries: its rows that stay, and the new ones.
 * `own` has further columns, with their sources.
 */
const overlaid = (schema: string, table: string, condition: string, own: Record<string, string>) => {
  const columns = { type: "doc->>'type'", id: "doc->>'id'", ...own }
  return [
    `(SELECT partition, ${Object.keys(columns).join(", ")} FROM ${schema}.${table} AS t WHERE ${isCurrent(schema, "t")}
      AND NOT EXISTS (SELECT FROM drafts AS c WHERE c.partition = t.partition AND c.row_key = t.row_key))`,
    `(SELECT partition, ${Object.entries(columns).map(([name, source]) => `${source} AS ${name}`).join(", ")}
      FROM drafts AS c WHERE doc IS NOT NULL AND ${condition})`
  ]
}

/** The queries by the names of their views. */
const viewsOf = (schema: string): Readonly<Record<string, string>> => {
  const states = overlaid(schema, "json_states", `NOT ${isOfCollection}`, {
    generations: "ARRAY(SELECT jsonb_array_elements_text(doc->'generations'))",
    state: "doc->'state'"
  })
  const rows = overlaid(schema, "json_rows", isOfCollection, {
    collection: "doc->>'collection'",
    generation: "doc->>'generation'",
    key: "doc->'key'",
    value: "doc->'value'"
  })
  // a join of two unions could not use the index on the generations
  const joins = states.flatMap((s) =>
    rows.map((r) => `SELECT s.type, s.id, r.collection, r.key, r.value FROM ${s} AS s JOIN ${r} AS r
        ON r.partition = s.partition AND r.generation = ANY(s.generations) AND r.type = s.type AND r.id = s.id`)
  )
  return {
    actor_states_exact: `${drafts(schema)} SELECT type, id, state FROM (${states.join(" UNION ALL ")}) AS s`,
    actor_rows_exact: `${drafts(schema)} ${joins.join(" UNION ALL ")}`
  }
}

/** Its cost lets a condition on the type come first, so a query fails only for the types that it reads. */
const refuseIncomplete = (schema: string): string =>
  `CREATE OR REPLACE FUNCTION ${schema}.refuse_incomplete(type text) RETURNS text STABLE COST 1000 LANGUAGE plpgsql AS ${
    quoted(`BEGIN
      RAISE 'the SQL copy of the actors of the type % is incomplete', type USING ERRCODE = 'object_not_in_prerequisite_state',
        HINT = 'Repeat the query when actor_types has is_complete. actor_errors names what holds the copy up. '
          'The views actor_states_exact and actor_rows_exact show what has been copied so far.';
    END`)
  }`

/**
 * The statements that make the plain views exact. Each also has a row for each incomplete type, which fails when it is read. All its
 * other columns fail too, so that no condition on them can hide it.
 */
export const replacePlainViews = (schema: string): ReadonlyArray<string> => {
  const refusal = `${schema}.refuse_incomplete(type)`
  const columns = {
    actor_states: `${refusal} AS id, ${refusal}::jsonb AS state`,
    actor_rows: `${refusal} AS id, ${refusal} AS collection, ${refusal}::jsonb AS key, ${refusal}::jsonb AS value`
  }
  const replacements = Object.entries(columns).map(([name, failing]) => `CREATE OR REPLACE VIEW ${schema}.${name} AS
      SELECT type, ${failing} FROM unnest(ARRAY(SELECT type FROM ${schema}.actor_types WHERE NOT is_complete)) AS t(type)
      WHERE ${refusal} IS NULL
      UNION ALL (${viewsOf(schema)[`${name}_exact`]})`)
  return [refuseIncomplete(schema), ...replacements]
}

/**
 * The statements that create the views, unless they exist. They go to the owner of the copy, because a view reads with the rights
 * of its owner. `schema` is an identifier.
 */
export const addExactViews = (schema: string): ReadonlyArray<string> =>
  Object.entries(viewsOf(schema)).map(([name, query]) => {
    const view = `${schema}.${name}`
    const owner = `SELECT relowner::regrole FROM pg_class WHERE oid = ${quoted(`${schema}.json_states`)}::regclass`
    return `DO ${
      quoted(`BEGIN
        IF to_regclass(${quoted(view)}) IS NOT NULL THEN RETURN; END IF;
        CREATE VIEW ${view} AS ${query};
        EXECUTE format('ALTER VIEW %s OWNER TO %s', ${quoted(view)}, (${owner}));
      END`)
    }`
  })
