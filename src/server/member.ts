/** One member of a replicated key-value store: the store and its files, on the network and algorithm of a `ClusterNode`. */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { algorithmOf } from "../cluster/internal/algorithms.js"
import { consensusLayer } from "../cluster/internal/consensus.js"
import { networkOf } from "../cluster/internal/foundation.js"
import type { Plan } from "../cluster/internal/settings/plan.js"
import type { InvalidSettings } from "../cluster/internal/settings/settings.js"
import { buildFresh } from "../fibers/Instances.js"
import * as Microtask from "../fibers/Microtask.js"
import type { FaultControl } from "../network/FaultInjection.js"
import * as FaultInjection from "../network/FaultInjection.js"
import type { NetworkListenError, NetworkService } from "../network/Network.js"
import * as Network from "../network/Network.js"
import * as Removal from "../services/consensus/internal/replica/members/removal.js"
import { Restore } from "../services/consensus/internal/replica/revisionSkip.js"
import { RemovalNotice } from "../services/consensus/internal/replica/status/removalNotice.js"
import type { Consensus, StartError } from "../services/consensus/ReplicatedStateMachine.js"
import * as DiskKeyValue from "../services/key-value/DiskKeyValue.js"
import type { KeyValueService } from "../services/key-value/KeyValue.js"
import { KeyValue } from "../services/key-value/KeyValue.js"
import * as Storage from "../storage/Storage.js"
import type { NodeConfig } from "./config.js"
import { dataFolder } from "./dataFolder.js"
import * as Identity from "./identity.js"
import * as WatchedStorage from "./watchedStorage.js"
import { Failure } from "./watchedStorage.js"

/** A running member. */
export interface Member {
  readonly store: KeyValueService
  readonly network: NetworkService
  /** Whether it was removed. `undefined` if the members never change. */
  readonly removal: Removal.Removal | undefined
  /** Why its storage failed, if it did. The member has then ended. */
  readonly failure: Failure
  /** Ends with the reason if the majority has another algorithm, kind of store or backup. */
  readonly outvoted: Effect.Effect<string>
}

/** The configuration of a member without its HTTP server. */
export type MemberConfig = Omit<NodeConfig, "http" | "maxInFlight" | "openHttp">

export type MemberError = InvalidSettings | NetworkListenError | StartError

/** Starts a member. When the Scope closes, it leaves the cluster and flushes its journal. */
export const make = (config: MemberConfig): Effect.Effect<Member, MemberError, Scope.Scope> =>
  Effect.flatMap(networkOf(planOf(config)), (network) => start(config, network))

/** Starts a member whose network can have faults. It has none until they are requested. */
export const makeFaulty = (
  config: MemberConfig
): Effect.Effect<Member & { readonly faults: FaultControl }, MemberError, Scope.Scope> =>
  Effect.gen(function*() {
    const network = yield* networkOf(planOf(config))
    const context = yield* Effect.provideService(buildFresh(FaultInjection.layer()), Network.Network, network)
    const member = yield* start(config, Context.get(context, Network.Network))
    return { ...member, faults: Context.get(context, FaultInjection.FaultInjection) }
  })

const planOf = (config: MemberConfig): Plan => ({
  id: config.id,
  cluster: config.cluster,
  partitions: undefined,
  algorithm: config.algorithm,
  timeouts: { election: config.electionTimeoutMillis, heartbeat: config.heartbeatMillis },
  keys: config.keys, // PBFT without keys was refused
  meetsStrangers: config.algorithm !== "pbft",
  store: { _tag: "Raft", data: config.data, nodes: Object.keys(config.peers), joins: config.join },
  tcp: { listen: config.listen, peers: config.peers, secret: config.secret, memberTls: config.memberTls }
})

const start = (config: MemberConfig, whole: NetworkService): Effect.Effect<Member, MemberError, Scope.Scope> =>
  assemble(
    { ...config, nodes: Object.keys(config.peers), folder: dataFolder(config.data) },
    whole,
    consensusLayer(planOf(config), algorithmOf(config), {
      timeout: config.timeoutMillis,
      snapshotEvery: config.snapshotEvery,
      checkpointBytes: config.checkpointBytes,
      pagedImageBytes: config.pagedImageBytes,
      // a comparison has two values
      maxCommandBytes: 2 * config.maxValueBytes + 4_096,
      maxStateBytes: config.maxStateBytes
    }),
    Storage.layerFile({ directory: config.data, segmentBytes: config.segmentBytes })
  )

/** Starts a member on any network, algorithm and storage. */
export const assemble = <E>(
  config: Identity.Config,
  whole: NetworkService,
  algorithm: Layer.Layer<Consensus, E, Network.Network | Storage.Storage>,
  storage: Layer.Layer<Storage.Storage>
): Effect.Effect<Member, E | StartError, Scope.Scope> =>
  Effect.gen(function*() {
    const failure = new Failure()
    const identity = yield* Identity.make(config, whole)
    const network = identity.filter(whole)
    let removal: Removal.Removal | undefined
    const store = (config.store === "disk" ? DiskKeyValue.layer : KeyValue.layer).pipe(
      Layer.provide(algorithm),
      Layer.provide(WatchedStorage.layer(failure)),
      Layer.provide(storage)
    )
    const context = yield* buildFresh(store).pipe(
      Effect.provideService(Network.Network, network),
      Effect.provideService(RemovalNotice, () => removal?.()),
      Effect.provideService(Restore, {
        revision: () => identity.backup?.revision,
        onSkip: (to) => identity.skipped(to)
      })
    )
    const service = Context.get(context, KeyValue)
    const { status } = service.replica
    if (config.algorithm !== "pbft") removal = yield* Removal.follow(service.replica, network)
    const outvoted = yield* Deferred.make<string>()
    yield* Microtask.forkScoped(Deferred.into(identity.outvoted(status), outvoted))
    return {
      store: {
        ...service,
        replica: { ...service.replica, status: Effect.map(status, (one) => identity.explain(one)) }
      },
      network,
      removal,
      failure,
      outvoted: Microtask.awaitDeferred(outvoted)
    }
  })
