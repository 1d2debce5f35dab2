/** Key-value nodes on a shared log, with the controls that the stories of clusters use. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import type { SharedLog } from "synod/services/consensus/SharedLog"
import type { LogError } from "synod/services/consensus/SharedLogError"
import * as KeyValue from "synod/services/KeyValue"
import * as LogConsensus from "synod/services/LogConsensus"
import type { StartError } from "synod/services/ReplicatedStateMachine"
import { proxyTo } from "../../../network/proxy.js"
import type { Cluster, Name } from "../../support.js"
import { going, id, names } from "../../support.js"

/** Runs a test while time advances, also while its Scope closes, because stopping nodes still use the log. */
export const story = <A, E>(test: Effect.Effect<A, E, Scope.Scope>, step = 20): Effect.Effect<A, E> =>
  going(Effect.scoped(test), step)

type Nodes = Pick<Cluster, "follower" | "leader" | "restart" | "stop" | "stores">

/** Three nodes, each with its own connection to the engine. On real time a start can time out, and needs `retries`. */
export const logCluster = <E>(
  connect: (name: Name) => Layer.Layer<SharedLog, E>,
  options: Partial<LogConsensus.Options> = {},
  retries = 0
): Effect.Effect<Nodes, E | LogError | StartError, Scope.Scope> =>
  Effect.gen(function*() {
    const scope = yield* Effect.scope
    const scopes: Record<string, Scope.Closeable> = {}
    const stores: Record<string, KeyValue.KeyValueService> = {}
    const start = (name: Name) =>
      Effect.gen(function*() {
        const own = scopes[name] = yield* Scope.fork(scope, "sequential")
        const built = yield* Layer.buildWithScope(
          KeyValue.KeyValue.layer.pipe(
            Layer.provide(LogConsensus.layer({ node: name, cluster: "test", seed: name.charCodeAt(0), ...options })),
            Layer.provide(connect(name))
          ),
          own
        )
        stores[name] = Context.get(built, KeyValue.KeyValue)
      }).pipe(
        Effect.tapError(() => Scope.close(scopes[name]!, Exit.void)),
        Effect.retry({ times: retries, while: ({ _tag }) => _tag === "LogUnavailable" || _tag === "LogOutcomeUnknown" })
      )
    for (const name of names) yield* start(name)
    const live = (role: string): Effect.Effect<Name> =>
      Effect.gen(function*() {
        for (;;) {
          for (const name of names) if ((yield* stores[name]!.replica.status).role === role) return name
          yield* Effect.sleep(10)
        }
      })
    return {
      stores: stores as Record<Name, KeyValue.KeyValueService>, // a node was started for every name
      leader: live("leader"),
      follower: live("follower"),
      stop: (name) => Scope.close(scopes[name]!, Exit.void),
      restart: (name) => Effect.orDie(start(name))
    }
  })

/** The same, but each node has its own link to the port of the engine, which can be cut. */
export const linkedCluster = <E>(
  engine: number,
  connect: (port: number) => Layer.Layer<SharedLog, E>,
  options: Partial<LogConsensus.Options> = {}
): Effect.Effect<Cluster, E | LogError | StartError, Scope.Scope> =>
  Effect.gen(function*() {
    const links = { a: yield* proxyTo(engine), b: yield* proxyTo(engine), c: yield* proxyTo(engine) }
    const nodes = yield* logCluster((name) => connect(links[name].port), options, 20)
    return {
      ...nodes,
      // a node that receives nothing from the others has lost the engine
      partition: (grudge) =>
        Effect.sync(() => {
          for (const name of names) if (grudge.get(id(name))?.size === names.length - 1) links[name].cut()
        }),
      heal: Effect.sync(() => {
        for (const name of names) links[name].heal()
      }),
      setFaults: () => Effect.void
    }
  })
