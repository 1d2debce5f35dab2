/**
 * Reads the settings of a connection: where it leads, and who logs in. `tls.ts` gives those of TLS their meaning.
 *
 * @internal
 */
import type * as PgClient from "@effect/sql-pg/PgClient"
import type * as PgConnection from "@effect/sql-pg/PgConnection"
import * as Redacted from "effect/Redacted"
import * as Result from "effect/Result"
import * as Net from "node:net"
import type { Duplex } from "node:stream"
import { clampedMillis } from "../fibers/clamping.js"
import { mistake } from "./sql.js"
import type { Settings, Tls } from "./tls.js"
import { isAboutTls, tlsOf } from "./tls.js"

/** All that is needed to open a connection. */
export interface Login {
  readonly host: string
  readonly port: number
  readonly isTcp: boolean
  readonly connect: () => Duplex
  /** Reads the certificates again. */
  readonly tls: () => Tls
  readonly connectMillis: number
  /** What `PgConnection` needs once the socket is open. */
  readonly config: PgConnection.Config
  /** Whether a proxy gives each transaction another connection to the server, where nothing is prepared. */
  isForgetful: boolean
}

/** `URL` refuses some texts that libpq accepts. */
const query = /(?<=\?)[^#]*/

const tlsParametersOf = (text: string) => [...new URLSearchParams(text)].filter(([name]) => isAboutTls(name))

const hasTls = (text: string, names: RegExp): boolean => [...text.matchAll(names)].some(([, name]) => isAboutTls(name!))

/** The URL of a socket may have a user without a host. */
const isMalformed = (url: string): boolean =>
  /^postgres(ql)?:/.test(url) && ![url, encodeURI(url)].some((text) => URL.canParse(text.replace("@/", "@socket/")))

export const settingsOf = ({ ssl, url }: PgClient.PgPoolConfig): Settings => {
  const whole = url === undefined ? "" : Redacted.value(url)
  const text = query.exec(whole)?.[0].trim() ?? ""
  if (isMalformed(whole)) {
    throw mistake("the URL is not valid; name one host, and percent-encode the user and the password, as %2F for /")
  }
  if (hasTls(/#.*/s.exec(whole)?.[0] ?? "", /[#?&;]([\w-]+)=/g)) {
    throw mistake("the URL has a # before a setting of TLS; write %23 there")
  }
  if (hasTls(text, /\?([^=&?]+)/g) || hasTls(text, /;\s*([\w-]+)=/g)) {
    throw mistake("the URL has a second ? or a ; before a setting of TLS; write & there")
  }
  return {
    parameters: Object.fromEntries(tlsParametersOf(text)),
    option: ssl ?? undefined,
    variables: { ...process.env }
  }
}

/** Removes the settings of TLS from a URL. Effect's client refuses some of their values. */
export const withoutTls = (url: string): string =>
  url.replace(query, (text) => text.split("&").filter((pair) => tlsParametersOf(pair).length === 0).join("&"))

/** The server's own limit for a message. Effect's is 16 MiB, which a row may exceed. */
const maxMessageSize = 2 ** 30

/** As in Effect's client, a field has priority over the URL. Throws if a setting cannot be honoured. */
export const makeLogin = (config: PgClient.PgPoolConfig): Login => {
  const settings = settingsOf(config)
  let tls = tlsOf(settings)
  const url = partsOf(config.url)
  const host = config.host ?? url["host"] ?? "localhost"
  const port = config.port ?? Number(url["port"] ?? 5432)
  const path = config.path ?? (host.startsWith("/") ? `${host}/.s.PGSQL.${port}` : undefined)
  const probing = config.keepAlive && { keepAlive: true, keepAliveInitialDelay: clampedMillis(config.keepAlive) }
  const password = url["password"] ?? process.env["PGPASSWORD"]
  const { startupParameters } = config
  return {
    host,
    port,
    isTcp: config.stream === undefined && path === undefined,
    connect: config.stream ??
      (() => path === undefined ? Net.connect({ host, port, noDelay: true, ...probing }) : Net.connect({ path })),
    // certificates are renewed, and a file may be missing for that moment
    tls: () => tls = Result.getOrElse(Result.try(() => tlsOf(settings)), () => tls),
    connectMillis: clampedMillis(config.connectTimeout ?? connectMillisOf(url["connect_timeout"])) || Infinity,
    config: {
      username: config.username ?? url["user"],
      password: config.password ?? (password === undefined ? undefined : Redacted.make(password)),
      database: config.database ?? url["dbname"],
      applicationName: config.applicationName ?? startupParameters?.["application_name"] ?? url["application_name"],
      startupOptions: config.startupOptions ?? url["options"] ?? process.env["PGOPTIONS"],
      startupParameters,
      prepare: config.prepare,
      preparedStatementCacheSize: config.preparedStatementCacheSize,
      maxMessageSize
    },
    isForgetful: false
  }
}

const connectMillisOf = (seconds = "5"): number => {
  if (!/^\d+$/.test(seconds)) {
    throw mistake(`connect_timeout=${seconds} is not valid; give whole seconds, or 0 for no limit`)
  }
  return Number(seconds) * 1_000
}

/** The parts of a URL, by the names of libpq. */
const partsOf = (secret: Redacted.Redacted | undefined): Partial<Record<string, string>> => {
  if (secret === undefined) return {}
  const text = Redacted.value(secret)
  // `URL` refuses a user without a host, which is usual with a socket
  const hasHost = URL.canParse(text)
  const { hostname, password, pathname, port, protocol, searchParams, username } = new URL(
    hasHost ? text : text.replace("@/", "@socket/")
  )
  if (!/^postgres(ql)?:$/.test(protocol)) throw new Error("the URL must begin with postgres://")
  const parts = {
    host: !hasHost ? "" : hostname.replace(/^\[(.*)\]$/, "$1"),
    port,
    user: username,
    password,
    dbname: pathname.slice(1)
  }
  return Object.fromEntries([
    ...Object.entries(parts).flatMap(([name, value]) => value === "" ? [] : [[name, decodeURIComponent(value)]]),
    ...searchParams
  ])
}
