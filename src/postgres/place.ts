/**
 * Tells a copy of a store from the store itself, by what an ordinary role can see of its server.
 *
 * ```
 * a dump               other OIDs, or another system identifier
 * a point in time      a new timeline, on a server that has not streamed from its primary to the end
 * a copy of the files  another data directory, or a server that has replayed its WAL and is reached at a new address
 * ```
 * A restart, a crash, a new address and a promoted standby each show at most a part of these signs. Nor is a server a copy
 * if a host that was already running has accepted it.
 *
 * @internal
 */
import type * as PgClient from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { boolean, integer, onlyRow, orNull, reading, type Row, text } from "./columns.js"
import { ownClients } from "./driver.js"
import { cannotTell, label } from "./timeline.js"

/** Where a store was last opened. A null is something that the role may not read. */
export const Place = Schema.Struct({
  /** The OIDs of the database and of one table. A rename keeps them. */
  oids: Schema.String,
  system: Schema.NullOr(Schema.String),
  timeline: Schema.NullOr(Schema.Number),
  directory: Schema.NullOr(Schema.String),
  /** The addresses in the settings of its nodes, the latest first. */
  addresses: Schema.Array(Schema.String)
})
export type Place = typeof Place.Type

/** The time from a start of a server to its stop. `started` is in microseconds. */
export interface Run {
  readonly timeline: number
  readonly started: number
}

/** A server that tells its timeline. */
export interface Server extends Run {
  readonly system: string
  /** Only a superuser or a member of `pg_read_all_settings` can read it. */
  readonly directory: string | null
  /** The address in the settings of this node. That of the server itself changes with each restart of a container. */
  readonly address: string | null
  /** Whether it has streamed from a primary in this run, and had no target of recovery. A restore only replays an archive. */
  readonly wasStandby: boolean
  /** When it last discarded its statistics, in microseconds. It does that whenever it replays its WAL at a start. */
  readonly replayed: number
}

export type Copy = "dump" | "point in time" | "files"

/** A running host finds a new server within this time, and accepts it unless it is a copy. */
export const followMillis = 3_000
export const pollMillis = 250

/** A server has discarded its statistics within this time after its start. */
const startMicros = 60_000_000

const maxAddresses = 16

/** Returns how the store was copied, if it was. `accepted` are the runs on which its hosts have served. */
export const copyAt = (
  last: Place,
  oids: string,
  server: Server | undefined,
  accepted: ReadonlyArray<Run>
): Copy | undefined => {
  if (last.oids !== oids || differ(last.system, server?.system ?? null)) return "dump"
  if (server === undefined || server.wasStandby) return undefined

  const onTimeline = accepted.filter(({ timeline }) => timeline === server.timeline)
  if (onTimeline.some(({ started }) => started === server.started)) return undefined
  if (onTimeline.length === 0 && differ(last.timeline, server.timeline)) return "point in time"
  if (last.timeline === server.timeline && differ(last.directory, server.directory)) return "files"

  const lastServed = Math.max(...onTimeline.map(({ started }) => started))
  const hasReplayed = server.replayed >= Math.min(server.started, lastServed + startMicros)
  const isElsewhere = server.address !== null && last.addresses.length > 0 && !last.addresses.includes(server.address)
  return onTimeline.length > 0 && hasReplayed && isElsewhere ? "files" : undefined
}

const differ = <A>(one: A | null, other: A | null): boolean => one !== null && other !== null && one !== other

/** Returns the place to record. `last` has what this role cannot read, and is undefined for a copy or a new store. */
export const placeOf = (oids: string, server: Server | undefined, last: Place | undefined): Place => {
  const known = last?.addresses ?? []
  const address = server?.address ?? null
  const timeline = server?.timeline ?? last?.timeline ?? null
  return {
    oids,
    system: server?.system ?? last?.system ?? null,
    timeline,
    directory: server?.directory ?? (last?.timeline === timeline ? last.directory : null),
    addresses: address === null || known.includes(address) ? known : [address, ...known].slice(0, maxAddresses)
  }
}

/** The run that a note of `Guard` accepts, if the key is of that kind. */
export const runsIn = (key: string): ReadonlyArray<Run> => {
  const found = /^#server\/(?!was\/).*\/(\d+)\/(\d+)$/.exec(key)
  return found === null ? [] : [{ timeline: Number(found[1]), started: Number(found[2]) }]
}

/** All branches of a database at Neon have one system identifier, so the id of the branch is added to it. */
const lookup = `SELECT ${label} AS label, coalesce(current_setting('neon.timeline_id', true), '') AS branch,
  (SELECT setting FROM pg_settings WHERE name = 'data_directory') AS directory,
  pg_last_wal_receive_lsn() IS NOT NULL
    AND NOT EXISTS (SELECT FROM pg_settings WHERE name ~ '^recovery_target(_lsn|_name|_time|_xid)?$' AND setting <> '')
    AS was_standby,
  (SELECT coalesce(extract(epoch FROM stats_reset) * 1000000, 0)::bigint::text FROM pg_stat_get_archiver()) AS replayed`

/** Returns undefined if the server does not tell its timeline. A transaction that is open survives that. */
export const serverOf = (sql: SqlClient): Effect.Effect<Server | undefined, SqlError> =>
  reading(sql.withTransaction(sql.unsafe<Row>(lookup)), (rows): Server => {
    const row = onlyRow(rows)
    const [system = "", timeline = "", started] = text(row, "label").split("/")
    return {
      system: system + text(row, "branch"),
      timeline: Number.parseInt(timeline, 16),
      started: Number(started),
      directory: orNull(text, row, "directory"),
      address: addressOf(sql),
      wasStandby: boolean(row, "was_standby"),
      replayed: integer(row, "replayed")
    }
  }).pipe(Effect.catchIf(cannotTell, () => Effect.succeed(undefined)))

const addressOf = (sql: SqlClient): string | null => {
  // a `PgClient` has its configuration
  const config = ownClients.get(sql)?.config ?? (sql as { readonly config?: PgClient.PgPoolConfig }).config
  const url = config?.url === undefined ? "" : Redacted.value(config.url)
  const { hostname, port } = URL.canParse(url) ? new URL(url) : { hostname: config?.host, port: config?.port }
  return hostname ? `${hostname}:${port || 5432}` : null
}
