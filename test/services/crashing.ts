/** Nodes that crash with what their disks have not synced, and that start again with any release of a machine. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import type { Choice } from "synod/core/Choice"
import * as NodeId from "synod/core/NodeId"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Grudge from "synod/network/Grudge"
import * as Network from "synod/network/Network"
import type { ReplicaOptions } from "synod/services/consensus/ReplicaOptions"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"

export const algorithms = {
  Raft: (options: ReplicaOptions & { readonly joins: boolean }) =>
    Raft.layer({ ...options, electionTimeout: 600, heartbeatInterval: 200 }),
  "Multi-Paxos": (options: ReplicaOptions & { readonly joins: boolean }) =>
    MultiPaxos.layer({ ...options, beatInterval: 200 })
}

/** A disk that syncs some milliseconds after a write. */
const slowly = (disk: MemoryDisk.MemoryDisk, node: NodeId.NodeId, choice: Choice): Storage.StorageService => ({
  ...disk.storage,
  open: (options) =>
    Effect.map(disk.storage.open(options), (journal) => {
      let isDue = false
      const sync = () => {
        isDue = false
        disk.sync(node)
      }
      const soon = () => {
        if (!isDue) setTimeout(sync, 1 + choice.below(12, "sync"))
        isDue = true
      }
      return {
        ...journal,
        append: (frame) => Effect.andThen(Effect.sync(soon), journal.append(frame)),
        unsafeAppend: (frame, done) => {
          soon()
          return journal.unsafeAppend(frame, done)
        }
      }
    })
})

export const make = <S, C, R>(
  algorithm: keyof typeof algorithms,
  choice: Choice,
  voters: ReadonlyArray<string>,
  options: Partial<ReplicaOptions>
) =>
  Effect.gen(function*() {
    const network = yield* Layer.build(Layer.provide(
      FaultInjection.layer({ choice: choice.fork("network") }),
      Network.layerMemory({ serialise: true })
    ))
    const faults = Context.get(network, FaultInjection.FaultInjection)
    const scope = yield* Effect.scope
    const scopes = new Map<string, Scope.Closeable>()
    const disks = new Map<string, MemoryDisk.MemoryDisk>()
    const cuts = new Map<string, Grudge.Grudge>()
    let seed = choice.below(1_000_000, "seed")

    /** Each cut has a name, with which it is ended. */
    const cut = (name: string, grudge: Grudge.Grudge) =>
      Effect.suspend(() => {
        cuts.set(name, grudge)
        return faults.partition(Grudge.union(...cuts.values()))
      })
    const start = (node: string, machine: ReplicatedStateMachine.Machine<S, C, R>) =>
      Effect.gen(function*() {
        const disk = disks.get(node) ?? MemoryDisk.make({ sync: "manual" })
        disks.set(node, disk)
        const own = yield* Scope.fork(scope, "sequential")
        scopes.set(node, own)
        const joins = !voters.includes(node)
        const layer = algorithms[algorithm]({ node, nodes: voters, joins, seed: ++seed, ...options }).pipe(
          Layer.provide(Layer.succeed(Storage.Storage, slowly(disk, NodeId.make(node), choice.fork(`disk ${node}`)))),
          Layer.provide(Layer.succeedContext(network))
        )
        return yield* Layer.build(layer).pipe(
          Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(machine)),
          Scope.provide(own),
          Effect.onError(() => Scope.close(own, Exit.void))
        )
      })
    const stop = (node: string) => Effect.suspend(() => Scope.close(scopes.get(node)!, Exit.void))
    /** Later effects reach neither the disk nor other nodes. `keep` of the writes in progress survive. */
    const crash = (node: string, keep: number) =>
      Effect.gen(function*() {
        const self = NodeId.make(node)
        const others = [...disks.keys()].filter((other) => other !== node).map(NodeId.make)
        yield* cut(node, Grudge.components([self], others))
        disks.get(node)!.crash(self, keep)
        yield* stop(node)
        yield* cut(node, Grudge.empty)
      })
    const loseDisk = (node: string) => Effect.sync(() => void disks.delete(node))
    return { crash, cut, faults, loseDisk, start, stop }
  })
