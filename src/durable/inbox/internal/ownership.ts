/**
 * Binds one store and one inbox to each other. The table `owner` has the token of the store's relay, and a note of the store has the
 * identity of that table. A restored store has another identity itself, and so begins without that note.
 */
import * as Effect from "effect/Effect"
import type { View } from "../../../protocols/durable-actors/Rows.js"
import { identityIn, note, noteIn } from "../../actors/internal/stores/lineage.js"
import type { ActorStoreService } from "../../actors/internal/stores/types.js"
import { schemaName, schemaVariable, spelled } from "./schema.js"
import type { Identity, Table } from "./Table.js"

const noteKey = (view: View<Uint8Array>): string => `#inbox/${identityIn(view)}`

/** Returns the identity of the inbox that a store has, or 0 if it has claimed none. */
export const recordedIn = (view: View<Uint8Array>): number => noteIn(view, noteKey(view))

export const foreignInbox = Effect.map(schemaName, (name) =>
  new Error(
    `the inbox in the schema ${spelled(name)} belongs to another cluster. Give this process the settings of that ` +
      `cluster, or an inbox of its own with ${schemaVariable}. If that cluster is gone for good, as after a reset ` +
      `of its store, run DELETE FROM ${spelled(name)}.owner`
  ))

export const ownStore = "A preview or a test needs a store of its own: set SYNOD_POSTGRES_SCHEMA or SYNOD_DATA"

/**
 * Fails if the store has recorded another inbox. A new database can repeat an identity, but it has no owner.
 * The comment that allows a move names both inboxes, so it is void in a dump.
 */
export const checkIdentity = Effect.fnUntraced(function*(recorded: number, own: Identity, owner: string | undefined) {
  const move = `inbox ${own.number} replaces ${recorded}`
  if (recorded === 0 || own.comment === move || (own.number === recorded && owner !== undefined)) return
  const schema = spelled(yield* schemaName)
  const error = new Error(
    `the store of this host has another SQL inbox than that in the schema ${schema} of its SqlClient, so this host would ` +
      `do the work of another database. ${ownStore}. If you have moved the inbox on purpose, stop the hosts of the ` +
      `former one, and run COMMENT ON TABLE ${schema}.owner IS '${move}'`
  )
  return yield* Effect.fail(error)
})

/**
 * Claims a table that has no owner, and records it in the store. Fails if the table belongs to another cluster, whose rows this one
 * would take, and whose receipts it would delete. A script that has the application's URL and none of Synod's settings is such a cluster.
 */
export const claim = Effect.fnUntraced(function*(store: ActorStoreService, table: Table, token: string) {
  const view = yield* store.coordinate([], [])
  const identity = yield* table.identity
  yield* checkIdentity(recordedIn(view), identity, yield* table.owner)

  yield* table.claim(token)
  if ((yield* table.owner) !== token) return yield* Effect.flatMap(foreignInbox, Effect.fail)
  if (recordedIn(view) !== identity.number) yield* store.coordinate([note(noteKey(view), identity.number)], [])
})
