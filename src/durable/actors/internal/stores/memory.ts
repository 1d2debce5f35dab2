/** A store in the memory of one process: the machine without replication. */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../core/NodeId.js"
import type { NetworkService } from "../../../../network/Network.js"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import { limitsOf } from "../../../../services/consensus/internal/replica/limits.js"
import { Unavailable } from "../../../../services/consensus/ReplicatedStateMachine.js"
import * as Durations from "../../../../time/Durations.js"
import { checkPartitions, defaultPartitions } from "./arguments.js"
import { growthOf, memoryMachine, needsRoom, tablesOf } from "./memoryMachine.js"
import { type Backend, serviceOf } from "./service.js"
import type { ActorStoreError, ActorStoreService } from "./types.js"
import { withUsage } from "./usage.js"

export interface MemorySettings {
  readonly node: NodeId
  readonly network: NetworkService
  readonly partitions?: number | undefined
  /** The size at which the store is full. Defaults to no limit. */
  readonly maxBytes?: number | undefined
  /** Defaults to that of a replica with default options on this network. */
  readonly maxCommitBytes?: number | undefined
}

export const makeMemory = (settings: MemorySettings): Effect.Effect<ActorStoreService, ActorStoreError> =>
  checkPartitions(settings.partitions) ?? Effect.map(Durations.makeStopwatch, (now) => {
    const { maxBytes, network, node, partitions = defaultPartitions } = settings
    const { maxCommitBytes = limitsOf(undefined, network).command.bytes - overheadBytes } = settings
    let series = {}
    let state = memoryMachine.initial
    let bytes = 0
    const backend: Backend = {
      propose: (command) =>
        Effect.suspend(() => {
          if (maxBytes !== undefined) {
            const growth = growthOf(state, command)
            if (needsRoom(command) && growth > 0 && bytes + growth > maxBytes) {
              return new Unavailable({ reason: "Full" })
            }
            bytes += growth
          }
          const [next, results] = memoryMachine.applyAll!(state, [command], 1, 1, series)
          state = next
          return Effect.succeed(results[0]!)
        }),
      read: (f, options) =>
        Effect.sync(() => {
          if (options?.isBrief !== true) series = {} // the read keeps this state
          return f(state)
        })
    }
    const store = serviceOf(backend, { node, network, partitions, maxCommitBytes, takesForeignWrites: () => true })
    return maxBytes === undefined ? store : withUsage(store, {
      size: Effect.sync(() => ({ bytes, maxBytes })),
      tables: Effect.sync(() => tablesOf(state, partitions)),
      now
    })
  })
