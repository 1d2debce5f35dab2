/**
 * The pieces of SQL that `json.ts` and `exact.ts` share.
 *
 * @internal
 */

/** Expressions over the column `value`, which fail for no bytes. A slice does not read the rest of a large value. */
export const hasEnvelope = "substring(value FOR 1) = decode('03', 'hex')"
export const jsonLength = "('x' || encode(substring(value FROM 2 FOR 4), 'hex'))::bit(32)::int & 1073741823"
export const utf8 = `substring(value FROM 6 FOR ${jsonLength})`

export const isOfCollection = "starts_with(c.row_key, '%r/')"

/** What precedes the last field in the JSON of the row `c`. That field has the state or the value. */
export const lastField = `CASE WHEN ${isOfCollection} THEN ',"value":'::bytea ELSE ',"state":' END`

/** False for a copy that PostgreSQL could neither change nor delete. */
export const isCurrent = (schema: string, row: string): string => `NOT EXISTS (SELECT FROM ${schema}.json_errors AS e
      WHERE e.is_stale AND e.partition = ${row}.partition AND e.row_key = ${row}.row_key)`

/** Selects the rows of `counters` in a folder, such as `~derived`, that have JSON. Naming each partition lets it use the index. */
export const isNoteIn = (
  schema: string,
  folder: string
): string => `partition = ANY(ARRAY(SELECT partition FROM ${schema}.partitions))
      AND key > '${folder}/' AND key < '${folder}0' AND ${hasEnvelope}`
