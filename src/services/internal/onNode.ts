/** Lets the layer of a service take its name and its members from the `ClusterNode`, if its options name none. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { buildFresh } from "../../fibers/Instances.js"
import {
  ClusterNode,
  type ClusterNodeService,
  type InvalidSettings,
  type Needs,
  type Placement,
  type Use
} from "./types.js"

/**
 * The options of a service on a `ClusterNode`, which supplies `node`, `nodes` and `cluster`.
 *
 * @since 0.5.0
 * @category models
 */
export type Unplaced<Options> = Omit<Options, keyof Placement> & { readonly [name in keyof Placement]?: undefined }

/**
 * A function that returns the layer of a service. Without `node` and `nodes` in its options, the service runs on the
 * `ClusterNode`, with that node's name and members.
 *
 * @since 0.5.0
 * @category models
 */
export interface NodeLayer<Options, A, E, R> {
  /** Returns a layer that runs the service on the `ClusterNode`, with that node's name and members. */
  (
    ...options: object extends Unplaced<Options> ? [options?: Unplaced<Options>] : [options: Unplaced<Options>]
  ): Layer.Layer<A, E | InvalidSettings, R | ClusterNode>
  /** Returns a layer that runs the service without a `ClusterNode`, among the nodes that the options name. */
  (options: Options): Layer.Layer<A, E, R>
}

/** Whether the options say where the service runs. Throws if they say only a part of that. */
export const isPlaced = (
  service: string,
  { cluster, node, nodes }: { readonly [name in keyof Placement]?: Placement[name] | undefined }
): boolean => {
  if (node === undefined && (nodes ?? cluster) !== undefined) {
    throw new RangeError(
      `${service}: the option node is missing. Add it, or remove nodes and cluster to run on a ClusterNode`
    )
  }
  return node !== undefined
}

/**
 * `explicit` is the layer of the service for options that name the node and the members. `onStart` runs only on a
 * `ClusterNode`, after that layer is built. `defaultsOf` returns the options that follow from the node's `lostAfter`.
 */
export const onNode = <Options extends Pick<Placement, "node" | "nodes">, A, E, R>(
  needsOf: (options: Unplaced<Options>) => Needs,
  explicit: (options: Options) => Layer.Layer<A, E, R>,
  onStart: (services: Context.Context<A>, node: ClusterNodeService) => Effect.Effect<void, never, Scope.Scope> = () =>
    Effect.void,
  defaultsOf: (options: Unplaced<Options>, lostAfter: number) => object = () => ({})
): NodeLayer<Options, A, E, R> => {
  const layer = (options = {} as Unplaced<Options>) => {
    const needs = needsOf(options)
    // in both cases the options are complete: the caller or the node has supplied the placement
    const complete = (placement?: Placement) => explicit({ ...options, ...placement } as unknown as Options)
    return isPlaced(needs.name, options) ? complete() : Layer.effectContext(
      Effect.flatMap(
        ClusterNode,
        (node) =>
          Effect.tap(
            node.host(
              needs,
              (placement) => buildFresh(complete({ ...defaultsOf(options, node.lostAfter), ...placement }))
            ),
            (services) => onStart(services, node)
          )
      )
    )
  }
  return layer as unknown as NodeLayer<Options, A, E, R> // the overloads tell the two cases apart
}

/** A service that can compute all its data again. */
interface Rebuildable<Options, I, S, E, R> {
  readonly tag: Context.Key<I, S>
  readonly nameOf: (options: Unplaced<Options>) => string
  readonly explicit: (options: Options) => Layer.Layer<I, E, R>
  /** Returns the options that follow from the node's `lostAfter`. */
  readonly defaultsOf: (options: Unplaced<Options>, lostAfter: number) => Partial<Options>
  /** Returns a service that passes each call to the present instance. */
  readonly facade: (use: Use<S>, options: Unplaced<Options>) => S
}

/** `onNode` for a service that the `ClusterNode` starts again after each change of its members. */
export const rebuiltOnNode = <Options extends Pick<Placement, "node" | "nodes">, I, S, E, R>(
  { defaultsOf, explicit, facade, nameOf, tag }: Rebuildable<Options, I, S, E, R>
): NodeLayer<Options, I, E, R> => {
  const layer = (options = {} as Unplaced<Options>) => {
    const complete = (rest?: object) => explicit({ ...options, ...rest } as unknown as Options) // as in `onNode`
    return isPlaced(nameOf(options), options) ? complete() : Layer.effect(
      tag,
      Effect.flatMap(ClusterNode, ({ hostRebuilding, lostAfter }) => {
        const start = (placement: Placement) =>
          Effect.map(
            buildFresh(Layer.fresh(complete({ ...defaultsOf(options, lostAfter), ...placement }))),
            (services) => Context.get(services, tag)
          )
        return Effect.map(hostRebuilding(nameOf(options), start), (use) => facade(use, options))
      })
    )
  }
  return layer as unknown as NodeLayer<Options, I, E, R> // the overloads tell the two cases apart
}
