/** A service without a replica, on nodes of its own. They suffer all faults, but keep their names and their disks. */
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type { Network } from "../../../network/Network.js"
import type { Storage } from "../../../storage/Storage.js"
import type { Draws } from "../../Draws.js"
import type { Run, Workload } from "../../Workload.js"
import { callers } from "../callers.js"
import { Fleet } from "./Fleet.js"

interface Service<S> {
  readonly layer: (node: string, nodes: ReadonlyArray<string>) => Layer.Layer<S, unknown, Network | Storage>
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
      const length = run.draws.pick([1, 2, 3, 3])
      const { layer, operation } = draw(run)
      const fleet = new Fleet(run, Array.from({ length }), (_, node, nodes) => layer(node, nodes))
      const within = (draws: Draws, node: string, millis: number) =>
        Effect.map(Effect.timeoutOption(operation(draws, node), millis), (ended) =>
          Option.isSome(ended) ? undefined : "it still waits")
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
        settle: (at) =>
          fleet.require(at, `${name} works after the faults`, (node) => within(run.draws, node, 60_000))
      }))
    })
})
