/**
 * Exports the figures of a replica and of its network as Effect metrics. It reads them at intervals, so there is no
 * cost per command.
 *
 * The names are those that `synod node` shows at `/metrics`, such as `synod_role`, `synod_term`, `synod_commit_index`,
 * `synod_peer_lag_entries`, `synod_pending_proposals` and `synod_network_dropped_total`. Each has the tag `node`.
 *
 * These histograms exist without this layer: `synod_journal_sync_seconds`, `synod_journal_checkpoint_seconds` and
 * `synod_snapshot_seconds`.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { KeyValue, Network, Raft, ReplicaMetrics, Storage } from "synod"
 *
 * const metrics = ReplicaMetrics.layer(Effect.map(KeyValue.KeyValue, ({ replica }) => replica))
 * const store = Layer.provideMerge(metrics, KeyValue.layer).pipe(
 *   Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
 *   Layer.provide([Storage.layerMemory, Network.layerMemory()])
 * )
 * ```
 *
 * @since 0.2.0
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import * as Schedule from "effect/Schedule"
import * as Metrics from "../../fibers/Metrics.js"
import * as Microtask from "../../fibers/Microtask.js"
import { Network } from "../../network/Network.js"
import type { Family } from "./internal/replica/status/metrics.js"
import { networkFamilies, replicaFamilies } from "./internal/replica/status/metrics.js"
import type { Replica } from "./ReplicatedStateMachine.js"

/**
 * Updates the metrics when the layer is built and after each interval, until the layer closes. The default interval is
 * 10 seconds.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { ReplicaMetrics, ReplicatedStateMachine } from "synod"
 *
 * class Orders extends ReplicatedStateMachine.Tag<Orders>()("Orders", {
 *   command: Schema.String,
 *   result: Schema.Void,
 *   state: Schema.Array(Schema.String),
 *   initial: [],
 *   apply: (orders, order) => [[...orders, order], undefined]
 * }) {}
 * const metrics = ReplicaMetrics.layer(Orders, "1 minute") // needs the layer of Orders, and the Network
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer = <S, C, R, E, Env>(
  replica: Effect.Effect<Replica<S, C, R>, E, Env>,
  interval: Duration.Input = "10 seconds"
): Layer.Layer<never, E, Env | Network> =>
  Layer.effectDiscard(Effect.gen(function*() {
    const { stats, status } = yield* replica
    const network = yield* Network
    const before = new Map<string, number>()
    const report = Effect.gen(function*() {
      const now = yield* status
      const families = [...replicaFamilies(now, yield* stats), ...networkFamilies(yield* network.stats)]
      for (const family of families) update(family, now.node, before)
    })
    yield* report
    yield* Microtask.forkScoped(Effect.schedule(report, Schedule.spaced(interval)))
  }))

/** A counter of Effect takes the difference to the last value. */
const update = ({ help, name, samples, type }: Family, node: string, before: Map<string, number>): void => {
  for (const { labels = {}, value } of samples) {
    const { update } = Metrics.recorder({ node, ...labels })
    if (type === "gauge") update(Metric.gauge(name, { description: help }), value)
    else {
      const key = `${name} ${JSON.stringify(labels)}`
      update(Metric.counter(name, { description: help, incremental: true }), value - (before.get(key) ?? 0))
      before.set(key, value)
    }
  }
}
