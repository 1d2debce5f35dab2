import { Config, Layer } from "effect"
import { ShardingConfig } from "effect/cluster"
import * as ClusterStorage from "synod/services/ClusterStorage"
import * as Raft from "synod/services/Raft"

const cluster = Layer.merge(Raft.layer({ node: "a", nodes: ["a"] }), ShardingConfig.layerDefaults)
const maxBytes = Config.succeed(0)

/** The layers for Effect Cluster with an option that they refuse, each with its name and the reason. */
export const refusedStorages = [
  [
    "the storages of a cluster",
    "maxBytes must be a positive number",
    Layer.flatMap(Layer.provide(ClusterStorage.layerConfig({ maxBytes }), cluster), () => Layer.empty)
  ],
  [
    "the messages of a cluster",
    "maxBytes must be a positive number",
    Layer.flatMap(Layer.provide(ClusterStorage.layerMessagesConfig({ maxBytes }), cluster), () => Layer.empty)
  ]
] as const
