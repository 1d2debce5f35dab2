/**
 * Tells a copy of a store from the store itself, by what an ordinary role can see of its server.
 *
 * @internal
 */
import type * as PgClient from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { type CopySign, signIn } from "../core/internal/copySigns.js"
import { boolean, integer, onlyRow, orNull, reading, type Row, text } from "./columns.js"
import { ownClients } from "./driver.js"
import { cannotTell, label, systemIdentity } from "./timeline.js"

/** Where a store was last opened. A null is something that the role may not read. */
export const Place = Schema.Struct({
  /** The OIDs of the database and of one table. A rename keeps them. */
  oids: Schema.String,
  system: Schema.NullOr(Schema.String),
  timeline: Schema.NullOr(Schema.Number),
  directory: Schema.NullOr(Schema.String),
  /** The addresses in the settings of its nodes since the server has last moved, the latest first. */
  addresses: Schema.Array(Schema.String)
})
export type Place = typeof Place.Type

/** The time from a start of a server to its stop. `started` is in microseconds. */
export interface Run {
  readonly timeline: number
  readonly started: number
}

/** A server that tells its timeline. */
interface Server extends Run {
  readonly system: string
  /** Only a superuser or a member of `pg_read_all_settings` can read it. */
  readonly directory: string | null
  /** Whether it has streamed from a primary in this run, and had no target of recovery. A restore only replays an archive. */
  readonly wasStandby: boolean
  /** When it last discarded its statistics, in microseconds. It does that whenever it recovers from a crash or from a backup. */
  readonly replayed: number
}

/** What a starting node finds. */
export interface Site {
  readonly oids: string
  /** The address in the settings of this node. That of the server itself changes with each restart of a container. */
  readonly address: string | null
  /** Whether the statistics count a heartbeat of a node. Then a node has served here since they were last discarded. */
  readonly hasHeartbeats: boolean
  readonly server: Server | undefined
}

interface Comparison extends Site {
  readonly last: Place
  readonly isAtNewAddress: boolean
  /** The server, unless it is a promoted standby, or a host has accepted this run of it. */
  readonly suspect: Server | undefined
  /** The runs on the timeline of the server that hosts have accepted. */
  readonly runs: ReadonlyArray<Run>
}

interface Copy extends CopySign<Comparison> {
  /** True if the copy has the identity of its source, so that running hosts may follow a failover to it. */
  readonly isPhysical: boolean
}

export const signsOfCopiedDatabase: ReadonlyArray<Copy> = [
  {
    name: "tables",
    isShownBy: ({ last, oids }) => last.oids !== oids,
    sentence: "its tables were copied from another server, database or schema",
    isPhysical: false
  },
  {
    name: "system",
    isShownBy: ({ last, server }) => differ(last.system, server?.system),
    sentence: "it is on an unrelated server, or on another branch",
    isPhysical: false
  },
  {
    name: "timeline",
    isShownBy: ({ last, runs, suspect }) => runs.length === 0 && differ(last.timeline, suspect?.timeline),
    sentence: "its server was recovered from a backup",
    isPhysical: true
  },
  {
    name: "directory",
    isShownBy: ({ last, suspect }) => last.timeline === suspect?.timeline && differ(last.directory, suspect.directory),
    sentence: "its server runs in another data directory",
    isPhysical: true
  },
  {
    name: "replay",
    isShownBy: (found) => found.isAtNewAddress && hasReplayedSinceServing(found),
    sentence: "its server has replayed its WAL, and has a new address",
    isPhysical: true
  },
  {
    name: "address",
    isShownBy: ({ hasHeartbeats, isAtNewAddress, server }) => server === undefined && isAtNewAddress && !hasHeartbeats,
    sentence: "its server has a new address, and no node has served there",
    isPhysical: true
  }
]

const differ = <A>(one: A | null, other: A | null | undefined): boolean =>
  one !== null && other !== null && other !== undefined && one !== other

/** A replay before this run may be the first start of a copy. After the crash of one backend, the nodes have served on. */
const hasReplayedSinceServing = ({ hasHeartbeats, runs, suspect }: Comparison): boolean =>
  suspect !== undefined && runs.length > 0 &&
  (suspect.replayed >= suspect.started || (!hasHeartbeats && runs.every(({ started }) => started < suspect.replayed)))

/** Returns the sign that the store was copied, if there is any. `accepted` are the runs on which its hosts have served. */
export const copyAt = (last: Place, site: Site, accepted: ReadonlyArray<Run>): Copy | undefined => {
  const { address, server } = site
  const runs = accepted.filter(({ timeline }) => timeline === server?.timeline)
  const isTrusted = server?.wasStandby === true || runs.some(({ started }) => started === server?.started)
  const isAtNewAddress = address !== null && last.addresses.length > 0 && !last.addresses.includes(address)
  return signIn(signsOfCopiedDatabase, { ...site, last, isAtNewAddress, runs, suspect: isTrusted ? undefined : server })
}

/** A running host finds a new server within this time, and accepts it unless it is a copy. */
export const followMillis = 3_000
export const pollMillis = 250

const maxAddresses = 16

/** Returns the place to record. `last` has what this role cannot read, and is undefined for a copy or a new store. */
export const placeOf = (
  { address, oids, server }: Site,
  last: Place | undefined,
  accepted: ReadonlyArray<Run>
): Place => {
  const former = last?.addresses ?? []
  // a server that has started anew at a new address has moved, and a copy may take its former one
  const hasMoved = server !== undefined && address !== null && !former.includes(address) && accepted.length > 0 &&
    accepted.every(({ started }) => started !== server.started)
  const known = hasMoved ? [] : former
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

/**
 * PostgreSQL sets the received position to the start of a WAL file before it connects to a primary. A real standby is there too
 * if its primary has just switched files, but it has then replayed a commit from after its own start.
 */
const hasStreamed =
  `coalesce((pg_last_wal_receive_lsn() - '0/0') % pg_size_bytes(current_setting('wal_segment_size')) > 0
  OR pg_last_wal_receive_lsn() IS NOT NULL AND pg_last_xact_replay_timestamp() > pg_postmaster_start_time(), false)`

const lookup = `SELECT ${label} AS label, ${systemIdentity} AS system,
  (SELECT setting FROM pg_settings WHERE name = 'data_directory') AS directory,
  ${hasStreamed}
    AND NOT EXISTS (SELECT FROM pg_settings WHERE name ~ '^recovery_target(_lsn|_name|_time|_xid)?$' AND setting <> '')
    AS was_standby,
  (SELECT coalesce(extract(epoch FROM stats_reset) * 1000000, 0)::bigint::text FROM pg_stat_get_archiver()) AS replayed`

const serverIn = (row: Row): Server => {
  const [, timeline = "", started] = text(row, "label").split("/")
  return {
    system: text(row, "system"),
    timeline: Number.parseInt(timeline, 16),
    started: Number(started),
    directory: orNull(text, row, "directory"),
    wasStandby: boolean(row, "was_standby"),
    replayed: integer(row, "replayed")
  }
}

/** `heartbeats` is a table whose rows only serving nodes update. */
export const siteOf = (sql: SqlClient, oids: string, heartbeats: string): Effect.Effect<Site, SqlError> =>
  Effect.gen(function*() {
    // a transaction that is open survives a question that the server cannot answer
    const ask = <A>(statement: string, values: ReadonlyArray<string>, read: (row: Row) => A) =>
      reading(sql.withTransaction(sql.unsafe<Row>(statement, values)), (rows) => read(onlyRow(rows))).pipe(
        Effect.catchIf(cannotTell, () => Effect.succeed(undefined))
      )
    const server = yield* ask(lookup, [], serverIn)
    const updates = "SELECT pg_stat_get_tuples_updated($1::text::regclass) > 0 AS found"
    const hasHeartbeats = yield* ask(updates, [heartbeats], (row) => boolean(row, "found"))
    return { oids, address: addressOf(sql), hasHeartbeats: hasHeartbeats ?? false, server }
  })

const addressOf = (sql: SqlClient): string | null => {
  // a `PgClient` has its configuration
  const config = ownClients.get(sql)?.config ?? (sql as { readonly config?: PgClient.PgPoolConfig }).config
  const url = config?.url === undefined ? "" : Redacted.value(config.url)
  const { hostname, port } = URL.canParse(url) ? new URL(url) : { hostname: config?.host, port: config?.port }
  return hostname ? `${hostname}:${port || 5432}` : null
}
