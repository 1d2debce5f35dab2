/** A runner of an Effect cluster with real sockets and files, for any process. */
import * as NodeClusterSocket from "@effect/platform-node/NodeClusterSocket"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import { RunnerAddress } from "effect/cluster/RunnerAddress"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import { join } from "node:path"
import * as NodeId from "synod/core/NodeId"
import * as ClusterStorage from "synod/services/ClusterStorage"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { tcp } from "../../network/support.js"

/** The ports of each node: one for its replicas, and one for its runner. */
export type Ports = Record<"a" | "b" | "c", readonly [replica: number, runner: number]>

/** An entity that answers with the name of its node. */
export const Place = Entity.make("Place", [Rpc.make("Where", { success: Schema.String }).annotate(Persisted, true)])

export const runnerNode = (
  node: keyof Ports,
  ports: Ports,
  folder: string,
  where: (id: string) => Effect.Effect<string>
) => {
  const sharding = {
    runnerAddress: Option.some(RunnerAddress.make({ host: "127.0.0.1", port: ports[node][1] })),
    shardsPerGroup: 12,
    shardLockExpiration: "6 seconds",
    entityMessagePollInterval: "250 millis",
    entityReplyPollInterval: "100 millis",
    refreshAssignmentsInterval: "500 millis"
  } as const
  const replicas = { a: ports.a[0], b: ports.b[0], c: ports.c[0] }
  return Place.toLayer(Effect.map(Entity.CurrentAddress, ({ entityId }) => Place.of({ Where: () => where(entityId) })))
    .pipe(
      Layer.provideMerge(NodeClusterSocket.layer({ storage: "byo", shardingConfig: sharding })),
      Layer.provide(ClusterStorage.layer()),
      Layer.provide(ShardingConfig.layer(sharding)),
      Layer.provide(
        Raft.layer({ node, nodes: Object.keys(ports), electionTimeout: "1 second", timeout: "20 seconds" })
      ),
      Layer.provide([Storage.layerFile({ directory: join(folder, node) }), tcp(NodeId.make(node), replicas)])
    )
}
