/**
 * Keeps a row cheap to find and to update while an old snapshot is open, such as that of `pg_dump`.
 *
 * PostgreSQL then keeps each version of the row. A lookup visits all versions with its key, and so does the check of the
 * primary key. So the primary key of a table with hot rows ends with the column `era`, and a lookup begins at the highest.
 * A row begins a new era after an update has moved it to another page. Without an old snapshot it stays in its page, so
 * its updates still change no index.
 *
 * Eras only affect speed, because a statement sees one version of a row. The lock of a partition keeps its keys unique,
 * and a row of foreign writes has only one writer.
 *
 * @internal
 */

export const hotTables = ["partitions", "actors", "answers", "counters"] // in the order in which a commit locks them

/** The routines turn this setting on for their transaction. */
export const inRoutine = "synod.in_routine"

/**
 * Refuses a row from elsewhere, such as a dump, whose key exists in another era. A restore can turn triggers off, but no
 * constraint. `NOT VALID` makes a full restore add it after the rows. `query_to_xml` runs the query, because a function of our
 * own would need another right of each role.
 *
 * The workers of logical replication are exempt, because an update that begins an era would find the version that it
 * replaces. Unlike a restore, they run no statement of a client.
 */
export const uniqueKey = (table: string): string => {
  const [condition, column] = table === "partitions" ? ["", ""] : [" AND key = %L", ", key"]
  const others = `format('SELECT era FROM %s WHERE partition = %s AND era <> %s${condition}',
    tableoid::regclass, partition, era${column})`
  return `CONSTRAINT unique_key CHECK (CASE WHEN current_setting('${inRoutine}', true) = 'on' THEN true
    WHEN current_query() IS NULL THEN true
    ELSE query_to_xml(${others}, false, true, '')::text = '' END) NOT VALID`
}

/** `page` is the page of the version before. */
export const addEras = (schema: string): ReadonlyArray<string> =>
  hotTables.map((
    table
  ) => `ALTER TABLE ${schema}.${table} ADD era bigint NOT NULL DEFAULT 0, ADD page bigint, DROP CONSTRAINT ${table}_pkey,
      ADD PRIMARY KEY (partition, ${table === "partitions" ? "" : "key, "}era), ADD ${uniqueKey(table)}`)

/** Parts of the statements for one table. */
export interface Access {
  /** What follows `FROM` in the lookup of one row. */
  readonly lookup: (condition: string) => string
  /** An `UPDATE` up to its assignments. The row has the alias `t`. */
  readonly update: (assignments: string) => string
  /** An `INSERT` up to its selected columns. */
  readonly insert: (columns: string) => string
}

const page = "(t.ctid::text::point)[0]::bigint"

export const accessTo = (name: string, hasEras: boolean): Access => {
  const ifEras = (text: string) => hasEras ? text : ""
  return {
    lookup: (condition) => `${name} WHERE ${condition} ${ifEras("ORDER BY era DESC LIMIT 1")}`,
    update: (assignments) => `UPDATE ${name} AS t SET ${assignments}
      ${
        ifEras(
          `, page = ${page}, era = CASE WHEN t.page <> ${page} THEN greatest(txid_current(), t.era + 1) ELSE t.era END`
        )
      }`,
    insert: (columns) => `INSERT INTO ${name} SELECT ${columns} ${ifEras(", txid_current()")}`
  }
}
