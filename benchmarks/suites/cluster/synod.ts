/**
 * Three members in this process, each with its files and its sockets. The sender and the runner are at the first one.
 */
import * as Snowflake from "effect/cluster/Snowflake"
import * as Layer from "effect/Layer"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { NodeId } from "synod"
import * as Network from "synod/network/Network"
import * as ClusterStorage from "synod/services/ClusterStorage"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePort } from "../../harness/Ports.js"
import type { Started } from "../../harness/Suite.js"
import { measured } from "./workload.js"

const names = ["a", "b", "c"] as const

export const start = async (inFlight: number): Promise<Started> => {
  const folder = temporaryFolder("cluster")
  const at = async () => ({ host: "127.0.0.1", port: await freePort() })
  const peers = { a: await at(), b: await at(), c: await at() }
  const member = (name: typeof names[number]) => {
    const node = NodeId.make(name)
    return ClusterStorage.layerMessages().pipe(
      Layer.provide(Raft.layer({ node, nodes: names, electionTimeout: "1 second" })),
      Layer.provide([
        Storage.layerFile({ directory: join(folder, name) }),
        Network.layerTcp({ cluster: "bench", secret: "bench-0123456789abcdef", node, listen: peers[name], peers })
      ])
    )
  }
  const others = Layer.mergeAll(
    Layer.flatMap(member("b"), () => Layer.empty),
    Layer.flatMap(member("c"), () => Layer.empty)
  )
  return measured(
    Layer.mergeAll(member("a"), others, Snowflake.layerGenerator),
    inFlight,
    () => rmSync(folder, { recursive: true, force: true })
  )
}
