/**
 * Shared logs in an etcd cluster. Needs etcd 3.4 or later. `layer` uses gRPC if the packages `@grpc/grpc-js` and
 * `@grpc/proto-loader` are installed. Without them, and at an endpoint that does not answer gRPC, it uses etcd's JSON
 * gateway. A cluster with both users and client certificates needs gRPC.
 *
 * An append is one transaction with two writes, however many entries it has. Appends that come while one is under way
 * share the next one, up to the largest request that etcd accepts. A request whose answer was lost is repeated at the
 * next endpoint; it compares the head of the log first, so that its entries are written once.
 *
 * A leader holds a key with a lease, and the revision of that key is its term.
 *
 * The keys of a log begin with `PREFIX/LOG/`. Special characters of the name are encoded. With authentication, the user
 * needs the permission to read and write them: `etcdctl role grant-permission ROLE readwrite PREFIX/ --prefix`.
 *
 * etcd keeps every version of a key until its history is compacted, so start it with `--auto-compaction-retention`, for
 * example with `1h`. Its database holds 2 GiB by default (`--quota-backend-bytes`), and a full one refuses appends with
 * `LogUnavailable`.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { KeyValue, LogConsensus } from "synod"
 * import * as EtcdLog from "synod/services/EtcdLog"
 *
 * const engine = EtcdLog.layer({
 *   endpoints: ["https://10.0.0.1:2379", "https://10.0.0.2:2379", "https://10.0.0.3:2379"],
 *   login: { user: "shop", password: "..." },
 *   tls: { ca: "-----BEGIN CERTIFICATE-----..." }
 * })
 * const consensus = LogConsensus.layer({ node: "a", cluster: "shop" }).pipe(Layer.provide(engine))
 * KeyValue.put("a", "1").pipe(Effect.provide(Layer.provide(KeyValue.layer, consensus)))
 * ```
 *
 * @since 0.2.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Effect from "effect/Effect"
import * as HttpClient from "effect/http/HttpClient"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { checkUntestedEffect } from "../../actor/internal/untestedEffect.js"
import { clampedMillis } from "../../fibers/clamping.js"
import * as Microtask from "../../fibers/Microtask.js"
import { configured } from "../../network/internal/config.js"
import { tlsProblem } from "../../network/internal/tls.js"
import { makeStopwatch } from "../../time/Durations.js"
import { engine, makeClient, refusal, unavailable } from "./internal/shared-log/etcd/client.js"
import { overClient, overUndici } from "./internal/shared-log/etcd/gateway.js"
import { overGrpc } from "./internal/shared-log/etcd/grpc.js"
import { openLog } from "./internal/shared-log/etcd/log.js"
import type { Options, Tls } from "./internal/shared-log/etcd/options.js"
import type { Transport } from "./internal/shared-log/etcd/transport.js"
import { type Limits, SharedLog } from "./SharedLog.js"
import type { LogError, LogRefused } from "./SharedLogError.js"

export type { Options, Tls } from "./internal/shared-log/etcd/options.js"

const leastVersion = [3, 4] as const
/** For keys, lengths and the message around them. */
const overheadBytes = 65_536

const isTooOld = (version: string): boolean => {
  const [major = 0, minor = 0] = version.split(".").map(Number)
  return major < leastVersion[0] || (major === leastVersion[0] && minor < leastVersion[1])
}

const make = <E, R>(
  options: Options,
  transport: (endpoints: ReadonlyArray<string>) => Effect.Effect<Transport, E, R>
): Layer.Layer<SharedLog, E | LogError, Exclude<R, Scope.Scope>> => {
  const endpoints = [options.endpoints].flat().map((endpoint) => endpoint.replace(/\/+$/, ""))
  const timeoutMillis = clampedMillis(options.timeout ?? "5 seconds")
  const leaseMillis = clampedMillis(options.lease ?? "3 seconds")
  const appendBytes = (options.maxRequestBytes ?? 1_572_864) - overheadBytes
  if (endpoints.length === 0) throw new RangeError("etcd log: no endpoints")
  for (const endpoint of endpoints) {
    if (!/^https?:\/\/[^/]/.test(endpoint) || !URL.canParse(endpoint)) {
      throw new RangeError(`etcd log: ${endpoint} is not an HTTP address`)
    }
  }
  if (!(timeoutMillis >= 1)) throw new RangeError("etcd log: timeout must be at least 1 ms")
  if (!(leaseMillis >= 1_000)) throw new RangeError("etcd log: lease must be at least 1 second")
  if (!(appendBytes >= overheadBytes)) {
    throw new RangeError(`etcd log: maxRequestBytes must be at least ${2 * overheadBytes}`)
  }
  const limits: Limits = { appendBytes, appendEntries: 8_192, pieceBytes: Math.min(appendBytes, 1_048_576) }
  return Layer.effect(
    SharedLog,
    Effect.gen(function*() {
      yield* checkUntestedEffect
      // half of the time, since an append may wait for the one before it
      const client = makeClient(yield* transport(endpoints), endpoints, {
        user: options.login,
        timeoutMillis: timeoutMillis / 2,
        now: yield* makeStopwatch
      })
      const version = yield* Effect.catchTag(
        client.version,
        "Unanswered",
        (error) => Effect.fail(unavailable(error))
      )
      if (version !== undefined && isTooOld(version)) {
        return yield* refusal("Version", `its version is ${version}, and ${leastVersion.join(".")} is needed`)
      }
      yield* Microtask.forkScoped(client.follow)
      return { engine, open: (name) => openLog(client, options.prefix ?? "synod", name, limits, leaseMillis) }
    })
  )
}

/**
 * Provides shared logs. Fails with `LogRefused` if the server is too old, its certificate is not trusted or `tls` cannot
 * be read, and with `LogUnavailable` if no endpoint answers. Throws a `RangeError` for an invalid option.
 *
 * @example
 * ```ts
 * import { readFileSync } from "node:fs"
 * import * as EtcdLog from "synod/services/EtcdLog"
 *
 * const engine = EtcdLog.layer({
 *   endpoints: ["https://etcd-1:2379", "https://etcd-2:2379", "https://etcd-3:2379"],
 *   tls: { ca: readFileSync("ca.pem", "utf8") }
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer = (
  { grpc = true, tls, ...options }: Options & {
    readonly tls?: Tls | undefined
    /** Whether requests use gRPC, if its packages are installed and an endpoint answers it. Defaults to true. */
    readonly grpc?: boolean | undefined
  }
): Layer.Layer<SharedLog, LogError> =>
  make(
    options,
    (endpoints) =>
      Effect.flatMap(
        Effect.andThen(checkTls(tls), overUndici(tls)),
        (gateway) => grpc ? overGrpc(endpoints, tls, gateway) : Effect.succeed(gateway)
      )
  )

/** Node would find these mistakes only when it connects, and it skips an authority that it cannot read. */
const checkTls = (tls: Tls | undefined): Effect.Effect<void, LogRefused> =>
  Effect.suspend(() => {
    const problem = tlsProblem(tls)
    return problem === undefined ? Effect.void : Effect.fail(refusal("Configuration", problem))
  })

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import * as EtcdLog from "synod/services/EtcdLog"
 *
 * EtcdLog.layerConfig({ endpoints: Config.Array(Schema.String, "ETCD_ENDPOINTS") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Parameters<typeof layer>[0]>
): Layer.Layer<SharedLog, ConfigError | LogError> => configured(options, layer)

/**
 * `layer` with the `HttpClient` of the context, which should keep its connections open. TLS and proxies are up to that
 * client. It uses only the gateway, and needs more processor time.
 *
 * @example
 * ```ts
 * import { FetchHttpClient } from "effect/http"
 * import { Layer } from "effect"
 * import * as EtcdLog from "synod/services/EtcdLog"
 *
 * const engine = EtcdLog.layerWithoutClient({ endpoints: "http://127.0.0.1:2379" }).pipe(
 *   Layer.provide(FetchHttpClient.layer)
 * )
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerWithoutClient = (options: Options): Layer.Layer<SharedLog, LogError, HttpClient.HttpClient> =>
  make(options, () => Effect.map(HttpClient.HttpClient, overClient))

/**
 * `layerWithoutClient` with options from Effect's `Config`, such as environment variables. An invalid option is a
 * `ConfigError`.
 *
 * @example
 * ```ts
 * import { FetchHttpClient } from "effect/http"
 * import { Config, Layer } from "effect"
 * import * as EtcdLog from "synod/services/EtcdLog"
 *
 * const engine = EtcdLog.layerWithoutClientConfig({ endpoints: Config.String("ETCD_ENDPOINT") }).pipe(
 *   Layer.provide(FetchHttpClient.layer)
 * )
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerWithoutClientConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<SharedLog, ConfigError | LogError, HttpClient.HttpClient> => configured(options, layerWithoutClient)
