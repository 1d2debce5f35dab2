/** Builds the store of a plan, with its network and its files, and without actors. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { join } from "node:path"
import * as Network from "../../../network/Network.js"
import * as Raft from "../../../services/Raft.js"
import type { StartError } from "../../../services/ReplicatedStateMachine.js"
import * as Storage from "../../../storage/Storage.js"
import type { StorageForeign } from "../../../storage/StorageError.js"
import * as DiskActorStore from "../../DiskActorStore.js"
import { replicasOf } from "../stores/replicas.js"
import { isAlone, unlessRivalled } from "../stores/rivals.js"
import { ActorStore, ActorStoreError, type ActorStoreService } from "../stores/types.js"
import { recordCluster } from "./clusterName.js"
import type { Plan } from "./plan.js"
import { InvalidSettings } from "./settings.js"
import { SimulatedNode } from "./simulated.js"

export type StoreError = InvalidSettings | ActorStoreError | StartError | Network.NetworkListenError

/** The `lostAfter` that suits the default limits of the network. A longer one stretches them. */
const usualMillis = 2_500

/** `lostAfter` of the actors also sets the patience of Raft and of the network. */
export const storeOf = (
  plan: Plan,
  lostAfter = usualMillis
): Effect.Effect<ActorStoreService, StoreError, Scope.Scope> =>
  Effect.gen(function*() {
    const { store } = plan
    const simulated = Option.getOrUndefined(yield* Effect.serviceOption(SimulatedNode))
    const network = simulated?.network ?? (yield* networkOf(plan, lostAfter))
    const opened: Effect.Effect<ActorStoreService, StoreError, Network.Network | Scope.Scope> =
      store._tag === "Postgres"
        ? inPostgres(plan, store)
        : inFolder(plan, store, simulated?.storage, lostAfter)
    return yield* Effect.provideService(opened, Network.Network, network)
  })

const built = <I, S, E, R>(tag: Context.Tag<I, S>, layer: Layer.Layer<I, E, R>) =>
  Effect.map(Layer.build(layer), (context) => Context.get(context, tag))

const refusal = (problem: string) => new InvalidSettings({ problems: [problem] })

const networkOf = ({ cluster, id, store, tcp }: Plan, lostAfter: number) =>
  Effect.gen(function*() {
    if (tcp === undefined) return yield* built(Network.Network, Network.layerMemory())
    const { listen, memberTls, peers, secret } = tcp
    const Secrets = yield* Effect.promise(() => import("../../../http/secrets.js"))
    const secrets = yield* Effect.mapError(Secrets.read({ memberTls }), ({ message }) => refusal(message))
    const renewed = yield* Queue.sliding<Network.TlsOptions>(1)
    yield* Secrets.follow({ memberTls }, secrets, {
      onCertificates: () => {},
      onMemberCertificates: (next) => Queue.unsafeOffer(renewed, next)
    })
    return yield* built(
      Network.Network,
      Network.layerTcp({
        cluster,
        secret,
        node: id,
        listen,
        peers,
        tls: secrets.ofMembers,
        newTls: Stream.fromQueue(renewed),
        meetsStrangers: true,
        addressFile: store._tag === "Raft" ? join(store.data, "addresses.json") : undefined,
        limits: lostAfter > usualMillis
          ? { silenceTimeoutMillis: Math.ceil(0.6 * lostAfter), handshakeTimeoutMillis: Math.ceil(2 * lostAfter) }
          : undefined
      })
    )
  })

const inPostgres = (
  { cluster, id, partitions, tcp }: Plan,
  { schema, url }: Extract<Plan["store"], { _tag: "Postgres" }>
) =>
  Effect.flatMap(
    Effect.tryPromise({
      try: () => import("../../PostgresActorStore.js"),
      catch: (cause) => new ActorStoreError({ detail: `install the peer dependency @effect/sql-pg: ${String(cause)}` })
    }),
    ({ layerConnect }) => built(ActorStore, layerConnect({ url }, { node: id, partitions, schema }))
  ).pipe(
    // a restore has no port, and leaves the name to the first host
    Effect.tap((store) => tcp === undefined ? Effect.void : recordCluster(store, cluster))
  )

const inFolder = (
  { cluster, id, partitions }: Plan,
  store: Exclude<Plan["store"], { _tag: "Postgres" }>,
  disk: Storage.StorageService | undefined,
  lostAfter: number
) =>
  Effect.gen(function*() {
    const { joins, nodes } = store._tag === "Raft" ? store : { joins: false, nodes: [id] }
    const electionTimeout = Math.ceil(lostAfter / 5)
    const layer = DiskActorStore.layerWith({ partitions }).pipe(
      Layer.provide(Raft.layer({
        cluster,
        node: id,
        nodes: nodes.filter((node) => !joins || node !== id),
        joins: joins && "by itself",
        electionTimeout,
        heartbeatInterval: 0.33 * electionTimeout // they are most of the work of an idle node
      })),
      Layer.provide(
        disk === undefined ? Storage.layerFile({ directory: store.data }) : Layer.succeed(Storage.Storage, disk)
      )
    )
    const ofCluster = (members: ReadonlyArray<string>) =>
      refusal(
        `the folder ${store.data} belongs to a cluster of ${members.join(", ")}: name these nodes in SYNOD_PEERS. ` +
          "A restart cannot change the members"
      )
    const opened = yield* Effect.mapError(built(ActorStore, layer), (error) =>
      error._tag === "StorageForeign"
        ? ofAnother(store.data, error)
        : error._tag === "RecoveryFailed" && error.members !== undefined
        ? ofCluster(error.members.remembered)
        : error)
    const replicas = replicasOf(opened)! // a store on disk has a replica
    const status = yield* replicas.status
    if (joins && nodes.length === 1 && status.members.length === 0) {
      return yield* refusal(
        `SYNOD_PEERS names only ${id}, and the folder ${store.data} has no cluster: add the members to join. ` +
          "A new cluster begins in an empty folder, without SYNOD_JOIN"
      )
    }
    if (joins && nodes.length === 1 && !isAlone(status)) return yield* ofCluster(status.members.map(({ node }) => node))
    if (store._tag === "Raft") return yield* unlessRivalled({ ...opened, cluster }, replicas, nodes)
    // Raft accepts the first list of a node that began alone, and any list of one that has joined
    return isAlone(status) ? opened : yield* ofCluster(status.members.map(({ node }) => node))
  })

const ofAnother = (folder: string, error: StorageForeign): InvalidSettings | StorageForeign => {
  const { expected, found } = error
  return found.version !== expected.version ? error : refusal(
    `the folder ${folder} belongs to the node with SYNOD_ID=${found.node} and ` +
      `SYNOD_CLUSTER=${found.cluster.replace(/\/[^/]*$/, "")}: use its settings, or another SYNOD_DATA`
  )
}
