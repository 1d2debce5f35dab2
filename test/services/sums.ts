/** Clusters whose nodes run different versions of the code of one machine, on virtual time. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Network from "synod/network/Network"
import type { ReplicaOptions } from "synod/services/consensus/ReplicaOptions"
import * as SharedLog from "synod/services/consensus/SharedLog"
import type { LogError } from "synod/services/consensus/SharedLogError"
import * as LogConsensus from "synod/services/LogConsensus"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { changing } from "./layers.js"

export const names = ["Raft", "Multi-Paxos"] as const

type Name = typeof names[number] | "a shared log"

const algorithms: {
  readonly [name in Name]: (
    options: ReplicaOptions
  ) => Layer.Layer<
    ReplicatedStateMachine.Consensus,
    LogError,
    Network.Network | SharedLog.SharedLog | Storage.Storage
  >
} = {
  Raft: Raft.layer,
  "Multi-Paxos": MultiPaxos.layer,
  "a shared log": (options) => LogConsensus.layer({ ...options, cluster: "test" })
}

/** How the code of a node deviates. */
export interface Code {
  /** The result that this version computes for 13. */
  readonly thirteen?: number
  /** Like the machines of Synod, it has no digests of batches, so only the comparison of states finds a difference. */
  readonly isInitialFixed?: boolean
  readonly version?: number
  readonly state?: Schema.Codec<Sum>
}

interface Sum {
  readonly total: number
}

/** Adds each command as often as the present version determines, and returns the version and the sum. */
const sums = ({ isInitialFixed, state = Schema.Struct({ total: Schema.Int }), thirteen = 13, version }: Code) =>
  ReplicatedStateMachine.machine("sums", {
    command: Schema.Int,
    result: Schema.Struct({ total: Schema.Int, version: Schema.Int }),
    state,
    initial: { total: 0 },
    isInitialFixed,
    version,
    apply: (before, by, version) => {
      const total = before.total + version * (by === 13 ? thirteen : by)
      return [{ total }, { total, version }]
    }
  })

export type Replica = ReplicatedStateMachine.Replica<
  Sum,
  number,
  { readonly total: number; readonly version: number }
>

const diskThatOpensIn = (millis: number) =>
  changing(Storage.layerMemory, (disk) => {
    const storage = Context.get(disk, Storage.Storage)
    return Context.make(Storage.Storage, {
      ...storage,
      open: (options) => Effect.delay(storage.open(options), millis)
    })
  })

/** Nodes a, b, c ... each with its code. Each has a disk of its own, which survives a stop. */
export const cluster = (
  name: Name,
  codes: ReadonlyArray<Code>,
  options: Partial<ReplicaOptions> = {},
  opensIn = 0
) =>
  Effect.gen(function*() {
    const nodes = codes.map((_, i) => String.fromCharCode(97 + i))
    const network = yield* Layer.build(Network.layerMemory({ serialise: true }))
    const log = yield* Layer.build(SharedLog.layerMemory())
    const disks = new Map<string, Context.Context<Storage.Storage>>()
    const scope = yield* Effect.scope
    const replicas: Record<string, Replica> = {}
    const scopes: Record<string, Scope.Closeable> = {}
    let seed = 0
    const start = (node: string, code: Code) =>
      Effect.gen(function*() {
        const disk = disks.get(node) ?? (yield* Layer.build(diskThatOpensIn(opensIn)).pipe(Scope.provide(scope)))
        disks.set(node, disk)
        const own = scopes[node] = yield* Scope.fork(scope, "sequential")
        const layer = algorithms[name]({ node, nodes, seed: ++seed, ...options }).pipe(
          Layer.provide(Layer.succeedContext(Context.mergeAll(network, disk, log)))
        )
        replicas[node] = yield* Layer.build(layer).pipe(
          Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(sums(code))),
          Scope.provide(own)
        )
      })
    for (const [i, node] of nodes.entries()) yield* start(node, codes[i]!)
    return {
      nodes,
      replica: (node: string) => replicas[node]!,
      start,
      stop: (node: string) => Scope.close(scopes[node]!, Exit.void),
      loseDisk: (node: string) => Effect.sync(() => void disks.delete(node)),
      statuses: Effect.suspend(() => Effect.forEach(nodes, (node) => replicas[node]!.status))
    }
  })

export const until = (condition: Effect.Effect<boolean>): Effect.Effect<void> =>
  Effect.flatMap(condition, (holds) => holds ? Effect.void : Effect.andThen(Effect.sleep(50), until(condition)))
