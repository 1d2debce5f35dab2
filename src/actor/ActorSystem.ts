/**
 * The service that starts, stops and observes the actors of one node. Closing its Scope lets the actors handle their
 * messages, and then stops them, children first.
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as NodeId from "../core/NodeId.js"
import { configured } from "../network/internal/config.js"
import type { Network, NetworkJoinError } from "../network/Network.js"
import { ActorFailed, type SpawnError } from "./ActorError.js"
import type { Terminated } from "./DeathWatch.js"
import type { Cell } from "./internal/Cell.js"
import { endProgramOnFailure } from "./internal/escalation.js"
import { type LocalOptions, makeLocal } from "./internal/localSystem.js"
import * as Remote from "./internal/remote/Remote.js"
import { millisOf } from "./internal/SelfImpl.js"
import { spawnTree, withScope } from "./internal/spawnTree.js"
import { systemBehind } from "./internal/SystemImpl.js"
import {
  type ActorRef,
  ActorSystem,
  type AnySpec,
  type Behavior,
  type ChildrenContext,
  type ChildrenError,
  type Group,
  type GroupRef,
  type SpawnOptions
} from "./internal/types.js"

/** @since 0.1.0 */
export {
  ActorSystem,
  type ActorSystemService,
  type GroupRef,
  type LifecycleEvent,
  type SpawnOptions,
  type Stats,
  type TreeNode
} from "./internal/types.js"

/**
 * Starts an actor at the root of the system from the context, also inside another actor. Fails with `SpawnError`, or with
 * the failure of the behaviour's `initial`.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef, ActorSystem } from "synod"
 *
 * class Add extends Actor.Message("Add", { by: Schema.Int }) {}
 * const Counter = Actor.make("Counter", { messages: [Add], initial: () => 0 }).on({
 *   Add: (total, { by }) => total + by
 * })
 * const program = Effect.gen(function*() {
 *   const counter = yield* ActorSystem.spawn(Counter)
 *   yield* ActorRef.tell(counter, new Add({ by: 1 }))
 * })
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const spawn = <M, E, R>(
  behavior: Behavior<M, E, R>,
  options?: SpawnOptions
): Effect.Effect<ActorRef<M>, E | SpawnError, R | ActorSystem> =>
  Effect.flatMap(ActorSystem, (system) => system.spawn(behavior, options))

/**
 * Like `spawn`, and stops the actor when the Scope closes.
 *
 * @since 0.10.0
 * @category running
 */
export const spawnScoped = <M, E, R>(
  behavior: Behavior<M, E, R>,
  options?: SpawnOptions
): Effect.Effect<ActorRef<M>, E | SpawnError, R | ActorSystem | Scope.Scope> =>
  Effect.flatMap(
    Effect.map(ActorSystem, systemBehind),
    (system) => withScope(system, (prepare) => system.spawn(undefined, behavior, options, prepare))
  )

/**
 * Starts a group in the system from the context. Fails with `SpawnError`, or with the failure of a child's `initial`.
 * Then no child is left running.
 *
 * Inside an actor, the group is a child of that actor: it ends with it, and crashes it if it gives up. Elsewhere, a group
 * that gives up only terminates. `supervise` also ends the program.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef, ActorSystem, Supervision } from "synod"
 *
 * class Write extends Actor.Message("Write", { line: Schema.String }) {}
 * const Journal = Actor.make("Journal", { messages: [Write], initial: () => 0 }).on({ Write: (lines) => lines + 1 })
 * const Index = Actor.make("Index", { messages: [Write], initial: () => 0 }).on({ Write: (lines) => lines + 1 })
 *
 * const Store = Supervision.group({
 *   strategy: "one-for-all", // if one crashes, both start again
 *   children: [{ id: "journal", behavior: Journal }, { id: "index", behavior: Index }]
 * })
 * const program = Effect.gen(function*() {
 *   const { children } = yield* ActorSystem.spawnGroup(Store)
 *   yield* ActorRef.tell(children.journal, new Write({ line: "a" }))
 * })
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const spawnGroup = <const Children extends ReadonlyArray<AnySpec>>(
  group: Group<Children>,
  options?: { readonly name?: string | undefined }
): Effect.Effect<
  GroupRef<Children>,
  SpawnError | ChildrenError<Children>,
  ChildrenContext<Children> | ActorSystem
> => Effect.flatMap(ActorSystem, (system) => system.spawnGroup(group, options))

/**
 * Starts the root of a tree of supervisors, and stops it when the Scope closes. If the root gives up, the program ends: the
 * calling fiber is interrupted, and the Scope dies with `ActorFailed`. If that fiber has ended by then, as after
 * `Layer.merge` or in a `ManagedRuntime`, the error becomes an uncaught exception. Inside an actor, it crashes that actor.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { Actor, ActorSystem, Router, Supervision } from "synod"
 *
 * const Worker = Actor.make("Worker", { messages: [], initial: () => 0 }).on({})
 * const App = Supervision.group({
 *   strategy: "one-for-one",
 *   children: [{ id: "workers", behavior: Router.poolOf(Worker, { size: 4, strategy: "round-robin" }) }]
 * })
 * const main = Layer.effectDiscard(ActorSystem.supervise(App)).pipe(Layer.provide(ActorSystem.layerLocal()))
 * const program = Layer.launch(main) // runs until the root gives up
 * ```
 *
 * @since 0.10.0
 * @category running
 */
export const supervise = <const Children extends ReadonlyArray<AnySpec>>(
  group: Group<Children>,
  options?: { readonly name?: string | undefined }
): Effect.Effect<
  GroupRef<Children>,
  SpawnError | ChildrenError<Children>,
  ChildrenContext<Children> | ActorSystem | Scope.Scope
> =>
  Effect.gen(function*() {
    const system = systemBehind(yield* ActorSystem)
    const spawn = spawnTree<GroupRef<Children>, SpawnError | ChildrenError<Children>, ChildrenContext<Children>>
    const tree = yield* withScope(system, (prepare) => spawn(system, group, options?.name, prepare))
    const root = tree.ref as Cell // the cell is the ref (see ActorRef.ts)
    if (root.parent === undefined) yield* endProgramOnFailure(root)
    return tree
  })

/**
 * Stops an actor and waits until it has terminated. The actor rejects new messages and handles the waiting
 * ones (see `SpawnOptions.drain`). Its children stop in reverse start order; the routees of a pool, and more than
 * 16 children with one behaviour, stop concurrently. Then `stopping` and the finalizers run.
 *
 * `within` limits the time of the handlers only; a handler that takes longer is interrupted. It defaults to the actor's
 * `shutdown`. The children together, `stopping`, and the finalizers each have the actor's `shutdown`. For a pool,
 * `within` is the time of the handlers of its routees.
 *
 * If the termination has to wait for the caller, as when an actor stops itself or its parent, `stop` returns at once.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef, ActorSystem } from "synod"
 *
 * class Import extends Actor.Message("Import", { file: Schema.String }) {}
 * declare const load: (file: string) => Effect.Effect<void>
 * const Importer = Actor.make("Importer", { messages: [Import], initial: () => 0 }).on({
 *   Import: (files, { file }) => Effect.as(load(file), files + 1)
 * })
 * const program = Effect.gen(function*() {
 *   const importer = yield* ActorSystem.spawn(Importer)
 *   yield* ActorRef.tell(importer, new Import({ file: "orders.csv" }))
 *   yield* ActorSystem.stop(importer, { within: "1 minute" }) // the file is imported first
 * })
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const stop = (
  ref: ActorRef<never>,
  options?: { readonly within?: Duration.Input | undefined }
): Effect.Effect<void, never, ActorSystem> => Effect.flatMap(ActorSystem, (system) => system.stop(ref, options))

/**
 * Waits until an actor has terminated, and returns the notification. Dies with `AskCycle` if the termination has to wait
 * for the caller, as when a handler awaits its own actor or its parent.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import type { ActorRef } from "synod"
 * import { ActorSystem } from "synod"
 *
 * const report = (worker: ActorRef.ActorRef<never>) =>
 *   Effect.flatMap(ActorSystem.await(worker), ({ reason }) => Effect.log(`the worker has ended: ${reason._tag}`))
 * ```
 *
 * @since 0.1.0
 * @category running
 */
const await_ = (ref: ActorRef<never>): Effect.Effect<Terminated, never, ActorSystem> =>
  Effect.flatMap(ActorSystem, (system) => system.await(ref))

export { await_ as await }

/**
 * Like `await`, and fails with `ActorFailed` unless the actor was stopped.
 *
 * @since 0.10.0
 * @category running
 */
export const join = (ref: ActorRef<never>): Effect.Effect<void, ActorFailed, ActorSystem> =>
  Effect.flatMap(await_(ref), (end) => end.reason._tag === "Stopped" ? Effect.void : Effect.fail(new ActorFailed(end)))

/** @since 0.1.0 */
export type { LocalOptions } from "./internal/localSystem.js"

/**
 * Provides an actor system without a network.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef, ActorSystem } from "synod"
 *
 * class Greet extends Actor.Request("Greet", { payload: { name: Schema.String }, success: Schema.String }) {}
 * const Greeter = Actor.make("Greeter", { messages: [Greet], initial: () => 0 }).on({
 *   Greet: (greeted, { name }) => Actor.reply(`hello ${name}`, greeted + 1)
 * })
 * const program = Effect.flatMap(ActorSystem.spawn(Greeter), ActorRef.ask(new Greet({ name: "Ada" })))
 * Effect.runPromise(Effect.provide(program, ActorSystem.layerLocal())) // "hello Ada"
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerLocal = (options: LocalOptions = {}): Layer.Layer<ActorSystem> =>
  Layer.effect(ActorSystem, makeLocal(options))

/**
 * `layerLocal` with options from Effect's `Config`. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { ActorSystem } from "synod"
 *
 * ActorSystem.layerLocalConfig({ tracing: Config.Boolean("TRACING"), shutdown: Config.Duration("SHUTDOWN") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerLocalConfig = (
  options: Config.Wrap<LocalOptions>
): Layer.Layer<ActorSystem, ConfigError> => configured(options, layerLocal)

/**
 * @since 0.1.0
 * @category models
 */
export interface NetworkOptions extends LocalOptions {
  /** The id of this node on the network. */
  readonly node: string
  /**
   * The nodes with which this node exchanges its registered actors from the start (see `Receptionist`). Other nodes are
   * included from the first message in either direction until they leave. Defaults to none.
   */
  readonly nodes?: ReadonlyArray<string> | undefined
  /**
   * The interval between two heartbeats. Nodes exchange them if their actors communicate. A node is suspected after two
   * missing heartbeats; each false suspicion raises this limit. Defaults to 1 second.
   */
  readonly heartbeat?: Duration.Input | undefined
  /** How long a node must be suspected before it counts as lost. Defaults to 5 seconds. */
  readonly lostAfter?: Duration.Input | undefined
}

/**
 * Provides an actor system that communicates with other nodes over the `Network`. Refs cross the network in messages
 * (`ActorRef.schema`). Tell, ask, watch, await and stop work the same for local and remote actors, with these
 * differences:
 *
 * - The network can lose a message.
 * - A `tell` to a full mailbox with the policy `suspend` waits only after a window of further messages.
 * - If the target's node is unreachable or lost, asks end with `ActorTerminated` and the reason `NodeLost`. Watches of
 *   a lost node end with the same reason.
 * - After a node was lost, both sides drop all messages from the time before, also when the network works again.
 *
 * Closing the layer stops the actors, sends their last messages, and tells the other nodes that this one leaves.
 *
 * Fails if the node already has an actor system on this network, or if the network does not host the node.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { ActorSystem, Network } from "synod"
 *
 * const actors = Layer.provide(ActorSystem.layer({ node: "a", nodes: ["a", "b"] }), Network.layerMemory())
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layer = (options: NetworkOptions): Layer.Layer<ActorSystem, NetworkJoinError, Network> => {
  const node = NodeId.make(options.node)
  return Layer.effect(
    ActorSystem,
    Effect.gen(function*() {
      // joined before the first actor starts, so that it is left after the last has ended and other nodes learn of the
      // terminations
      const connect = yield* Remote.join(node)
      const system = yield* makeLocal(options)
      yield* connect(system, {
        nodes: (options.nodes ?? []).map(NodeId.make),
        interval: millisOf(options.heartbeat, 1_000),
        lostAfter: millisOf(options.lostAfter, 5_000)
      })
      return system
    })
  )
}

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { ActorSystem } from "synod"
 *
 * ActorSystem.layerConfig({ node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<NetworkOptions>
): Layer.Layer<ActorSystem, ConfigError | NetworkJoinError, Network> => configured(options, layer)
