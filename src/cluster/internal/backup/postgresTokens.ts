/** Makes the fencing tokens of a cluster on PostgreSQL jump after its store has gone back in time. */
import { PgClient } from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import { onlyRow, orNull, reading, type Row, text } from "../../../postgres/columns.js"
import { identifier, printable } from "../../../postgres/sql.js"
import { rolledBack } from "../../../protocols/durable-actors/Imports.js"
import { Restore } from "../../../services/consensus/internal/replica/revisionSkip.js"
import { failure } from "../../../services/consensus/internal/shared-log/postgres/errors.js"
import type { ConsensusService } from "../../../services/consensus/ReplicatedStateMachine.js"
import type { LogError } from "../../../services/consensus/SharedLogError.js"
import { copiedPrefix, perSecond, reachedAt } from "./tokens.js"

/**
 * Returns when the store of durable actors was last restored, recovered or copied, in milliseconds. For one that is sealed
 * because it has lost commits, that is now: an operator may unseal it while this node runs.
 */
export const timeOfCopy = (schema: string): Effect.Effect<number | undefined, LogError, PgClient> =>
  Effect.gen(function*() {
    const sql = (yield* PgClient).withoutTransforms()
    const found = yield* sql.unsafe("SELECT 1 FROM pg_tables WHERE schemaname = $1 AND tablename = 'members'", [schema])
    if (found.length === 0) return undefined
    const micros = yield* reading(
      sql.unsafe<Row>(
        `SELECT greatest(
          (SELECT max(split_part(key, '/', 2)::bigint) FROM ${identifier(schema)}.members WHERE starts_with(key, $1)),
          (SELECT extract(epoch FROM now()) * 1000000 FROM ${
            identifier(schema)
          }.partitions WHERE owner = $2 LIMIT 1)::bigint
        )::text AS micros`,
        [copiedPrefix, printable(rolledBack)]
      ),
      (rows) => orNull(text, onlyRow(rows), "micros")
    )
    return micros === null ? undefined : Number(micros) / 1_000
  }).pipe(Effect.mapError(failure))

/** Locks and key-value stores then serve no call before their revisions are above all that were possible at that time. */
export const skippingTokens = <A extends ConsensusService>(consensus: A, copiedAt: number): A => {
  const replicate: ConsensusService["replicate"] = (machine) => {
    const kind = machine.backup?._tag
    if (kind !== "Locks" && kind !== "KeyValue") return consensus.replicate(machine)
    const bound = reachedAt(copiedAt, kind === "Locks" ? perSecond.lockRevision : perSecond.keyRevision) - 1
    const restore = { revision: () => bound, isBound: true, onSkip: () => {} }
    return Effect.provideService(consensus.replicate(machine), Restore, restore)
  }
  return { ...consensus, replicate }
}
