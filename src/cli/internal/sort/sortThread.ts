/** The entry of a thread that is one node of `synod sort`, until it is ended. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { workerData } from "node:worker_threads"
import * as NodeId from "../../../core/NodeId.js"
import * as Network from "../../../network/Network.js"
import { layerOf, type Told } from "./nodes.js"

const { node, peers, ...shape } = workerData as Told // only `nodes.ts` starts this file
Effect.runFork(Layer.launch(
  Layer.provide(layerOf(shape, node), Network.layerWorkers({ node: NodeId.make(node), peers }))
))
