/** Nodes on any foundation that stop, crash, and start again with any release of a machine. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Network from "synod/network/Network"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import type { ReplicaOptions } from "synod/services/consensus/ReplicaOptions"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as LogConsensus from "synod/services/LogConsensus"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"
import { id } from "./support.js"

export type Foundation = "Raft" | "Multi-Paxos" | "PBFT" | "a shared log"

const { privateKey, publicKey } = Pbft.generateKeys()

/** PBFT has the single node `a`. */
export const foundation = (kind: Foundation, nodes: ReadonlyArray<string>, options: Partial<ReplicaOptions> = {}) =>
  Effect.gen(function*() {
    const scope = yield* Effect.scope
    const network = yield* Layer.build(Network.layerMemory({ serialise: true }))
    const disk = MemoryDisk.make()
    const log = MemoryLog.make()
    const scopes = new Map<string, Scope.Closeable>()
    const crashed = new Set<string>()
    let seed = 0

    /** A node that has crashed saves no snapshot. */
    const logOf = (node: string) =>
      Effect.map(Effect.succeed(log.connect(node)), (service) => ({
        ...service,
        open: (name: string) =>
          Effect.map(service.open(name), (opened) => ({
            ...opened,
            snapshot: {
              ...opened.snapshot,
              save: (...given) => crashed.has(node) ? Effect.void : opened.snapshot.save(...given)
            } as typeof opened.snapshot,
            compact: (position: number) => crashed.has(node) ? Effect.void : opened.compact(position)
          }))
      }))
    /** A leader takes time to stop. After a crash, it must not restart from its disk meanwhile and stop cleanly. */
    const storage: Storage.StorageService = {
      ...disk.storage,
      open: (owner) => crashed.has(owner.node) ? Effect.die("the node has crashed") : disk.storage.open(owner)
    }
    const layerOf = (node: string): Layer.Layer<ReplicatedStateMachine.Consensus, unknown> => {
      const all = { node, nodes, seed: ++seed, ...options }
      if (kind === "a shared log") {
        return Layer.provide(LogConsensus.layer({ ...all, cluster: "test" }), Layer.effect(SharedLog, logOf(node)))
      }
      const joins = !nodes.includes(node)
      const algorithm = kind === "PBFT"
        ? Pbft.layer({ ...all, authentication: { _tag: "Ed25519", privateKey, publicKeys: { a: publicKey } } })
        : (kind === "Raft" ? Raft : MultiPaxos).layer({ ...all, joins })
      return Layer.provide(algorithm, [Layer.succeedContext(network), Layer.succeed(Storage.Storage, storage)])
    }
    const stop = (node: string) => Effect.suspend(() => Scope.close(scopes.get(node)!, Exit.void))
    const start = <S, C, R>(node: string, machine: ReplicatedStateMachine.Machine<S, C, R>) =>
      Effect.gen(function*() {
        if (scopes.has(node)) yield* stop(node)
        crashed.delete(node)
        const own = yield* Scope.fork(scope, "sequential")
        scopes.set(node, own)
        return yield* Layer.build(layerOf(node)).pipe(
          Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(machine)),
          Scope.provide(own)
        )
      })
    const crash = (node: string) =>
      Effect.suspend(() => {
        crashed.add(node)
        disk.crash(id(node))
        return stop(node)
      })
    return { crash, disk, log, start, stop }
  })
