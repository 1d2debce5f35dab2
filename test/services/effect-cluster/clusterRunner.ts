/** Runners of an Effect cluster that can leave and crash. They communicate only through the storages. */
import type { MessageStorage } from "effect/cluster/MessageStorage"
import { RunnerAddress } from "effect/cluster/RunnerAddress"
import * as RunnerHealth from "effect/cluster/RunnerHealth"
import * as Runners from "effect/cluster/Runners"
import * as Sharding from "effect/cluster/Sharding"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as ClusterStorage from "synod/services/ClusterStorage"
import type { ConsensusService } from "synod/services/ReplicatedStateMachine"
import { Consensus, Unavailable } from "synod/services/ReplicatedStateMachine"

export type Services = Sharding.Sharding | MessageStorage

/** How long the shards of a crashed runner stay locked. */
export const lease = 12_000

/** A consensus from which a node can be disconnected, as by a crash. Its operations then have no effect. */
const mortal = (shared: ConsensusService) => {
  let isAlive = true
  const alive = <A, E>(effect: Effect.Effect<A, E>) =>
    Effect.suspend((): Effect.Effect<A, E | Unavailable> => isAlive ? effect : new Unavailable({ reason: "Stopped" }))
  const consensus: ConsensusService = {
    ...shared,
    replicate: (machine) =>
      Effect.map(shared.replicate(machine), (replica) => ({
        ...replica,
        propose: (command, options) => alive(replica.propose(command, options)),
        read: (f, options) => alive(replica.read(f, options))
      }))
  }
  return { consensus, die: Effect.sync(() => void (isAlive = false)) }
}

/** Starts a runner with its part of the application. */
export const start = <A, E>(
  shared: ConsensusService,
  port: number,
  application: Layer.Layer<A, E, Services>
) =>
  Effect.gen(function*() {
    const { consensus, die } = mortal(shared)
    const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
    const context = yield* Layer.build(
      application.pipe(
        Layer.provideMerge(Sharding.layer),
        Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
        Layer.provideMerge(ClusterStorage.layer()),
        Layer.provide(ShardingConfig.layer({
          runnerAddress: Option.some(RunnerAddress.make({ host: "localhost", port })),
          shardsPerGroup: 12,
          shardLockExpiration: lease,
          entityMessagePollInterval: 1_000,
          entityReplyPollInterval: 500,
          refreshAssignmentsInterval: 1_000
        })),
        Layer.provide(Layer.succeed(Consensus, consensus))
      )
    ).pipe(Scope.provide(scope))
    const leave = Scope.close(scope, Exit.void)
    return {
      run: <B, F>(effect: Effect.Effect<B, F, A | Services>) => Effect.provide(effect, context),
      leave,
      disconnect: die,
      crash: Effect.andThen(die, Effect.forkDetach(leave))
    }
  })
