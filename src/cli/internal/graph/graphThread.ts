/** The entry of a thread that is one node of `synod graph`, until it is ended. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { workerData } from "node:worker_threads"
import * as NodeId from "../../../core/NodeId.js"
import * as Network from "../../../network/Network.js"
import * as DistributedGraph from "../../../services/algorithms/DistributedGraph.js"
import * as Storage from "../../../storage/Storage.js"
import type { Told } from "./nodes.js"

const { peers, ...options } = workerData as Told // only `nodes.ts` starts this file
Effect.runFork(Layer.launch(
  DistributedGraph.layer(options).pipe(
    Layer.provide(Layer.merge(Network.layerWorkers({ node: NodeId.make(options.node), peers }), Storage.layerMemory))
  )
))
