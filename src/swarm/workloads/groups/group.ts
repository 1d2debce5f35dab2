/** A service without a replica, on nodes of its own. They suffer all faults, but keep their names and their disks. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type { Network } from "../../../network/Network.js"
import type { Storage } from "../../../storage/Storage.js"
import type { Draws } from "../../Draws.js"
import type { Run, Workload } from "../../Workload.js"
import { callers } from "../callers.js"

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
      const names = ["x1", "x2", "x3"].slice(0, run.draws.pick([1, 2, 3, 3]))
      const { layer, operation } = draw(run)
      const problemOf = (draws: Draws, node: string, millis: number) =>
        Effect.match(Effect.timeoutOption(operation(draws, node), millis), {
          onFailure: ({ message }) => `${node}: ${message}`,
          onSuccess: (ended) => Option.isSome(ended) ? undefined : `${node} still waits`
        })
      const { tempo } = run.configuration
      return use<S>({
        layer: () => Layer.empty as Layer.Layer<S>, // no operation runs at a member
        guests: { names, layer: ({ node }) => layer(node, names) },
        clients: (at) =>
          callers(run, 2, (draws) => {
            const node = draws.pick(names)
            const isImpatient = run.allows("impatient callers") && draws.chance(0.2)
            return at(
              node,
              isImpatient ? problemOf(draws, node, draws.size(1, tempo)) : Effect.ignore(operation(draws, node))
            )
          }),
        settle: (at) =>
          Effect.forEach(names, (node) =>
            run.eventually(
              `${name} works after the faults`,
              Effect.map(at(node, problemOf(run.draws, node, 60_000)), Option.getOrElse(() => `${node} is down`))
            ), { discard: true }),
        judge: () => {}
      })
    })
})
