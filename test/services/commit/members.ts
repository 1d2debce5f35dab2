/** Nodes with one store each, over TCP and files, in their own processes or in that of the test. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { join } from "node:path"
import * as NodeId from "synod/core/NodeId"
import * as Network from "synod/network/Network"
import { enlist, shared } from "synod/services/commit/AtomicCommit"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"

export const names = ["a", "b", "c"] as const
export type Name = typeof names[number]

export interface Cluster {
  readonly directory: string
  /** Of a, b and c. */
  readonly ports: ReadonlyArray<number>
  readonly layer: "layer" | "layerPaxosCommit"
}

export type Ground = Context.Context<Network.Network | Storage.Storage>

/** `wrap` can replace the network and the storage of the node. */
export const member = ({ directory, layer, ports }: Cluster, node: Name, wrap = (ground: Ground): Ground => ground) =>
  Effect.gen(function*() {
    const addresses = Object.fromEntries(names.map((name, i) => [name, { host: "127.0.0.1", port: ports[i]! }]))
    const ground = Layer.merge(
      Network.layerTcp({
        cluster: "killed",
        secret: "killed-0123456789abcdef",
        node: NodeId.make(node),
        listen: addresses[node]!,
        peers: addresses
      }),
      Storage.layerFile({ directory: join(directory, node) })
    )
    const under = wrap(yield* Layer.build(ground))
    const store = yield* Effect.provide(TransactionalStore.make({ node, name: "store" }), under)
    const asked: Array<TwoPhaseCommit.TxId> = []
    const prepare: typeof store.prepare = (tx, work) => {
      asked.push(tx)
      return store.prepare(tx, work)
    }
    const layerOf = layer === "layer" ? TwoPhaseCommit.layer : TwoPhaseCommit.layerPaxosCommit
    const built = yield* layerOf({
      node,
      nodes: names,
      participants: [shared({ ...store, prepare }, TransactionalStore.payload)],
      prepareTimeout: 400,
      retryInterval: 40
    }).pipe(Layer.provide(Layer.succeedContext(under)), Layer.build)
    return { commit: Context.get(built, TwoPhaseCommit.TwoPhaseCommit), store, asked }
  })

/** Work that adds one to the stores of b and c. */
export const work = (["b", "c"] as const).map((node) =>
  enlist({ node: NodeId.make(node), id: "store", payload: TransactionalStore.payload }, [
    { _tag: "Add", key: "x", amount: 1 }
  ])
)
