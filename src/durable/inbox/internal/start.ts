/** The checks at the start of a host. They come before it joins its cluster, so a host that is refused has taken no row. */
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import { codeOf, identifier } from "../../../postgres/sql.js"
import { isImporter } from "../../../protocols/durable-actors/Imports.js"
import * as Durations from "../../../time/Durations.js"
import { relayId } from "../../actors/internal/calls/Inbox.js"
import { briefOf } from "../../actors/internal/errors.js"
import { inTime } from "../../actors/internal/operations/overview.js"
import { Formats } from "../../actors/internal/schemas/Formats.js"
import type { ActorStoreService } from "../../actors/internal/stores/types.js"
import { checkIdentity, ownStore, recordedIn, standingOf } from "./ownership.js"
import { Relay } from "./relay.js"
import {
  defaultSchema,
  isCurrent,
  lacksTables,
  migrationIn,
  query,
  schemaName,
  spelled,
  undefinedTable
} from "./schema.js"
import type { Table } from "./Table.js"
import { stateOf } from "./work.js"

/** The rights that a host needs, by table. Whoever adds messages also needs INSERT on `messages`. */
const needed = {
  messages: ["SELECT", "DELETE"],
  rejected: ["INSERT"],
  receipts: ["SELECT", "INSERT", "UPDATE", "DELETE"],
  owner: ["SELECT", "INSERT", "UPDATE"]
}

/** Returns a row for each of these tables that exists, with the rights that the role lacks. Reading the catalog needs none. */
const lacking = `SELECT key, current_user::text, has_schema_privilege(n.oid, 'USAGE')::text,
    (SELECT string_agg(r, ', ') FROM json_array_elements_text(value) AS r WHERE NOT has_table_privilege(c.oid, r))
  FROM json_each($2::text::json) JOIN pg_catalog.pg_class AS c ON relname = key
  JOIN pg_catalog.pg_namespace AS n ON n.oid = relnamespace AND nspname = $1::text ORDER BY key`

/** Returns a row if the tables are those of an earlier release. It says whether this role may migrate them. */
const outdated = `SELECT (pg_has_role(relowner, 'USAGE') AND has_schema_privilege(n.oid, 'CREATE'))::text
  FROM pg_catalog.pg_class JOIN pg_catalog.pg_namespace AS n ON n.oid = relnamespace
  WHERE nspname = $1::text AND relname = 'messages' AND NOT ${isCurrent("$1::text")}`

/** Migrates the tables of an earlier release. Without the index, the rows still leave, but a backlog makes each read slow. */
export const upgradeTables = Effect.fnUntraced(function*(sql: SqlClient) {
  const name = yield* schemaName
  if ((yield* query(sql, outdated, [name])).length === 0) return
  // while it waits for an open transaction, it holds up each insertion of the application
  const statements = ["SET LOCAL lock_timeout = '200ms'", migrationIn(name)]
  yield* sql.withTransaction(Effect.forEach(statements, (text) => sql.unsafe(text).unprepared))
})

export const checkTables = Effect.fnUntraced(function*(sql: SqlClient) {
  const name = yield* schemaName
  const tables = yield* query<[string, string, string, string | null]>(sql, lacking, [name, JSON.stringify(needed)])
  if (tables.length < Object.keys(needed).length) {
    // a program may migrate after its node has started. Until then each INSERT fails, and the polls warn
    return name === defaultSchema ? undefined : yield* Effect.die(new Error(lacksTables(name)))
  }
  const [, role, hasUsage] = tables[0]!
  const grant = (what: string) => `GRANT ${what} TO ${identifier(role)};`
  const grants = tables.flatMap(([table, , , rights]) => {
    if (rights === null) return []
    // most hosts also add messages, although none must
    return grant(`${table === "messages" ? `INSERT, ${rights}` : rights} ON ${spelled(name)}.${table}`)
  })
  if (hasUsage !== "true") grants.unshift(grant(`USAGE ON SCHEMA ${spelled(name)}`))
  if (grants.length > 0) {
    return yield* Effect.die(
      new Error(`this host lacks rights on the SQL inbox. Let its owner run: ${grants.join(" ")}`)
    )
  }
  const [mayMigrate] = (yield* query<[string]>(sql, outdated, [name]))[0] ?? []
  if (mayMigrate === "false") {
    return yield* Effect.die(
      new Error("the SQL inbox has the tables of an earlier release. Let its owner run SqlInbox.migrate")
    )
  }
})

/** Returns the token of the relay, which stores it before it claims an inbox. Returns undefined if it cannot tell yet. */
const tokenIn = Effect.fnUntraced(function*(store: ActorStoreService) {
  const { partitions } = yield* store.coordinate([], [])
  // a restore that is under way may still bring the token
  if (partitions.some((one) => isImporter(one.owner))) return undefined
  const state = yield* stateOf<{ readonly token: string }>({ store, formats: new Formats(store) }, Relay, relayId)
  return state?.token ?? ""
})

/** A database that is down, or a store that still lacks its majority, delays a start by this time. */
const patienceMillis = 5_000

/** A host whose store has an inbox tries to read its own this often, with pauses of a second, and then gives up. */
const maxReads = 10

/** Dies unless the table is the inbox that the store has recorded. */
const checkRecorded = (recorded: number, table: Table, reads = 1): Effect.Effect<void> =>
  Effect.matchEffect(inTime(Effect.zip(table.identity, table.owner), patienceMillis), {
    onSuccess: ([identity, owner]) => Effect.orDie(checkIdentity(recorded, identity, owner)),
    onFailure: (error) => {
      if (reads < maxReads && codeOf(error) !== undefinedTable) {
        return Effect.andThen(Durations.sleep(1_000), checkRecorded(recorded, table, reads + 1))
      }
      const text = `the store of this host has a SQL inbox, and the host cannot read its own: ${briefOf(error)}`
      return Effect.die(new Error(`${text}. ${ownStore}`))
    }
  })

/** Dies with the remedy if the host could not use the inbox. What it cannot find out in time is left to the polls, which warn. */
export const checkStart = (
  store: ActorStoreService,
  table: Table,
  prepare: Effect.Effect<void, unknown>
): Effect.Effect<void> => {
  const checks = Effect.gen(function*() {
    yield* Effect.catch(prepare, () => Effect.void)
    const owner = yield* table.owner
    const token = owner === undefined ? undefined : yield* tokenIn(store)
    if (token === undefined) return
    const error = (yield* standingOf(store, table, token)).errorAt(owner)
    if (error !== undefined) yield* Effect.die(error)
  })
  const view = inTime(Effect.suspend(() => store.coordinate([], [])), patienceMillis)
  const recorded = Effect.match(view, { onSuccess: recordedIn, onFailure: () => 0 })
  const checked = Effect.catch(inTime(checks, patienceMillis), () => Effect.void)
  return Effect.all([recorded, checked], { concurrency: 2 }).pipe(
    Effect.flatMap(([identity]) => identity === 0 ? Effect.void : checkRecorded(identity, table)),
    Effect.interruptible
  )
}
