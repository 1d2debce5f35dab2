/** A service without a replica, on nodes of its own. They suffer all faults, but keep their names and their disks. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type * as ClusterNode from "../../../../src/cluster/ClusterNode.js"
import type { Network } from "../../../../src/network/Network.js"
import type { Storage } from "../../../../src/storage/Storage.js"
import { nodeLayer } from "../../clusterNode.js"
import type { Draws } from "../../Draws.js"
import { problem } from "../../nodeChecks.js"
import type { Run, Workload } from "../../Workload.js"
import { callers } from "../callers.js"
import { Fleet } from "./Fleet.js"

interface Service<S> {
  readonly layer: (node: string, nodes: ReadonlyArray<string>) => Layer.Layer<S, unknown, Network | Storage>
  /** Replaces `layer` in a run on `ClusterNode.layer`. */
  readonly layerOnNode?: () => Layer.Layer<S, unknown, ClusterNode.Services>
  /** Judges its own result. It may fail during the faults, and must succeed at each node after them. */
  readonly operation: (draws: Draws, node: string) => Effect.Effect<void, Error, S>
}

export const group = <S>(
  name: string,
  rareEvents: ReadonlyArray<string>,
  draw: (run: Run) => Service<S>
): Workload => ({
  name,
  rareEvents,
  isPassive: true,
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      const { tempo } = run.configuration
      const drawn = run.draws.pick([1, 2, 3, 3])
      // a node refuses a new cluster of PBFT with two or three members
      const length = drawn > 1 && run.configuration.isOnNode === true && run.configuration.foundation === "pbft"
        ? 4
        : drawn
      const { layer, layerOnNode, operation } = draw(run)
      const onNode = run.configuration.isOnNode === true ? layerOnNode : undefined
      const fleet = new Fleet<unknown, S>(run, Array.from({ length }), (_, node, nodes) =>
        onNode === undefined
          ? layer(node, nodes)
          : Layer.provideMerge(onNode(), nodeLayer(run.configuration, { node, nodes, joins: false, cluster: name })))
      const within = (draws: Draws, node: string, millis: number) =>
        Effect.map(
          Effect.timeoutOption(operation(draws, node), millis),
          (ended) => Option.isSome(ended) ? undefined : "it still waits"
        )
      return use(fleet.plan({
        clients: (at) =>
          callers(run, 2, (draws) => {
            const node = draws.pick(fleet.names)
            const isImpatient = run.allows("impatient callers") && draws.chance(0.2)
            return at(
              node,
              Effect.ignore(isImpatient ? within(draws, node, draws.size(1, tempo)) : operation(draws, node))
            )
          }),
        settle: (at) => {
          const works = fleet.require(at, `${name} works after the faults`, (node) => within(run.draws, node, 60_000))
          if (onNode === undefined) return works
          const check = problem as Effect.Effect<string | undefined> // each of these nodes provides its `ClusterNode`
          return Effect.andThen(works, fleet.require(at, "members are ready", () => check))
        }
      }))
    })
})
