/**
 * The nodes of `synod graph`: in this thread with one network in memory, in their own threads, or with their own TCP
 * networks on loopback.
 */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { randomBytes } from "node:crypto"
import * as NodeId from "../../../core/NodeId.js"
import { buildFresh } from "../../../fibers/Instances.js"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Address, NetworkService } from "../../../network/Network.js"
import * as Network from "../../../network/Network.js"
import type { Graph } from "../../../protocols/graph/Graph.js"
import type { DistributedGraphService } from "../../../services/algorithms/DistributedGraph.js"
import * as DistributedGraph from "../../../services/algorithms/DistributedGraph.js"
import * as Storage from "../../../storage/Storage.js"
import { CheckFailed } from "../../Errors.js"
import { nodeThread } from "../process/nodeThread.js"

export const networks = ["memory", "workers", "tcp"] as const

/** The data for a thread, which `graphThread.ts` reads. */
export interface Told extends Pick<DistributedGraph.Options, "graph" | "node" | "nodes"> {
  readonly peers: Network.WorkersOptions["peers"]
}

export interface Nodes {
  /** The service of the first node. All nodes give the same results. */
  readonly first: DistributedGraphService
  /**
   * The bytes sent by the nodes in this thread, or by the first one if each has its own thread. 0 in memory, where
   * nothing is encoded.
   */
  readonly bytesSent: Effect.Effect<number>
}

export const startNodes = (
  graph: Graph,
  count: number,
  network: (typeof networks)[number]
): Effect.Effect<Nodes, CheckFailed, Scope.Scope> =>
  Effect.gen(function*() {
    const nodes = Array.from({ length: count }, (_, i) => NodeId.make(`n${i + 1}`))
    const between = yield* services[network](nodes, graph)
    const storage = yield* buildFresh(Storage.layerMemory)
    const [first] = yield* Effect.forEach(
      nodes.slice(0, between.length),
      (node, i) =>
        DistributedGraph.make({ node, nodes, graph }).pipe(
          Effect.provideService(Network.Network, between[i]!),
          Effect.provide(storage)
        )
    )
    const sent = Effect.map(
      Effect.forEach(new Set(between), ({ stats }) => stats),
      (stats) => stats.reduce((sum, { bytesSent }) => sum + bytesSent, 0)
    )
    return { first: first!, bytesSent: sent }
  }).pipe(Effect.mapError((error) => new CheckFailed({ message: error.message })))

/** The networks of the nodes in this thread, the first one first. */
type Services = Effect.Effect<ReadonlyArray<NetworkService>, Network.NetworkListenError, Scope.Scope>

const inMemory = (nodes: ReadonlyArray<NodeId.NodeId>): Services =>
  Effect.map(buildFresh(Network.layerMemory()), (context) => {
    const one = Context.get(context, Network.Network)
    return nodes.map(() => one)
  })

/** All nodes except the first have a thread with a copy of the graph. */
const inThreads = (nodes: ReadonlyArray<NodeId.NodeId>, graph: Graph): Services =>
  Effect.gen(function*() {
    const ends = Network.mesh(nodes)
    const [first, ...others] = nodes
    for (const node of others) {
      const told: Told = { node, nodes, graph, peers: ends.get(node)! }
      yield* nodeThread(new URL("./graphThread.js", import.meta.url), told)
    }
    const context = yield* buildFresh(Network.layerWorkers({ node: first!, peers: ends.get(first!)! }))
    return [Context.get(context, Network.Network)]
  })

/** Every node takes a free port, and learns those of the others. */
const overTcp = (nodes: ReadonlyArray<NodeId.NodeId>): Services =>
  Effect.gen(function*() {
    const secret = randomBytes(16).toString("hex")
    const addresses = yield* Effect.forEach(nodes, () => Deferred.make<Address>())
    const peers = Stream.fromIterable(nodes.map((node, i) => [node, addresses[i]!] as const)).pipe(
      Stream.mapEffect(([node, address]) => Effect.map(Microtask.awaitDeferred(address), (at) => [node, at] as const))
    )
    return yield* Effect.forEach(nodes, (node, i) =>
      Effect.map(
        buildFresh(Network.layerTcp({
          cluster: "synod graph",
          secret,
          node,
          listen: { host: "127.0.0.1", port: 0 },
          onListen: (address) => Deferred.doneUnsafe(addresses[i]!, Effect.succeed(address)),
          peers: {},
          newPeers: peers
        })),
        (context) => Context.get(context, Network.Network)
      ))
  })

const services: {
  readonly [N in typeof networks[number]]: (nodes: ReadonlyArray<NodeId.NodeId>, graph: Graph) => Services
} = {
  memory: inMemory,
  workers: inThreads,
  tcp: overTcp
}
