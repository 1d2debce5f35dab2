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
const drafts = (schema: string): string =>
  `WITH locks AS MATERIALIZED (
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

/** A table of the copy as it will be when the decided steps have been applied. `own` has further columns, with their sources. */
const overlaid = (schema: string, table: string, condition: string, own: Record<string, string>): string => {
  const columns = { type: "doc->>'type'", id: "doc->>'id'", ...own }
  return `(
    SELECT partition, ${Object.keys(columns).join(", ")} FROM ${schema}.${table} AS t WHERE ${isCurrent(schema, "t")}
      AND NOT EXISTS (SELECT FROM drafts AS c WHERE c.partition = t.partition AND c.row_key = t.row_key)
    UNION ALL SELECT partition, ${Object.values(columns).join(", ")} FROM drafts AS c
    WHERE doc IS NOT NULL AND ${condition}
  )`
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
  return {
    actor_states_exact: `${drafts(schema)} SELECT type, id, state FROM ${states} AS s`,
    actor_rows_exact: `${drafts(schema)}
      SELECT s.type, s.id, r.collection, r.key, r.value FROM ${states} AS s JOIN ${rows} AS r
        ON r.partition = s.partition AND r.generation = ANY(s.generations) AND r.type = s.type AND r.id = s.id`
  }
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
