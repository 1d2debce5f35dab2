/** Applies the rules of `StoreChoice` to a schema. Import this file dynamically, since it loads the driver. */
import * as PgClients from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql/SqlError"
import { shown } from "../../core/internal/settingText.js"
import { reading, type Row, text } from "../../postgres/columns.js"
import { layerClient } from "../../postgres/connect.js"
import { identifier } from "../../postgres/sql.js"
import { configOf } from "./database.js"
import { refusalOfNewStore, unasked } from "./settings/ban.js"
import { type Database, defaultSchema, describeDatabase, type Plan } from "./settings/plan.js"
import { looksLike, type StoreChoice } from "./settings/StoreChoice.js"

/**
 * The schemas with a store of durable actors, or with shared logs. The catalogue also lists those that the role may not
 * use, so a missing right does not look like a missing store.
 */
const listStores = `SELECT n.nspname::text AS name,
    (count(*) FILTER (WHERE c.relname IN ('store_version', 'partitions', 'members')) >= 2)::text AS actors,
    (count(*) FILTER (WHERE c.relname IN ('log', 'entry', 'piece')) = 3)::text AS logs
  FROM pg_catalog.pg_namespace n JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid
  WHERE c.relname IN ('store_version', 'partitions', 'members', 'log', 'entry', 'piece')
  GROUP BY n.nspname
  HAVING count(*) FILTER (WHERE c.relname IN ('store_version', 'partitions', 'members')) >= 2
    OR count(*) FILTER (WHERE c.relname IN ('log', 'entry', 'piece')) = 3`

/** The id of the row among the shared logs that marks an unfinished restore. */
export const restoreMark = "0"

/** Returns the plan with what its schema contains, and adds the problems of that schema. */
export const chooseSchema = (choice: StoreChoice, plan: Plan, database: Database): Effect.Effect<Plan, SqlError> =>
  Effect.gen(function*() {
    const sql = (yield* PgClients.PgClient).withoutTransforms()
    const found = yield* reading(
      sql.unsafe<Row>(listStores),
      (rows) =>
        rows.map((row) => ({
          name: text(row, "name"),
          hasActors: text(row, "actors") === "true",
          hasLogs: text(row, "logs") === "true"
        }))
    )
    const stores = found.map(({ name }) => name)
    const describe = (schema: string) => describeDatabase({ ...database, schema })
    const schema = database.schema ?? defaultSchema
    choice.checkPlace({
      setting: "postgresSchema",
      hasStore: (name) => stores.includes(name),
      near: (name) => stores.filter((other) => looksLike(name, other)),
      describe
    }, schema)
    const others = plan.create === undefined && !stores.includes(schema)
      ? stores.map((one) => shown(one)).join(", ")
      : ""
    const ban = plan.ban ?? (others === "" ? undefined : unasked(`the database has a store in ${others}`))
    if (choice.problems.length === 0 && !stores.includes(schema) && ban !== undefined) {
      choice.problems.push(refusalOfNewStore(`${describe(schema)} has no store`, ban))
    }
    if (found.some(({ hasLogs, name }) => name === schema && hasLogs) && (yield* isRestoring(schema))) {
      choice.problems.push(
        `a restore into ${describe(schema)} has not finished. Repeat \`synod admin restore\`. To give up the restore ` +
          "instead, drop that schema"
      )
    }
    const lacksActors = found.some(({ hasActors, name }) => name === schema && !hasActors)
    const foundActors = stores.includes(schema) && !lacksActors
    return { ...plan, foundActors, lacksActors, isNew: !stores.includes(schema), store: { ...database, schema } }
  }).pipe(Effect.provide(layerClient(configOf(database))))

/** A role that may not read the logs gets its refusal from the service that needs them. */
const isRestoring = (schema: string) =>
  Effect.gen(function*() {
    const sql = (yield* PgClients.PgClient).withoutTransforms()
    const readable = yield* sql.unsafe(
      `SELECT 1 FROM pg_catalog.pg_namespace n JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid WHERE n.nspname = $1
        AND c.relname = 'log' AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')`,
      [schema]
    )
    if (readable.length === 0) return false
    return (yield* sql.unsafe(`SELECT 1 FROM ${identifier(schema)}.log WHERE id = $1`, [restoreMark])).length > 0
  })
