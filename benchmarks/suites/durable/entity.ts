/** A persisted entity of Effect Cluster. Its messages are in `ClusterStorage`, and its counter is only in memory. */
import * as ClusterSchema from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import * as RunnerHealth from "effect/cluster/RunnerHealth"
import * as Runners from "effect/cluster/Runners"
import * as Sharding from "effect/cluster/Sharding"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import { rmSync } from "node:fs"
import * as ClusterStorage from "synod/services/ClusterStorage"
import { temporaryFolder } from "../../harness/Machine.js"
import type { Started } from "../../harness/Suite.js"
import { raftIn } from "./raft.js"
import { counting } from "./workload.js"

const Counter = Entity.make("Counter", [
  Rpc.make("Add", { success: Schema.Int }).annotate(ClusterSchema.Persisted, true)
])

const counters = Counter.toLayer(
  Effect.sync(() => {
    let count = 0
    return { Add: () => Effect.sync(() => ++count) }
  }),
  { maxIdleTime: "1 hour" }
)

export const entity = async (ids: number): Promise<Started> => {
  const folder = temporaryFolder("entity")
  const runtime = ManagedRuntime.make(counters.pipe(
    Layer.provideMerge(Sharding.layer),
    Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
    Layer.provide(ClusterStorage.layer()),
    Layer.provide([ShardingConfig.layer(), raftIn(folder)])
  ))
  const client = await runtime.runPromise(Counter.client)
  return {
    run: counting((id) => runtime.runPromise(client(id).Add()), { ids, inFlight: 64 }),
    stop: () => runtime.dispose().finally(() => rmSync(folder, { recursive: true, force: true }))
  }
}
