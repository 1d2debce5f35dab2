/**
 * Decides which store may take the rows of an inbox. The table `owner` has the claim of that store.
 *
 * A restored or copied store has the token of its source. So a claim also says when the store was last copied, and where the
 * inbox and the store were. A copy takes over only an inbox that was copied too, or whose owner it has replaced.
 */
import * as Effect from "effect/Effect"
import { copiedAt } from "../../actors/internal/stores/lineage.js"
import type { ActorStoreService } from "../../actors/internal/stores/types.js"
import { schemaName, schemaVariable, spelled } from "./schema.js"
import type { Table } from "./Table.js"

/** A claim of 0.8.0 or earlier has only the token. An empty part is unknown. */
interface Claim {
  /** That of the relay. */
  readonly token: string
  /** When the store was last restored, recovered or copied. */
  readonly copied: string
  /** The `place` of the inbox. */
  readonly inbox: string
  /** The name of the store, if it is on the server of the inbox. Only one store there can have it. */
  readonly store: string
}

const textOf = ({ copied, inbox, store, token }: Claim): string => [token, copied, inbox, store].join(" ").trimEnd()

const claimIn = (text: string): Claim => {
  const [token = "", copied = "", inbox = "", store = ""] = text.split(" ")
  return { token, copied, inbox, store }
}

const foreignInbox = (schema: string): string =>
  `the inbox in the schema ${schema} belongs to another cluster. Give this process the settings of that ` +
  `cluster, or an inbox of its own with ${schemaVariable}. If that cluster is gone for good, as after a reset ` +
  `of its store, run DELETE FROM ${schema}.owner`

const inboxOfSource = (schema: string): string =>
  `this store was restored or copied, and the inbox in the schema ${schema} belongs to its source. Give the copy a ` +
  `database of its own, or another inbox with ${schemaVariable}. If it replaces its source, stop that, and run ` +
  `DELETE FROM ${schema}.owner`

const refusalOf = (found: Claim, own: Claim): ((schema: string) => string) | undefined => {
  if (found.token !== own.token) return foreignInbox
  const isInboxCopied = found.inbox !== "" && own.inbox !== "" && found.inbox !== own.inbox
  const hasReplacedOwner = own.store !== "" && found.store === own.store
  return found.copied === own.copied || isInboxCopied || hasReplacedOwner ? undefined : inboxOfSource
}

/** Returns the claim of this store, and a function that returns the error for a claim that excludes it. */
export const standingOf = Effect.fnUntraced(function*(store: ActorStoreService, table: Table, token: string) {
  const schema = spelled(yield* schemaName)
  const view = yield* store.coordinate([], [])
  const server = store.timelineOf?.(view)
  const site = table.site && (yield* table.site)
  const own: Claim = {
    token,
    copied: String(copiedAt(view) || ""),
    inbox: site?.place ?? "",
    store: server !== undefined && server.started === site?.started ? server.store : ""
  }
  const errorAt = (found: string | undefined): Error | undefined => {
    const refusal = found === undefined ? undefined : refusalOf(claimIn(found), own)
    return refusal && new Error(refusal(schema))
  }
  return { claim: textOf(own), errorAt }
})
