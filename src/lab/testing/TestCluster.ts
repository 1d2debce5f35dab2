/**
 * Starts several nodes of an application in one test. The application is the layer that runs in production, with its
 * `ClusterNode` or `ActorNode`. The test replaces only the network and the disks, and can then kill nodes, cut links
 * and change the members.
 *
 * The same test runs in two ways:
 *
 * - Under `it.sim` or `Deterministic`, the nodes run in the simulator (`Nodes`): on virtual time, and repeatably.
 * - Elsewhere they run on the real clock, also under a `TestClock`, on the memory network with `FaultInjection`. They
 *   may then use real sockets, files and databases.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { ClusterNode, KeyValue } from "synod"
 * import * as TestCluster from "synod/lab/testing/TestCluster"
 *
 * const main = Layer.provideMerge(KeyValue.layer, ClusterNode.layer())
 *
 * export const test = Effect.scoped(Effect.gen(function*() {
 *   const { nodes: { a, b } } = yield* TestCluster.make(main, { nodes: ["a", "b", "c"], links: { loss: 0.02 } })
 *   yield* a.run(KeyValue.put("colour", "blue"))
 *   yield* a.kill
 *   return yield* TestCluster.eventually(b.run(KeyValue.get("colour")), { within: "10 seconds" })
 * }))
 * ```
 *
 * @since 0.5.0
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../core/NodeId.js"
import * as Globals from "./internal/Globals.js"
import * as Live from "./internal/live/cluster.js"
import { onRealClock } from "./internal/live/LiveNode.js"
import type { Direction, EventuallyOptions, Lie, LinkFaults, Status, TwinOptions } from "./internal/nodes/types.js"
import { valid } from "./internal/nodes/validation.js"
import { Simulator } from "./internal/Simulator.js"
import { type ChangeError, TestMembers } from "./internal/TestMembers.js"
import * as Nodes from "./Nodes.js"
import type { NodeDown, NoProgress } from "./SimulationError.js"

/**
 * @since 0.5.0
 * @category models
 */
export interface Options<Name extends string> {
  /** The names of the nodes. They are the members of the cluster, unless the layer has the option `peers`. */
  readonly nodes: ReadonlyArray<Name>
  /** The faults that every link has, also after `heal`: loss, delay, duplication and reordering. */
  readonly links?: LinkFaults | undefined
  /**
   * In the simulator, a defect inside a node fails the test, also the crash of a supervised actor, unless this function
   * returns true for it. Outside the simulator such a defect is only logged.
   */
  readonly allowsDefect?: ((defect: unknown, node: NodeId) => boolean) | undefined
}

/**
 * One node. Its layer provides `A`.
 *
 * @since 0.5.0
 * @category models
 */
export interface Node<in A> {
  readonly name: NodeId
  readonly status: Effect.Effect<Status>
  /**
   * Runs an effect in the node, with the services of its layer. It first waits until that layer is built. Fails with
   * `NodeDown` if the node is down, or goes down before the effect ends.
   */
  readonly run: <B, E, R>(effect: Effect.Effect<B, E, R>) => Effect.Effect<B, E | NodeDown, Exclude<R, A | Scope.Scope>>
  /**
   * Ends the node at once, as SIGKILL with a loss of power does: it sends nothing more, and its disk keeps only what
   * was synced. Outside the simulator its finalizers still run, to release real resources.
   */
  readonly kill: Effect.Effect<void>
  /** Stops the node in order, as SIGTERM does, and waits for its finalizers. */
  readonly stop: Effect.Effect<void>
  /**
   * Kills the node if it runs, and starts it again. It does not wait until the layer is built. `disk: "blank"` loses its
   * data, and `layer` deploys another release. Returns the same node, with the type of the new layer.
   */
  readonly restart: <B = A>(
    options?: { readonly disk?: "same" | "blank" | undefined; readonly layer?: Layer.Layer<B, unknown> | undefined }
  ) => Effect.Effect<Node<B>>
  /**
   * Makes the node lie until `heal`: it withholds its messages to other nodes, changes some, or sends some again. Dies
   * outside the simulator.
   *
   * @since 0.8.0
   */
  readonly lie: (lie: Lie) => Effect.Effect<void>
  /**
   * Starts a *twin*: a second process with the name, the layer and the keys of this node, on a copy of its disk. Some nodes
   * talk to it instead of the original, until it is killed. It does not wait until the layer is built. Dies outside the
   * simulator.
   *
   * @since 0.8.0
   */
  readonly twin: (options?: TwinOptions<Group>) => Effect.Effect<Node<A>>
}

/**
 * One node or several.
 *
 * @since 0.5.0
 * @category models
 */
export type Group = Node<never> | ReadonlyArray<Node<never>>

/**
 * The nodes of a test, and the links between them.
 *
 * @since 0.5.0
 * @category models
 */
export interface TestCluster<Name extends string, A> {
  readonly nodes: { readonly [name in Name]: Node<A> }
  /** Cuts the links between two groups, in addition to earlier cuts. Messages in flight are lost. */
  readonly cut: (from: Group, to: Group, direction?: Direction) => Effect.Effect<void>
  /** Delays the messages between two groups. */
  readonly slow: (from: Group, to: Group, delay: Duration.Input, direction?: Direction) => Effect.Effect<void>
  /** Sets the faults of the links between two groups. */
  readonly setLinks: (from: Group, to: Group, faults: LinkFaults, direction?: Direction) => Effect.Effect<void>
  /** Ends all that `cut`, `slow`, `setLinks` and `lie` have done. It restarts no node, and ends no twin. */
  readonly heal: Effect.Effect<void>
  /**
   * Starts a new member on a blank disk, and returns it when it is ready and votes. A single node is restarted first,
   * because it needs peers. The new member runs `layer`, or else the layer that `make` was given.
   *
   * @since 0.6.0
   */
  readonly add: <B = A>(
    name: string,
    options?: { readonly layer?: Layer.Layer<B, unknown> | undefined }
  ) => Effect.Effect<Node<B>, ChangeError>
  /**
   * Asks another member to remove this one, and then stops it if it runs.
   *
   * @since 0.6.0
   */
  readonly remove: (node: Node<never>) => Effect.Effect<void, ChangeError>
  /**
   * Kills a member, starts it on a blank disk, and waits until it is ready and votes again.
   *
   * @since 0.6.0
   */
  readonly wipe: (node: Node<never>) => Effect.Effect<void, ChangeError>
}

/**
 * Starts a node for each name, and waits until their layers are built. Each node builds its own instance of every
 * layer. A function gives each node another layer. The nodes are killed when the Scope closes.
 *
 * Services that the layer needs come from the test, and all nodes share them.
 *
 * @since 0.5.0
 * @category constructors
 */
export const make = <const Name extends string, A, E, R>(
  main: Layer.Layer<A, E, R> | ((name: Name) => Layer.Layer<A, E, R>),
  options: Options<Name>
): Effect.Effect<TestCluster<Name, A>, E, R | Scope.Scope> =>
  Effect.gen(function*() {
    const { allowsDefect, links, nodes: names } = valid("TestCluster.make", options)
    // both kinds of cluster have the members of this interface, and accept the nodes that they have returned
    const isSimulation = isSimulated()
    const cluster =
      (isSimulation ? yield* Nodes.make({ allowsDefect, links }) : yield* Live.make(links ?? {})) as unknown as Driver
    const inner = new Map<Node<never>, Node<unknown>>()
    const named = new Map<string, Node<unknown>>()
    const members = new TestMembers(names, named, eventually)
    const own = (group: Group) => [group].flat().map((node) => inner.get(node) ?? node)
    const nodeOf = (node: Node<unknown>): Node<unknown> => {
      const result: Node<unknown> = {
        name: node.name,
        status: node.status,
        run: (effect) => node.run(effect),
        kill: node.kill,
        stop: Effect.asVoid(node.stop),
        restart: (given = {}) =>
          Effect.suspend(() => {
            const { disk, layer } = valid("TestCluster restart", given)
            return Effect.as(node.restart({ disk, layer: layer && members.among(layer) }), result)
          }),
        lie: (lie) => isSimulation ? node.lie(lie) : needsSimulator("lie"),
        twin: (given = {}) =>
          isSimulation
            ? Effect.suspend(() => {
              const { talksTo } = valid("twin", given)
              return Effect.map(node.twin({ talksTo: talksTo && own(talksTo) }), nodeOf)
            })
            : needsSimulator("twin")
      }
      inner.set(result, node)
      if (!named.has(node.name)) named.set(node.name, result) // a twin does not replace its original
      return result
    }
    const services = yield* Effect.context<R>()
    const layerOf = (name: string) => valid("start", typeof main === "function" ? main(name as Name) : main)
    const start = (name: string, layer: Layer.Layer<never, unknown, R>) =>
      Effect.map(cluster.start(name, members.among(layer)), nodeOf)
    const nodes = yield* Effect.forEach(names, (name) => start(name, layerOf(name)))
    yield* Effect.forEach(nodes, (node) => started<E>(node), { concurrency: "unbounded", discard: true })
    const member = (node: Node<never>) => {
      const found = named.get(node?.name)
      if (found !== undefined && found === node) return found
      if (inner.has(node)) {
        throw new RangeError(`the twin of ${node.name} is no member: use its \`kill\` or \`restart\``)
      }
      throw new RangeError(`expected a node of this cluster, got ${JSON.stringify(node?.name ?? node)}`)
    }
    return {
      nodes: Object.fromEntries(nodes.map((node) => [node.name, node])) as TestCluster<Name, A>["nodes"],
      cut: (from, to, direction) => cluster.cut(own(from), own(to), direction),
      slow: (from, to, delay, direction) => cluster.slow(own(from), own(to), delay, direction),
      setLinks: (from, to, faults, direction) => cluster.setLinks(own(from), own(to), faults, direction),
      heal: cluster.heal,
      add: (name, given = {}) =>
        Effect.suspend(() => {
          valid("TestCluster add", { ...given, name })
          // `services` has what the layer needs, also if the caller has not
          const layer = (given.layer ?? layerOf(name)) as Layer.Layer<never, unknown>
          const begin = Effect.suspend(() => {
            const former = named.get(name)
            return former === undefined
              ? start(name, layer)
              : Effect.as(former.restart({ disk: "blank", layer }), former)
          })
          return members.add(name, Effect.provide(begin, services))
        }),
      remove: (node) => Effect.suspend(() => members.remove(member(node))),
      wipe: (node) => Effect.suspend(() => members.wipe(member(node)))
    }
  })

/**
 * Repeats an effect until it succeeds, and returns its value. It is `Nodes.eventually` on the clock of the nodes, so it
 * also works under a `TestClock`.
 *
 * @since 0.5.0
 * @category assertions
 */
export const eventually = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  options: EventuallyOptions
): Effect.Effect<A, NoProgress, R> =>
  Effect.suspend(() =>
    isSimulated() ? Nodes.eventually(effect, options) : onRealClock(Nodes.eventually(effect, options))
  )

interface Driver extends Omit<TestCluster<never, never>, "add" | "nodes" | "remove" | "wipe"> {
  readonly start: (name: string, layer: Layer.Layer<never, unknown, unknown>) => Effect.Effect<Node<unknown>>
}

const isSimulated = (): boolean => Globals.current() instanceof Simulator

const needsSimulator = (call: string): Effect.Effect<never> =>
  Effect.die(new Error(`\`${call}\` needs the simulator: run the test with it.sim or Deterministic`))

/** Waits until the layer of a node is built. Its failure becomes that of the test. */
const started = <E>(node: Node<unknown>): Effect.Effect<void, E> =>
  Effect.catch(
    node.run(Effect.void),
    (down) => down.failure === undefined ? Effect.die(down) : Effect.failCause(down.failure) as Effect.Effect<never, E>
  )
