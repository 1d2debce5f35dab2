/** Builds the store of durable actors on a node. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { consensusOf, raft } from "../../../../cluster/internal/consensus.js"
import { contradiction, explain } from "../../../../cluster/internal/folder.js"
import {
  built,
  type Connections,
  foundationOf,
  networkOf,
  type NodeParts,
  refusal
} from "../../../../cluster/internal/foundation.js"
import { guardAgainstRivals } from "../../../../cluster/internal/rivals.js"
import type { ChooseSchema } from "../../../../cluster/internal/settings/choosePlan.js"
import type { Database, Plan } from "../../../../cluster/internal/settings/plan.js"
import type { InvalidSettings } from "../../../../cluster/internal/settings/settings.js"
import { simulatedNode } from "../../../../cluster/internal/simulated.js"
import { guardRollbacks } from "../../../../cluster/internal/standAlone.js"
import { Network, type NetworkListenError } from "../../../../network/Network.js"
import {
  Consensus,
  type ConsensusService,
  type StartError
} from "../../../../services/consensus/ReplicatedStateMachine.js"
import { layerConsensusWith } from "../../ActorStore.js"
import * as DiskActorStore from "../../DiskActorStore.js"
import { replicasOf } from "../stores/replicas.js"
import { ActorStore, ActorStoreError, type ActorStoreService } from "../stores/types.js"
import { recordCluster } from "./clusterName.js"
import { guardCopy } from "./copiedFolder.js"
import { guardUnused } from "./unusedStore.js"

export type StoreError = InvalidSettings | ActorStoreError | StartError | NetworkListenError

export type Parts = typeof NodeParts.Service

/**
 * Builds the parts of a `ClusterNode` that durable actors use. It leaves out the system of plain actors and the shared
 * log, so that a node of durable actors alone starts nothing more, and needs no further tables in PostgreSQL.
 */
export const ownNode = (plan: Plan): Effect.Effect<Parts, StoreError, Scope.Scope> =>
  Effect.gen(function*() {
    const connections = plan.store._tag === "Postgres"
      ? yield* (yield* onPostgres).connectionsOf(plan, plan.store)
      : undefined
    const node = yield* foundationOf(plan, yield* networkOf(plan, connections), connections)
    node.services.settle()
    if (plan.store._tag === "Postgres") return { ...node, consensus: undefined }
    const algorithm = (plan.algorithm ?? "raft") === "raft"
      ? raft
      : (yield* simulatedNode)?.algorithmOf?.(plan) ??
        (yield* Effect.promise(() => import("../../../../cluster/internal/algorithms.js"))).algorithmOf(plan)
    if (plan.store._tag !== "Single") return yield* guardRollbacks(node, algorithm)
    return { ...node, consensus: yield* guardAgainstRivals(node, yield* consensusOf(node, algorithm)) }
  })

export const storeOn = (
  { connections, consensus, network, plan, services, storage }: Parts,
  partitions = plan.partitions
): Effect.Effect<ActorStoreService, StoreError, Scope.Scope> => {
  const opened: Effect.Effect<ActorStoreService, StoreError, Network | Scope.Scope> = plan.store._tag === "Postgres"
    ? inPostgres({ ...plan, partitions }, plan.store, connections!) // a node on PostgreSQL has them
    : inFolder({ ...plan, partitions }, consensus!, storage.hasFiles !== false) // only a node on PostgreSQL lacks it
  const isSingle = plan.store._tag === "Single"
  return Effect.map(Effect.provideService(opened, Network, network), (store) => ({ ...store, services, isSingle }))
}

const withDriver = <A>(load: () => Promise<A>) =>
  Effect.tryPromise({
    try: load,
    catch: (cause) => new ActorStoreError({ detail: `install the peer dependency @effect/sql-pg: ${String(cause)}` })
  })

const onPostgres = withDriver(() => import("./postgres.js"))

export const chooseSchema: ChooseSchema<ActorStoreError> = (...all) =>
  Effect.flatMap(onPostgres, (loaded) => loaded.chooseSchema(...all))

const inPostgres = (plan: Plan, { schema }: Database, { client }: Connections) =>
  Effect.flatMap(
    withDriver(() => import("../../PostgresActorStore.js")),
    ({ layer }) => {
      const { id, isRestoring, partitions } = plan
      const startTimeout = isRestoring ? 0 : undefined // a person waits for that command, which shows no log
      return built(ActorStore, Layer.provide(layer({ node: id, partitions, schema, startTimeout }), client))
    }
  ).pipe(
    Effect.flatMap((store) => guardUnused(plan, store)),
    // a restore leaves the name to the first host
    Effect.tap((store) => plan.isRestoring ? Effect.void : recordCluster(store, plan.cluster))
  )

const inFolder = (plan: Plan, consensus: ConsensusService, hasFiles: boolean) =>
  Effect.gen(function*() {
    const { algorithm, cluster, partitions, store } = plan
    // PBFT proves its states to the other members, so it cannot keep them on disk
    const layer = (algorithm === "pbft" || !hasFiles ? layerConsensusWith : DiskActorStore.layerWith)({ partitions })
    const opened = yield* Effect.mapError(
      built(ActorStore, Layer.provide(layer, Layer.succeedContext(Context.make(Consensus, consensus)))),
      (error) => {
        const remedy = error._tag === "ActorStoreError" ? undefined : explain(plan, error)
        return remedy === undefined ? error : refusal(remedy)
      }
    )
    const replicas = replicasOf(opened)! // the store is replicated
    const problem = contradiction(plan, yield* replicas.status)
    if (problem !== undefined) return yield* refusal(problem)
    return guardCopy(plan, yield* guardUnused(plan, store._tag === "Raft" ? { ...opened, cluster } : opened))
  })
