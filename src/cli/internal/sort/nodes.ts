/** The nodes of `synod sort`: in this thread, in their own threads, or over TCP on loopback. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { generateSecret } from "../../../cluster/input/userFiles.js"
import * as NodeId from "../../../core/NodeId.js"
import { buildFresh } from "../../../fibers/Instances.js"
import * as Network from "../../../network/Network.js"
import type { Datasets } from "../../../services/algorithms/Datasets.js"
import { files } from "../../../services/algorithms/Datasets.js"
import type { DistributedSortService } from "../../../services/algorithms/DistributedSort.js"
import { DistributedSort } from "../../../services/algorithms/DistributedSort.js"
import { nodeThread } from "../process/nodeThread.js"
import { freePorts } from "../process/ports.js"

export const networks = ["memory", "workers", "tcp"] as const

/**
 * The settings of each node. `memory` is that of one node. `head` is the number of bytes before the elements of each
 * file.
 */
export interface Shape {
  readonly nodes: ReadonlyArray<string>
  readonly memory: number
  readonly folder: string
  readonly head: number
}

/** The data for a thread, which `sortThread.ts` reads. */
export interface Told extends Shape {
  readonly node: string
  readonly peers: Network.WorkersOptions["peers"]
}

export const layerOf = ({ folder, head, memory, nodes }: Shape, node: string) =>
  DistributedSort.layer({ folder, memory, nodes, node, datasets: behind(head), patience })

/** A day. A thread that dies ends the command, so a silent one is only busy. */
const patience = 172_800

/** Files whose elements follow a header. */
const behind = (head: number): Datasets => ({
  ...files,
  size: (name) => Effect.map(files.size(name), (size) => size - head),
  read: (name, at, length, room) => files.read(name, head + at, length, room),
  allocate: (name, bytes) => files.allocate(name, head + bytes),
  write: (name, at, bytes) => files.write(name, head + at, bytes)
})

/** Starts all nodes, and returns the first one. */
export const start = (shape: Shape, network: typeof networks[number]) =>
  Effect.gen(function*() {
    const { nodes } = shape
    const [first, ...others] = nodes
    if (network === "workers") {
      const ends = Network.mesh(nodes)
      for (const node of others) {
        const told: Told = { ...shape, node, peers: ends.get(node)! }
        yield* nodeThread(new URL("./sortThread.js", import.meta.url), told)
      }
      return yield* serve(shape, first!, Network.layerWorkers({ node: NodeId.make(first!), peers: ends.get(first!)! }))
    }
    const layers = network === "tcp" ? yield* overTcp(nodes) : undefined
    const shared = Layer.succeedContext(yield* buildFresh(Network.layerMemory()))
    const served = yield* Effect.forEach(nodes, (node, i) => serve(shape, node, layers?.[i] ?? shared))
    return served[0]!
  })

const serve = <E>(
  shape: Shape,
  node: string,
  network: Layer.Layer<Network.Network, E>
) =>
  Effect.map(
    buildFresh(Layer.provide(layerOf(shape, node), network)),
    (context): DistributedSortService => Context.get(context, DistributedSort)
  )

const overTcp = (nodes: ReadonlyArray<string>) =>
  Effect.map(freePorts(nodes.length), (ports) => {
    const peers = Object.fromEntries(nodes.map((node, i) => [node, { host: "127.0.0.1", port: ports[i]! }]))
    const secret = generateSecret()
    return nodes.map((node) =>
      Network.layerTcp({ cluster: "sort", secret, node: NodeId.make(node), listen: peers[node]!, peers })
    )
  })
