/** The settings of a node. Each is an option, and a variable of Effect's `Config` with the same name. */
import * as Config from "effect/Config"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Redacted from "effect/Redacted"
import process from "node:process"
import { plainName } from "../../../core/internal/settingText.js"
import { InvalidSettings } from "../../../services/internal/types.js"

export { InvalidSettings }

type Secret = string | Redacted.Redacted<string>

/**
 * Where a node runs. An absent option comes from Effect's `Config`: `postgresUrl` is `SYNOD_POSTGRES_URL`.
 *
 * @since 0.4.0
 * @category models
 */
export interface Settings {
  /** The name of this node. Its data folder records it. Defaults to "a", and on PostgreSQL to a new name at each start. */
  readonly id?: string | undefined
  /** The data folder. Defaults to "data" in the folder of the project. */
  readonly data?: string | undefined
  /**
   * Whether a node that finds no store in its folder or its schema creates one. Otherwise it fails to start, but an
   * empty folder may still `join`. By default, a node creates a store only on a developer's machine.
   *
   * @since 0.5.0
   */
  readonly create?: boolean | undefined
  /** Chooses a cluster: the members with this node, as `a=host:port,b=host:port` or by name. A simulation needs only names. */
  readonly peers?: string | { readonly [node: string]: string } | ReadonlyArray<string> | undefined
  /** Whether a node with an empty folder joins the running `peers`, and never begins a cluster. Defaults to false. */
  readonly join?: boolean | undefined
  /**
   * The consensus algorithm. The data record it, so it cannot change. Defaults to "raft".
   *
   * @since 0.5.0
   */
  readonly algorithm?: "raft" | "multi-paxos" | "pbft" | undefined
  /**
   * For PBFT: the file with the private Ed25519 key of this node, in PEM format.
   *
   * @since 0.5.0
   */
  readonly pbftKeyFile?: string | undefined
  /**
   * For PBFT: the folder with the public key of each member, in a file such as `a.pub`.
   *
   * @since 0.5.0
   */
  readonly pbftPublicKeys?: string | undefined
  /** Chooses PostgreSQL. */
  readonly postgresUrl?: Secret | undefined
  /** Defaults to "synod_actors". */
  readonly postgresSchema?: string | undefined
  /**
   * The most connections to PostgreSQL that this node has at once, for all its services. Defaults to 6.
   *
   * @since 0.7.0
   */
  readonly postgresConnections?: number | undefined
  /**
   * How nodes on PostgreSQL talk to each other. With "postgres" they use its notifications, and need no ports, as on
   * Heroku or Cloud Run. All nodes need the same value. Defaults to "tcp".
   *
   * @since 0.7.0
   */
  readonly network?: "tcp" | "postgres" | undefined
  /**
   * The secret that all nodes share, of at least 16 characters. It also encrypts their messages. Nodes on loopback need
   * none: they share one that is generated for their user.
   */
  readonly secret?: Secret | undefined
  /**
   * Sends messages between nodes as plain text: for Bun and Deno, or in a mesh that encrypts. All nodes need the same value.
   *
   * @since 0.9.0
   */
  readonly insecurePlainMessages?: boolean | undefined
  /** The `host:port` to listen on for other nodes. Defaults to the port of `peers` or `advertise`, or to a free one. */
  readonly listen?: string | undefined
  /** On PostgreSQL, the `host:port` at which other nodes reach this one. Defaults to an address of the machine. */
  readonly advertise?: string | undefined
  /** Nodes and data of a cluster with another name are refused. Defaults to "synod". */
  readonly cluster?: string | undefined
  /** The number of partitions of a new store, from 1 to 1,024. Defaults to 64. */
  readonly partitions?: number | undefined
  /**
   * How long a node may be silent before the others take over its work. Elections, leases, failure detectors and the
   * timeouts of the network follow it, so raise only this one on busy machines. Defaults to 2.5 seconds.
   */
  readonly lostAfter?: Duration.Input | undefined
  /**
   * How long running handlers, jobs, activities and queue items may go on when their host stops. Defaults to 20 seconds beside
   * other hosts, and to 2 seconds at a node that runs alone.
   *
   * @since 0.7.0
   */
  readonly handoverTimeout?: Duration.Input | undefined
  /**
   * A label for the code of this node, such as its commit. Hosts of durable actors and failures of workflows show it.
   *
   * @since 0.7.0
   */
  readonly release?: string | undefined
  /** The three PEM files for TLS between the nodes. */
  readonly memberCertFile?: string | undefined
  readonly memberKeyFile?: string | undefined
  readonly memberCaFile?: string | undefined
  /** The `host:port` of the probes, the metrics, the inspector and the API for operators. They are off without it. */
  readonly http?: string | undefined
  /** The file with the tokens of that API, or its content. */
  readonly tokensFile?: string | undefined
  readonly tokens?: Secret | undefined
  /** The PEM files for HTTPS. With `tlsClientCaFile`, clients need a certificate. */
  readonly tlsCertFile?: string | undefined
  readonly tlsKeyFile?: string | undefined
  readonly tlsClientCaFile?: string | undefined
  /**
   * Allows `http` beyond loopback without those files, behind a proxy or in a mesh that encrypts.
   *
   * @since 0.9.0
   */
  readonly insecurePlainHttp?: boolean | undefined
}

export type Name = keyof Settings

/** The settings that make sense only with another one, by the settings of which each needs one. */
export const prerequisites: { readonly [name in Name]-?: ReadonlyArray<Name> } = {
  id: [],
  data: [],
  peers: [],
  join: ["peers"],
  create: [],
  algorithm: [],
  pbftKeyFile: ["pbftPublicKeys"],
  pbftPublicKeys: ["pbftKeyFile"],
  postgresUrl: [],
  postgresSchema: ["postgresUrl"],
  postgresConnections: ["postgresUrl"],
  network: ["postgresUrl"],
  secret: ["peers", "postgresUrl"],
  insecurePlainMessages: ["peers", "postgresUrl"],
  listen: ["peers", "postgresUrl"],
  advertise: ["postgresUrl"],
  cluster: [],
  partitions: [],
  lostAfter: [],
  handoverTimeout: [],
  release: [],
  memberCertFile: ["peers", "postgresUrl"],
  memberKeyFile: ["peers", "postgresUrl"],
  memberCaFile: ["peers", "postgresUrl"],
  http: [],
  tokensFile: ["http"],
  tokens: ["http"],
  tlsCertFile: ["http"],
  tlsKeyFile: ["http"],
  tlsClientCaFile: ["http"],
  insecurePlainHttp: [] // the commands read it too
}

export const names = Object.keys(prerequisites) as ReadonlyArray<Name>

/** The defaults of the settings that say which store a node opens, and under which names. */
export const defaults = { id: "a", data: "data", postgresSchema: "synod_actors", cluster: "synod" } as const

export const variableOf = (name: Name): string => `SYNOD_${name.replaceAll(/[A-Z]/g, "_$&").toUpperCase()}`

export interface Variables {
  readonly [variable: string]: string | undefined
}

/** The variables of the SQL inbox, of the commands, of the simulator and of Synod's tests, and those that Kubernetes sets for a Service. */
const foreign = [
  /^SYNOD_(ACCEPT_DISK|DEMO|ENDPOINTS|INBOX_SCHEMA|TOKEN|SEEDS?|STRATEGY|RECORD)$/,
  /^SYNOD_(CHROMIUM|CORPORA|MAIN|PAGE|POSTGRES_BIN|SCALE|WRITE)$/,
  /_SERVICE_(HOST|PORT)|_PORT_\d+_(TCP|UDP)/
]

/** `node --env-file` reads a file in UTF-16 as one variable, whose name begins with the two bytes of the mark. */
const isOfUtf16 = (name: string): boolean => name.startsWith("\ufffd\ufffd")

const ofUtf16 = "a file of variables is saved as UTF-16, so Node.js has read none of them: save it as UTF-8. If this " +
  "node has run with that file before, it has used the default settings, and its store is in the folder data"

/**
 * Returns the variables of a node, with their names and values as they were written. `Config` cannot list its names,
 * and it hides an empty variable. So the environment shows unknown, misspelt and empty ones.
 */
export const variables: Effect.Effect<Variables, InvalidSettings> = Effect.gen(function*() {
  if (Object.keys(process.env).some(isOfUtf16)) return yield* new InvalidSettings({ problems: [ofUtf16] })
  const known = names.map(variableOf)
  const toRead = new Set(known)
  const found: Record<string, string | undefined> = {}
  for (const [spelling, value = ""] of Object.entries(process.env)) {
    const name = plainName(spelling)
    if (!name.startsWith("SYNOD_") || foreign.some((pattern) => pattern.test(name))) continue
    if (name.endsWith("_PORT") && /^(tcp|udp):/.test(value)) continue
    if (known.includes(name)) toRead.add(spelling)
    if (!known.includes(name) || value === "") found[spelling] = ""
  }
  for (const name of toRead) found[name] = yield* Config.withDefault(Config.String(name), found[name])
  return found
}).pipe(
  Effect.mapError((error) =>
    error instanceof InvalidSettings ? error : new InvalidSettings({ problems: [error.message] })
  )
)
