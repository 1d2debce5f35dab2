/**
 * Exports the counters of an actor system as Effect metrics. It reads them at intervals, so there is no cost per
 * message.
 *
 * The gauges are `synod_actors` (running actors) and `synod_actors_ready` (actors with messages that wait for their
 * turn; it grows under overload). The counters are `synod_actors_started_total`, `synod_actor_crashes_total` and
 * `synod_actor_dead_letters_total`. Each has the tag `node`. `ActorSystemService.tree` shows single mailboxes.
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import * as Schedule from "effect/Schedule"
import * as Metrics from "../fibers/Metrics.js"
import * as Microtask from "../fibers/Microtask.js"
import { ActorSystem, type Stats } from "./ActorSystem.js"

const alive = Metric.gauge("synod_actors", { description: "Actors that are running." })
const ready = Metric.gauge("synod_actors_ready", { description: "Actors that have messages and wait for their turn." })

const counters = {
  spawned: Metric.counter("synod_actors_started_total", {
    description: "Actors started.",
    incremental: true
  }),
  crashes: Metric.counter("synod_actor_crashes_total", { description: "Crashes of actors.", incremental: true }),
  deadLetters: Metric.counter("synod_actor_dead_letters_total", {
    description: "Messages that were not handled.",
    incremental: true
  })
}

/**
 * Updates the metrics when the layer is built and after each interval, until the layer closes. The default interval is
 * 10 seconds.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { ActorMetrics, ActorSystem } from "synod"
 *
 * const actors = Layer.provideMerge(ActorMetrics.layer("1 minute"), ActorSystem.layerLocal())
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layer = (interval: Duration.Input = "10 seconds"): Layer.Layer<never, never, ActorSystem> =>
  Layer.effectDiscard(Effect.gen(function*() {
    const { node, stats } = yield* ActorSystem
    const { update } = Metrics.recorder({ node })
    let before: Pick<Stats, keyof typeof counters> = { spawned: 0, crashes: 0, deadLetters: 0 }
    const report = Effect.map(stats, (now) => {
      update(alive, now.spawned - now.ended)
      update(ready, now.ready)
      for (const name of ["spawned", "crashes", "deadLetters"] as const) {
        update(counters[name], now[name] - before[name])
      }
      before = now
    })
    yield* report
    yield* Microtask.forkScoped(Effect.schedule(report, Schedule.spaced(interval)))
  }))

/**
 * `layer` with an interval from Effect's `Config`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { ActorMetrics } from "synod"
 *
 * ActorMetrics.layerConfig(Config.Duration("METRICS_INTERVAL"))
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  interval: Config.Config<Duration.Input>
): Layer.Layer<never, ConfigError, ActorSystem> => Layer.unwrap(Effect.map(interval, layer))
