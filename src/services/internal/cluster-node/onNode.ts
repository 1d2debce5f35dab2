/** Lets the layer of a service take its name and its members from the `ClusterNode`, if its options name none. */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { ClusterNode, type ClusterNodeService, type InvalidSettings, type Needs, type Placement } from "./types.js"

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
  (
    ...options: object extends Unplaced<Options> ? [options?: Unplaced<Options>] : [options: Unplaced<Options>]
  ): Layer.Layer<A, E | InvalidSettings, R | ClusterNode>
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
 * `ClusterNode`, after that layer is built.
 */
export const onNode = <Options extends Pick<Placement, "node" | "nodes">, A, E, R>(
  needsOf: (options: Unplaced<Options>) => Needs,
  explicit: (options: Options) => Layer.Layer<A, E, R>,
  onStart: (services: Context.Context<A>, node: ClusterNodeService) => Effect.Effect<void, never, Scope.Scope> = () =>
    Effect.void
): NodeLayer<Options, A, E, R> => {
  const layer = (options = {} as Unplaced<Options>) => {
    const needs = needsOf(options)
    // in both cases the options are complete: the caller or the node has supplied the placement
    const complete = (placement?: Placement) => explicit({ ...options, ...placement } as unknown as Options)
    return isPlaced(needs.name, options) ? complete() : Layer.scopedContext(
      Effect.flatMap(
        ClusterNode,
        (node) =>
          Effect.tap(
            node.host(needs, (placement) => Layer.build(complete(placement))),
            (services) => onStart(services, node)
          )
      )
    )
  }
  return layer as unknown as NodeLayer<Options, A, E, R> // the overloads tell the two cases apart
}
