/**
 * The service over shared memory: one node, or two, of which the second has a thread of its own.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { Worker } from "node:worker_threads"
import { Datasets, NodeId } from "synod"
import * as Network from "synod/network/Network"
import { DistributedSort } from "synod/services/DistributedSort"
import type { Started } from "../../harness/Suite.js"
import { checksum, fill } from "./numbers.js"

/** What a thread is told. */
export interface Told {
  readonly node: string
  readonly nodes: ReadonlyArray<string>
  readonly peers: Network.WorkersOptions["peers"]
  readonly input: SharedArrayBuffer
  readonly output: SharedArrayBuffer
}

/** A node names the output as if the sort had written it already, so that all write into the one array. */
const datasetsOf = ({ input, output }: Told): Datasets.Datasets =>
  Datasets.memory([["in", new Uint8Array(input)], ["out.unfinished", new Uint8Array(output)]])

export const layerOf = (told: Told, datasets = datasetsOf(told)) =>
  DistributedSort.layer({ node: told.node, nodes: told.nodes, memory: 2 ** 33, datasets }).pipe(
    Layer.provide(Network.layerWorkers({ node: NodeId.make(told.node), peers: told.peers }))
  )

/** The nodes live for one length of input. */
export const start = (count: number) => async (): Promise<Started> => {
  const nodes = ["a", "b"].slice(0, count)
  let length = -1
  let stop = (): Promise<unknown> => Promise.resolve()
  let sort = async (): Promise<unknown> => undefined
  let output = new SharedArrayBuffer(0)
  const open = async (n: number): Promise<void> => {
    await stop()
    length = n
    const input = new SharedArrayBuffer(n * 8)
    output = new SharedArrayBuffer(n * 8)
    fill(new Float64Array(input))
    const ends = Network.mesh(nodes)
    const told = (node: string): Told => ({ node, nodes, peers: ends.get(node)!, input, output })
    const threads = nodes.slice(1).map((node) =>
      new Worker(new URL("./thread.js", import.meta.url), {
        workerData: told(node),
        transferList: Object.values(told(node).peers)
      })
    )
    const scope = await Effect.runPromise(Scope.make())
    const datasets = datasetsOf(told("a"))
    const layer = layerOf(told("a"), datasets)
    const service = Context.get(await Effect.runPromise(Scope.provide(Layer.build(layer), scope)), DistributedSort)
    sort = () =>
      Effect.runPromise(
        Effect.andThen(
          service.run({ kind: "float64", input: "in", output: "out" }),
          datasets.rename("out", "out.unfinished")
        )
      )
    stop = async () => {
      await Effect.runPromise(Scope.close(scope, Exit.void))
      await Promise.all(threads.map((thread) => thread.terminate()))
    }
  }
  return {
    run: async (n) => {
      if (n !== length) await open(n)
      const begun = performance.now()
      await sort()
      const wallSeconds = (performance.now() - begun) / 1_000
      return { operations: n, checksum: checksum(new Float64Array(output)), wallSeconds }
    },
    stop: async () => void await stop()
  }
}
