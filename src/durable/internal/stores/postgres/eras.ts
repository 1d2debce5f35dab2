/**
 * Keeps a row cheap to find and to update while an old snapshot is open, such as that of `pg_dump`.
 *
 * PostgreSQL then keeps each version of the row. A lookup visits all versions with its key, and so does the check of the
 * primary key. So the primary key of a table with hot rows ends with the column `era`, and a lookup begins at the highest.
 * A row begins a new era after an update has moved it to another page. Without an old snapshot it stays in its page, so
 * its updates still change no index.
 *
 * Eras only affect speed, because a statement sees one version of a row. The lock of a partition keeps its keys unique.
 * The tables that 0.3.0 has created have no eras.
 *
 * @internal
 */

export const hotTables = ["partitions", "actors", "answers", "counters"] // in the order in which a commit locks them

/** A commit inserts rows in the era of its transaction. Any other row, such as one from a dump, must have a new key. */
const uniqueKeys = (schema: string): ReadonlyArray<string> => [
  `CREATE OR REPLACE FUNCTION ${schema}.refuse_duplicate() RETURNS trigger LANGUAGE plpgsql AS $$
    DECLARE is_taken boolean;
    BEGIN
      EXECUTE format('SELECT true FROM %s WHERE partition = ($1).partition %s', TG_RELID::regclass, TG_ARGV[0])
      INTO is_taken USING NEW;
      IF is_taken THEN
        RAISE unique_violation USING MESSAGE = format('duplicate key in %s; restore into empty tables', TG_RELID::regclass);
      END IF;
      RETURN NEW;
    END $$`,
  ...hotTables.map((table) =>
    `CREATE TRIGGER unique_key BEFORE INSERT ON ${schema}.${table} FOR EACH ROW WHEN (NEW.era <> txid_current())
      EXECUTE FUNCTION ${schema}.refuse_duplicate('${table === "partitions" ? "" : "AND key = ($1).key"}')`
  )
]

/** `page` is the page of the version before. */
export const addEras = (schema: string): ReadonlyArray<string> =>
  hotTables.map((table) =>
    `ALTER TABLE ${schema}.${table} ADD era bigint NOT NULL DEFAULT 0, ADD page bigint, DROP CONSTRAINT ${table}_pkey,
      ADD PRIMARY KEY (partition, ${table === "partitions" ? "" : "key, "}era)`
  ).concat(uniqueKeys(schema))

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
    update: (assignments) =>
      `UPDATE ${name} AS t SET ${assignments}
      ${ifEras(`, page = ${page}, era = CASE WHEN t.page <> ${page} THEN txid_current() ELSE t.era END`)}`,
    insert: (columns) => `INSERT INTO ${name} SELECT ${columns} ${ifEras(", txid_current()")}`
  }
}
