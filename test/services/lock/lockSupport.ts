/** Three nodes with locks, on virtual time: each can crash or be cut off. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as FaultInjection from "synod/network/FaultInjection"
import type { NetworkListenError } from "synod/network/Network"
import type { DistributedLockService, Options } from "synod/services/DistributedLock"
import { DistributedLock } from "synod/services/DistributedLock"
import * as Raft from "synod/services/Raft"
import type { StartError, Status } from "synod/services/ReplicatedStateMachine"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import type { Name } from "../support.js"
import { id, memoryGrounds, names } from "../support.js"

interface Node {
  readonly locks: DistributedLockService
  readonly status: Effect.Effect<Status>
  readonly crash: (defect: unknown) => Effect.Effect<void>
}

export interface LockCluster {
  readonly nodes: Record<Name, Node>
  readonly leader: Effect.Effect<Name>
  readonly follower: Effect.Effect<Name>
  /** Disconnects the node, so that it looks crashed to the others. */
  readonly isolate: (name: Name) => Effect.Effect<void>
  readonly heal: Effect.Effect<void>
}

export const lockCluster = (
  options: Options = {}
): Effect.Effect<LockCluster, StartError | NetworkListenError, Scope.Scope> =>
  Effect.gen(function*() {
    const grounds = yield* memoryGrounds()
    const scope = yield* Effect.scope
    const nodes: Partial<Record<Name, Node>> = {}
    const control = Context.get(grounds.a, FaultInjection.FaultInjection)
    for (const name of names) {
      const ground = Layer.succeedContext(grounds[name])
      const own = yield* Scope.fork(scope, "sequential")
      let node: Omit<Node, "locks"> | undefined
      const seen = Layer.flatMap(
        Layer.provide(Raft.layer({ node: name, nodes: names, seed: name.charCodeAt(0) }), ground),
        (context) => {
          const consensus = Context.get(context, Consensus)
          return Layer.succeed(Consensus, {
            ...consensus,
            replicate: (machine) =>
              Effect.tap(consensus.replicate(machine), (replica) =>
                Effect.sync(() => {
                  node = { status: replica.status, crash: replica.crash }
                }))
          })
        }
      )
      const built = yield* Scope.provide(
        Layer.build(DistributedLock.layer(options).pipe(Layer.provide(seen), Layer.provide(ground))),
        own
      )
      nodes[name] = { ...node!, locks: Context.get(built, DistributedLock) }
    }
    const all = nodes as Record<Name, Node> // a node was started for every name
    const live = (isIt: (role: string) => boolean): Effect.Effect<Name> =>
      Effect.gen(function*() {
        for (;;) {
          for (const name of names) {
            const status = yield* all[name].status
            if (isIt(status.role) && status.leader !== undefined) return name
          }
          yield* Effect.sleep(10)
        }
      })
    return {
      nodes: all,
      leader: live((role) => role === "leader"),
      follower: live((role) => role === "follower"),
      isolate: (name) => control.isolate(id(name)),
      heal: control.heal
    }
  })

/** Waits until this node knows that `count` requests wait for a lock. */
export const queued = (locks: DistributedLockService, name: string, count: number) =>
  Effect.repeat(Effect.andThen(Effect.sleep(5), locks.inspect(name)), { until: ({ queue }) => queue.length === count })
