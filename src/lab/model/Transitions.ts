/**
 * The semantics of a system model as two pure functions of plain values: which events are possible, and the system
 * after an event.
 *
 * They are slow and simple, and look at every value for every event. The checker implements the same semantics on
 * interned integers, and a test compares both.
 *
 * @since 0.1.0
 */
import { encode } from "../../core/Canonical.js"
import type { Vocabulary } from "../../core/Protocol.js"
import type { Event } from "./Event.js"
import { describe } from "./Event.js"
import * as Enabled from "./internal/Enabled.js"
import * as Flight from "./internal/Flight.js"
import { follow } from "./internal/Follow.js"
import * as Steps from "./internal/Steps.js"
import type { System, SystemModel } from "./SystemModel.js"
import { noFaults } from "./SystemModel.js"

/**
 * An event and the system after it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Successor<P extends Vocabulary, H> {
  readonly event: Event<P>
  readonly after: System<P, H>
}

/**
 * Returns the initial systems of a model: each combination of the choices when the nodes start, in the order of the
 * nodes.
 *
 * @since 0.1.0
 * @category semantics
 */
export const initial = <P extends Vocabulary, H>(model: SystemModel<P, H>): ReadonlyArray<System<P, H>> => {
  const steppings = model.nodes.map((id) => Steps.steppingOf(model, id))
  let systems: ReadonlyArray<System<P, H>> = [{
    nodes: steppings.map(Steps.unborn),
    network: [],
    clients: model.clients.map((client) => ({ state: client.initial, asked: 0, open: undefined })),
    history: model.history.initial,
    used: noFaults,
    cut: undefined,
    isStable: false,
    last: undefined
  }]
  for (const [slot, stepping] of steppings.entries()) {
    systems = systems.flatMap((system) =>
      Steps.starts(stepping, system.nodes[slot]!).map((outcome) => follow(model, system, slot, outcome))
    )
  }
  return systems.filter((system) => isInside(model, system))
}

/**
 * Whether a system is inside the model's boundaries.
 *
 * @since 0.1.0
 * @category semantics
 */
export const isInside = <P extends Vocabulary, H>(model: SystemModel<P, H>, system: System<P, H>): boolean =>
  (model.boundary === undefined || model.boundary(system)) &&
  system.nodes.every((node, slot) => model.nodeBoundary?.(node, model.nodes[slot]!) ?? true)

/**
 * Returns every possible event, including those that lead outside the boundaries.
 *
 * @since 0.1.0
 * @category semantics
 */
export const enabled = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>
): ReadonlyArray<Event<P>> => transitions(model, system).map(({ event }) => event)

/**
 * Returns the system after an event. Throws a `RangeError` if the event is not possible.
 *
 * @since 0.1.0
 * @category semantics
 */
export const apply = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  event: Event<P>
): System<P, H> => {
  const key = encode(event)
  const found = transitions(model, system).find((transition) => encode(transition.event) === key)
  if (found === undefined) throw new RangeError(`${model.name}: not enabled here: ${describe(event)}`)
  return found.after()
}

/**
 * Returns every possible event with the system after it.
 *
 * @since 0.1.0
 * @category semantics
 */
export const successors = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>
): ReadonlyArray<Successor<P, H>> => transitions(model, system).map(({ after, event }) => ({ event, after: after() }))

const transitions = <P extends Vocabulary, H>(model: SystemModel<P, H>, system: System<P, H>) =>
  Enabled.all(model, { ...system, network: Flight.sorted(model, system.network) })
