/** A single member of Raft with files, for the implementations without durable actors. */
import * as Layer from "effect/Layer"
import { Network, Raft, Storage } from "synod/durable"

export const raftIn = (directory: string) =>
  Layer.provideMerge(
    Raft.layer({ node: "a", nodes: ["a"] }),
    Layer.merge(Network.layerMemory(), Storage.layerFile({ directory }))
  )
