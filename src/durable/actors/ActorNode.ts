/**
 * A whole node of durable and virtual actors in one layer. Its settings make the same program a single node, a member of a Raft
 * cluster, or a host on PostgreSQL. Provide a `ClusterNode` to it, and the actors share that node with other services.
 *
 * @since 0.4.0
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { NodeParts, refusal, serveOperators } from "../../cluster/internal/foundation.js"
import { admitActorStore } from "../../cluster/internal/newActorStore.js"
import { type Purpose, purpose } from "../../cluster/internal/purpose.js"
import { explainRefusal } from "../../cluster/internal/refusals.js"
import { type CallerSettings, noHosts } from "../../cluster/internal/settings/caller.js"
import { chooseCallerPlan, choosePlan } from "../../cluster/internal/settings/choosePlan.js"
import { type InvalidSettings, names, prerequisites, type Settings } from "../../cluster/internal/settings/settings.js"
import { SimulatedNode } from "../../cluster/internal/simulated.js"
import { soleNode } from "../../cluster/internal/soleNode.js"
import { buildFresh } from "../../fibers/Instances.js"
import * as Requests from "../../fibers/Requests.js"
import type { NetworkListenError } from "../../network/Network.js"
import type { StartError } from "../../services/consensus/ReplicatedStateMachine.js"
import { layerMemoryWith } from "./ActorStore.js"
import * as DurableActors from "./DurableActors.js"
import { endOnRefusal } from "./internal/actor-node/refusal.js"
import { chooseSchema, ownNode, type Parts, type StoreError, storeOn } from "./internal/actor-node/store.js"
import { atMembers, visitStore } from "./internal/actor-node/visit.js"
import type { Provided } from "./internal/attachments.js"
import { declaration, reportingOf } from "./internal/service.js"
import { ActorStore, type ActorStoreError } from "./internal/stores/types.js"

/** @since 0.4.0 */
export { InvalidSettings, type Settings } from "../../cluster/internal/settings/settings.js"

/**
 * The settings of a node, and the limits of its actors.
 *
 * @since 0.4.0
 * @category models
 */
export interface Options extends Settings, DurableActors.Options {}

/**
 * Hosts actors of these types, with their store. Without settings it is a single node, with its data in the folder
 * `data`. `peers` makes it a member of a Raft cluster, and `postgresUrl` a host on PostgreSQL. Partial or contradictory
 * settings fail with `InvalidSettings`. Throws a `RangeError` for an unknown option or an invalid limit.
 *
 * If a `ClusterNode` is provided, the actors run on it. That node then has the settings, and this layer takes only
 * `partitions` and the limits of the actors.
 *
 * If the release is refused, the program ends with `IncompatibleActor`, unless it catches that error from
 * `DurableActors.ready`.
 *
 * A simulated node uses its own name, network and disk. It reads no `Config`, and serves no HTTP.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, ActorNode, DurableActor } from "synod"
 *
 * class Touch extends Actor.Message("Touch") {}
 * const Counter = DurableActor.make("Counter", { messages: [Touch], state: Schema.Int, initial: () => 0 }).on({
 *   Touch: (count) => count + 1
 * })
 *
 * // in production, set SYNOD_POSTGRES_URL and SYNOD_SECRET
 * export const node = ActorNode.layer([Counter], { sleepAfter: "5 minutes" })
 * ```
 *
 * @since 0.4.0
 * @category layers
 */
export const layer = <const Behaviors extends ReadonlyArray<DurableActors.Hosted>>(
  behaviors: Behaviors,
  options: Options = {}
): Layer.Layer<
  DurableActors.DurableActors | ActorStore | Provided<Behaviors[number]>,
  InvalidSettings | ActorStoreError | StartError | NetworkListenError,
  Exclude<DurableActors.Requirements<Behaviors[number]>, ActorStore>
> => {
  // a misspelt option stays among the limits also without a value, and is refused there
  const given = Object.entries(options).filter(([name]) => !(name in prerequisites))
  const limits = { ...Object.fromEntries(given), ...timesOf(options) }
  // invalid types and limits throw here, and not when the layer is built
  DurableActors.layer(behaviors, limits)
  const actorsOn = (node: Parts) =>
    Layer.provideMerge(
      DurableActors.layer(behaviors, {
        ...limits,
        ...timesOf(options, node),
        release: options.release ?? node.plan.release
      }),
      Layer.effect(ActorStore, storeOn(node, options.partitions))
    )
  const onOwnNode = Layer.effectContext(Effect.gen(function*() {
    const plan = yield* choosePlan(options, chooseSchema)
    yield* admitActorStore(plan, "ActorNode")
    const node = yield* ownNode(plan)
    return yield* Effect.tap(startOn(node, actorsOn(node)), serveOperators(node))
  }))
  const onClusterNode = (node: Parts) =>
    Effect.gen(function*() {
      yield* refuseSettings(options, "layer")
      yield* admitActorStore(node.plan, "ClusterNode")
      return yield* startOn(node, actorsOn(node))
    })
  const choose = (
    use: typeof Purpose.Service | undefined,
    provided: Option.Option<Parts>
  ): ReturnType<typeof layer<Behaviors>> => {
    if (use !== undefined) {
      const store: Layer.Layer<ActorStore, StoreError> = use === "test"
        ? layerMemoryWith({ partitions: 1 })
        : Layer.effect(ActorStore, visitStore(options))
      return Layer.provideMerge(DurableActors.layer(behaviors, limits), store)
    }
    return Option.isSome(provided)
      ? Layer.effectContext(onClusterNode(provided.value))
      : Layer.provide(onOwnNode, soleNode("ActorNode"))
  }
  return Layer.unwrap(Effect.zipWith(purpose, Effect.serviceOption(NodeParts), choose))
}

/**
 * The settings by which a node finds the hosts, and the limits of its calls.
 *
 * @since 0.7.0
 * @category models
 */
export interface CallerOptions
  extends CallerSettings, Pick<DurableActors.Options, "maxCalls" | "maxStepBytes" | "timeout" | "tracing">
{}

/**
 * Lets a script or a web tier call actors of these types, which need no handlers. With `ActorWorkflows.engine()` in the
 * list it also starts and awaits workflows. It hosts no actor, and keeps no data. Throws a `RangeError` for an unknown
 * option or an invalid limit.
 *
 * It reads the settings of the hosts: `postgresUrl` or `peers`, and `secret`. It takes a new name and a free port, unless
 * the options `id` and `listen` give others, so it can run with the variables of a host. It fails with `InvalidSettings`
 * for a single node, and for a database without a store.
 *
 * If a `ClusterNode` is provided, the calls use that node and its settings.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorNode, DurableActor } from "synod"
 *
 * class Touch extends Actor.Message("Touch") {}
 * const Counter = DurableActor.make("Counter", { messages: [Touch], state: Schema.Int, initial: () => 0 })
 *
 * export const script = DurableActor.ref(Counter, "ann").pipe(
 *   Effect.flatMap(DurableActor.tell(new Touch())),
 *   Effect.provide(ActorNode.layerCaller([Counter]))
 * )
 * ```
 *
 * @since 0.7.0
 * @category layers
 */
export const layerCaller = <const Types extends ReadonlyArray<DurableActors.Called>>(
  types: Types,
  options: CallerOptions = {}
): Layer.Layer<
  DurableActors.DurableActors | ActorStore | Provided<Types[number]>,
  InvalidSettings | ActorStoreError | StartError | NetworkListenError
> => {
  const limits = Object.fromEntries(Object.entries(options).filter(([name]) => !(name in prerequisites)))
  const callerWith = (times: Times) => {
    const all: DurableActors.Options = { ...limits, ...times }
    return DurableActors.layerCaller(types, all)
  }
  // invalid types and limits throw here, and not when the layer is built
  callerWith(timesOf(options))
  const callerOn = (node: Parts) =>
    Layer.provideMerge(callerWith(timesOf(options, node)), Layer.effect(ActorStore, storeOn(node)))
  const onOwnNode = Layer.effectContext(Effect.gen(function*() {
    const plan = yield* chooseCallerPlan(options, chooseSchema)
    // a `TestCluster` makes each of its nodes a member
    if (plan.store._tag === "Raft" && !plan.store.nodes.includes(plan.id)) {
      const store = Layer.effect(ActorStore, atMembers(plan, plan.store.nodes))
      return yield* Requests.outside(buildFresh(Layer.provideMerge(callerWith(timesOf(plan)), store)))
    }
    const node = yield* ownNode(plan)
    return yield* Effect.tap(startOn(node, callerOn(node)), serveOperators(node))
  }))
  const onClusterNode = (node: Parts) =>
    Effect.gen(function*() {
      yield* refuseSettings(options, "layerCaller")
      if (node.plan.store._tag === "Single") return yield* refusal(noHosts)
      yield* admitActorStore(node.plan, "ClusterNode")
      return yield* startOn(node, callerOn(node))
    })
  const choose = (
    use: typeof Purpose.Service | undefined,
    provided: Option.Option<Parts>
  ): ReturnType<typeof layerCaller<Types>> => {
    if (use === "test") return Layer.effectContext(Effect.fail(refusal(callerInTest)))
    return Option.isSome(provided)
      ? Layer.effectContext(onClusterNode(provided.value))
      : Layer.provide(onOwnNode, soleNode("ActorNode"))
  }
  return Layer.unwrap(Effect.zipWith(purpose, Effect.serviceOption(NodeParts), choose))
}

const callerInTest = "ActorNode.layerCaller would call real hosts in this test. Pass ActorNode.layer with the handlers"

type Times = Pick<Settings, "handoverTimeout" | "lostAfter">

/** These settings of a node are also limits of its actors. */
const timesOf = (options: Times, node?: Parts): Times => ({
  lostAfter: options.lostAfter ?? node?.lostAfter,
  handoverTimeout: options.handoverTimeout ?? node?.plan.handoverTimeout
})

/** Builds the layer of the actors as one of the services of a node. */
const startOn = <A, E, R>(node: Parts, layerOfActors: Layer.Layer<A | DurableActors.DurableActors, E, R>) =>
  Effect.gen(function*() {
    const services = yield* node.services.attach(
      declaration,
      Requests.outside(buildFresh(layerOfActors)), // a request that starts the node may be in a transaction
      (built) => Effect.succeed(reportingOf(Context.get(built, DurableActors.DurableActors)))
    )
    const test = Option.getOrUndefined(yield* Effect.serviceOption(SimulatedNode))
    const actors = Context.get(services, DurableActors.DurableActors)
    // the nodes of a test share its process, and it sees their refusal in `ready` and `health`
    if (test === undefined) yield* endOnRefusal(actors, explainRefusal(node.plan, declaration.name))
    test?.onKill?.(actors.end("the node was killed"))
    return services
  })

/** A provided node has already chosen its name, its folder and its peers, so these options could have no effect. */
const refuseSettings = (options: Settings, of: "layer" | "layerCaller"): Effect.Effect<void, InvalidSettings> => {
  const given = names.filter((name) =>
    name !== "partitions" && name !== "release" && !(name in timesOf(options)) && options[name] !== undefined
  )
  return given.length === 0
    ? Effect.void
    : refusal(
      `ActorNode.${of} runs on the provided ClusterNode: move ${given.join(", ")} to the options of ClusterNode.layer`
    )
}
