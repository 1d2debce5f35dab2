/** Builds the consensus algorithm of a node that keeps its data in a folder. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { ActorSystem } from "../../actor/ActorSystem.js"
import { Network } from "../../network/Network.js"
import type { Listing } from "../../services/consensus/internal/replica/members/machines.js"
import * as Raft from "../../services/consensus/Raft.js"
import type { ReplicaOptions } from "../../services/consensus/ReplicaOptions.js"
import { Consensus } from "../../services/consensus/ReplicatedStateMachine.js"
import { stretched, usualLostAfter } from "../../services/internal/lostAfter.js"
import { Storage } from "../../storage/Storage.js"
import type { Algorithm } from "./Algorithm.js"
import { built, type Foundation } from "./foundation.js"
import type { Plan } from "./settings/plan.js"
import type { InvalidSettings } from "./settings/settings.js"

export type ReplicaLimits = Omit<ReplicaOptions, "cluster" | "node" | "nodes">

/** The deadline of a call must outlast a failover. */
export const limitsFor = (limits: ReplicaLimits, lostAfter: number): ReplicaLimits => ({
  ...limits,
  timeout: limits.timeout ?? stretched(5_000, lostAfter)
})

export const raft: Algorithm = ({ joins, ...options }, { lostAfter = usualLostAfter, timeouts }) => {
  const electionTimeout = timeouts?.election ?? Math.ceil(lostAfter / 5)
  return Raft.layer({
    ...options,
    joins: joins && "by itself",
    electionTimeout,
    heartbeatInterval: timeouts?.heartbeat ?? 0.33 * electionTimeout // they are most of the work of an idle node
  })
}

/** The members that the settings name, with this node. */
export const listedIn = ({ id, store }: Plan): ReadonlyArray<string> => store._tag === "Raft" ? store.nodes : [id]

export const isJoining = ({ store }: Plan): boolean => store._tag === "Raft" && store.joins

export const consensusLayer = (plan: Plan, algorithm: Algorithm, limits: ReplicaLimits): ReturnType<Algorithm> => {
  const { cluster, id, lostAfter = usualLostAfter } = plan
  const joins = isJoining(plan)
  const nodes = listedIn(plan).filter((other) => !joins || other !== id)
  return algorithm({ ...limitsFor(limits, lostAfter), cluster, node: id, nodes, joins }, plan)
}

export const consensusOf = (
  { network, plan, storage }: Foundation,
  algorithm: Algorithm,
  limits: ReplicaLimits = {}
): Effect.Effect<Listing, InvalidSettings, Scope.Scope> =>
  Effect.gen(function*() {
    const base = Layer.succeedContext(Context.add(Context.make(Network, network), Storage, storage))
    return onOwnServices(yield* built(Consensus, Layer.provide(consensusLayer(plan, algorithm, limits), base)))
  })

/**
 * An algorithm prefers the services of the layer that starts a machine to its own. Those of a node must win: the
 * application may have a second network, and its actor system closes by other rules.
 */
export const onOwnServices = (consensus: Listing): Listing => ({
  ...consensus,
  replicate: (machine) =>
    Effect.updateContext(
      consensus.replicate(machine),
      (context: Context.Context<Scope.Scope>) => Context.omit(ActorSystem, Network, Storage)(context)
    )
})
