/**
 * A failure detector: which nodes are up, as far as this node can tell.
 *
 * Guarantee: completeness with every layer: a node that stays down is eventually suspected forever. The accuracy
 * depends on the layer, and the types show it. `layerAdaptive` also provides `EventuallyPerfect`, and
 * `LeaderElection.layerOmega` requires it.
 * Model, message flow and source: `protocols/failure-detector/Heartbeat` and `Swim`.
 * Non-goals: proving that a node is down. A suspicion may be wrong, and is withdrawn then. Do not rely on suspicions
 * for work that must never be done twice.
 *
 * @example
 * ```ts
 * import { Console, Effect, Stream } from "effect"
 * import { FailureDetector, Network } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   yield* Stream.runForEach(FailureDetector.changes, ({ _tag, node }) => Console.log(`${_tag} ${node}`))
 * })
 * program.pipe(
 *   Effect.provide(FailureDetector.layerAdaptive({ node: "a", nodes: ["a", "b", "c"] })),
 *   Effect.provide(Network.layerMemory())
 * )
 * ```
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { clampedMillis } from "../../fibers/clamping.js"
import { configured } from "../../network/internal/config.js"
import type { Network } from "../../network/Network.js"
import * as Heartbeat from "../../protocols/failure-detector/Heartbeat.js"
import * as Patience from "../../protocols/failure-detector/Patience.js"
import * as Swim from "../../protocols/failure-detector/Swim.js"
import type { StartError } from "../consensus/ReplicatedStateMachine.js"
import { scaled } from "../internal/lostAfter.js"
import { type NodeLayer, onNode } from "../internal/onNode.js"
import { heartbeatCodecs, swimCodecs } from "./internal/codec.js"
import { decide, detect, followMembers } from "./internal/node.js"
import type { FailureDetectorService, Options, TimeoutOptions } from "./internal/types.js"

export type { FailureDetectorService, Options, TimeoutOptions, View } from "./internal/types.js"

/**
 * A detector of any class.
 *
 * @since 0.1.0
 * @category tags
 */
export class FailureDetector
  extends Context.Service<FailureDetector, FailureDetectorService>()("synod/FailureDetector")
{}

/**
 * An eventually perfect failure detector: it makes no more mistakes when the network has become stable.
 *
 * @since 0.1.0
 * @category tags
 */
export class EventuallyPerfect
  extends Context.Service<EventuallyPerfect, FailureDetectorService>()("synod/FailureDetector/EventuallyPerfect")
{}

type AdaptiveOptions = TimeoutOptions & { readonly most?: Duration.Input | undefined }
type PhiOptions = Options & { readonly phi?: number | undefined; readonly pause?: Duration.Input | undefined }

/** On a `ClusterNode`, a detector watches the members of the cluster as they come and go. */
const onCluster = <O extends Options, A>(
  explicit: (options: O) => Layer.Layer<A | FailureDetector, StartError, Network>
): NodeLayer<O, A | FailureDetector, StartError, Network> =>
  onNode(
    () => ({ name: "failure detector", members: "changing", needsDisk: false }),
    explicit,
    (services, node) => followMembers(Context.get(services, FailureDetector), node),
    // the other times follow the interval, and one that is given could contradict a longer interval
    (options, lostAfter) =>
      ["interval", "timeout", "most", "pause"].some((name) => Reflect.get(options, name) !== undefined)
        ? {}
        : { interval: scaled(1_000, lostAfter) }
  )

/**
 * A detector with a fixed timeout. It is complete, and makes no mistakes if the messages arrive within the timeout.
 *
 * @example
 * ```ts
 * import { FailureDetector } from "synod"
 *
 * FailureDetector.layerTimeout({ node: "a", nodes: ["a", "b"], interval: "100 millis", timeout: "500 millis" })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerTimeout: NodeLayer<TimeoutOptions, FailureDetector, StartError, Network> = onCluster(
  (options: TimeoutOptions) => {
    const { place, ...heartbeat } = decide(options)
    return Layer.effect(FailureDetector, detect("timeout", place, Heartbeat.timeout(heartbeat), heartbeatCodecs))
  }
)

/**
 * `layerTimeout` with options from Effect's `Config`. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { FailureDetector } from "synod"
 *
 * FailureDetector.layerTimeoutConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerTimeoutConfig = (
  options: Config.Wrap<Parameters<typeof layerTimeout>[0]>
): Layer.Layer<FailureDetector, ConfigError | StartError, Network> => configured(options, layerTimeout)

/**
 * A detector with a timeout that grows by half after each mistake, up to `most`, which defaults to 60 intervals. It is
 * eventually perfect if no live node is silent for longer than that. After 30 punctual heartbeats, the timeout shrinks
 * again.
 *
 * @example
 * ```ts
 * import { FailureDetector } from "synod"
 *
 * FailureDetector.layerAdaptive({ node: "a", nodes: ["a", "b"], most: "10 seconds" })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerAdaptive: NodeLayer<AdaptiveOptions, FailureDetector | EventuallyPerfect, StartError, Network> =
  onCluster((options: AdaptiveOptions) => {
    const { place, ...heartbeat } = decide(options)
    const most = options.most === undefined ? 60 * heartbeat.interval : clampedMillis(options.most)
    const detector = Heartbeat.adaptive({ ...heartbeat, most })
    const own = Layer.effect(FailureDetector, detect("adaptive", place, detector, heartbeatCodecs))
    return Layer.provideMerge(Layer.effect(EventuallyPerfect, FailureDetector), own)
  })

/**
 * `layerAdaptive` with options from Effect's `Config`. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { FailureDetector } from "synod"
 *
 * FailureDetector.layerAdaptiveConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerAdaptiveConfig = (
  options: Config.Wrap<Parameters<typeof layerAdaptive>[0]>
): Layer.Layer<FailureDetector | EventuallyPerfect, ConfigError | StartError, Network> =>
  configured(options, layerAdaptive)

/**
 * A phi-accrual detector: the timeout follows the rhythm of the heartbeats. `phi` is the certainty that a suspicion
 * needs, and defaults to 8. `pause` is the additional silence that is tolerated, and defaults to 0.4 intervals.
 *
 * @example
 * ```ts
 * import { FailureDetector } from "synod"
 *
 * FailureDetector.layerPhiAccrual({ node: "a", nodes: ["a", "b"], phi: 5, pause: "500 millis" })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerPhiAccrual: NodeLayer<PhiOptions, FailureDetector, StartError, Network> = onCluster(
  (options: PhiOptions) => {
    const { place, timeout: _, ...heartbeat } = decide(options)
    const detector = Heartbeat.phiAccrual({
      ...heartbeat,
      ...Patience.usual(heartbeat.interval),
      ...(options.phi === undefined ? {} : { phi: options.phi }),
      ...(options.pause === undefined ? {} : { pause: Math.ceil(clampedMillis(options.pause)) })
    })
    return Layer.effect(FailureDetector, detect("phi-accrual", place, detector, heartbeatCodecs))
  }
)

/**
 * `layerPhiAccrual` with options from Effect's `Config`. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { FailureDetector } from "synod"
 *
 * FailureDetector.layerPhiAccrualConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerPhiAccrualConfig = (
  options: Config.Wrap<Parameters<typeof layerPhiAccrual>[0]>
): Layer.Layer<FailureDetector, ConfigError | StartError, Network> => configured(options, layerPhiAccrual)

/**
 * SWIM with Lifeguard: the load of a node does not grow with the number of nodes. A crash is detected some periods
 * later than by heartbeats.
 *
 * @example
 * ```ts
 * import { FailureDetector } from "synod"
 *
 * const nodes = Array.from({ length: 200 }, (_, i) => `node-${i}`)
 * FailureDetector.layerSwim({ node: "node-0", nodes })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerSwim: NodeLayer<Options, FailureDetector, StartError, Network> = onCluster((options: Options) => {
  const { interval, place } = decide(options)
  return Layer.effect(FailureDetector, detect("swim", place, Swim.swim({ interval }), swimCodecs))
})

/**
 * `layerSwim` with options from Effect's `Config`. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { FailureDetector } from "synod"
 *
 * FailureDetector.layerSwimConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerSwimConfig = (
  options: Config.Wrap<Parameters<typeof layerSwim>[0]>
): Layer.Layer<FailureDetector, ConfigError | StartError, Network> => configured(options, layerSwim)

/**
 * The watched nodes, and those among them that are suspected.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { FailureDetector } from "synod"
 *
 * const isAlone = Effect.map(FailureDetector.view, ({ nodes, suspected }) => suspected.size === nodes.length - 1)
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const view = Effect.flatMap(FailureDetector, (detector) => detector.view)

/**
 * The nodes that are suspected.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { FailureDetector } from "synod"
 *
 * const areAllUp = Effect.map(FailureDetector.suspected, (nodes) => nodes.size === 0)
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const suspected = Effect.flatMap(FailureDetector, (detector) => detector.suspected)

/**
 * The present view, and each new one. A slow consumer misses some of them.
 *
 * @example
 * ```ts
 * import { Console, Stream } from "effect"
 * import { FailureDetector } from "synod"
 *
 * const log = Stream.runForEach(FailureDetector.views, ({ suspected }) => Console.log([...suspected]))
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const views = Stream.unwrap(Effect.map(FailureDetector, (detector) => detector.views))

/**
 * The suspected nodes, and then each change.
 *
 * @example
 * ```ts
 * import { Console, Stream } from "effect"
 * import { FailureDetector } from "synod"
 *
 * const log = Stream.runForEach(FailureDetector.changes, ({ _tag, node }) => Console.log(`${_tag} ${node}`))
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const changes = Stream.unwrap(Effect.map(FailureDetector, (detector) => detector.changes))

/**
 * Returns `trusted`, `suspected`, or `unknown` for a node that is not watched.
 *
 * @example
 * ```ts
 * import { FailureDetector, NodeId } from "synod"
 *
 * const opinion = FailureDetector.opinion(NodeId.make("b"))
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const opinion = (...args: Parameters<FailureDetectorService["opinion"]>) =>
  Effect.flatMap(FailureDetector, (detector) => detector.opinion(...args))

/**
 * Watches another node. The detector of that node must also watch this one.
 *
 * @example
 * ```ts
 * import { FailureDetector, NodeId } from "synod"
 *
 * const program = FailureDetector.watch(NodeId.make("d"))
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const watch = (...args: Parameters<FailureDetectorService["watch"]>) =>
  Effect.flatMap(FailureDetector, (detector) => detector.watch(...args))

/**
 * Stops watching a node that has left permanently.
 *
 * @example
 * ```ts
 * import { FailureDetector, NodeId } from "synod"
 *
 * const program = FailureDetector.forget(NodeId.make("d"))
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const forget = (...args: Parameters<FailureDetectorService["forget"]>) =>
  Effect.flatMap(FailureDetector, (detector) => detector.forget(...args))
