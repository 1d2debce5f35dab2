/**
 * Exports the figures of an actor system as Effect metrics, each with the tag `node`.
 *
 * - Of the system: `synod_actors` (running actors), `synod_actors_ready` (actors with messages that wait for their turn;
 *   it grows under overload), `synod_actors_started_total`, `synod_actor_crashes_total` and
 *   `synod_actor_dead_letters_total`.
 * - With the name of a behaviour as the tag `type`: `synod_actor_messages_total`, `synod_actor_mailbox_messages`,
 *   `synod_actor_longest_mailbox`, and the histogram `synod_actor_handling_seconds`, which has a sample of the messages.
 *
 * `ActorSystemService.tree` shows single mailboxes.
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Microtask from "../fibers/Microtask.js"
import { ActorSystem } from "./ActorSystem.js"
import { measure } from "./internal/Reporter.js"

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
    const report = yield* measure(yield* ActorSystem)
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
