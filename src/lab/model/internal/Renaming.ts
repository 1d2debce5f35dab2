/** Renames the nodes of a system, and compares systems that differ only in these names. */
import { encode } from "../../../core/Canonical.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { NodeOrder, Permutation } from "../Symmetry.js"
import { permute, unordered } from "../Symmetry.js"
import type { Envelope, Local, System, SystemModel, Unfinished } from "../SystemModel.js"
import * as Flight from "./Flight.js"

type Nodes<P extends Vocabulary, H> = Pick<SystemModel<P, H>, "nodes" | "network" | "symmetry">

export const orderOf = <P extends Vocabulary, H>({ nodes, symmetry }: Nodes<P, H>): NodeOrder => ({
  places: new Map(nodes.map((id, position) => [id, position])),
  keys: new Set(symmetry?.inNodeOrder)
})

/** Returns the system with its nodes renamed. Each local state moves to the slot of the new name. */
export const renamed = <P extends Vocabulary, H>(
  model: Nodes<P, H>,
  system: System<P, H>,
  permutation: Permutation
): System<P, H> => {
  const order = orderOf(model)
  // renaming keeps the type of a value
  const image = <A>(value: A): A => permute(value, permutation, order) as A
  const nodes = [...system.nodes]
  for (const [slot, id] of model.nodes.entries()) {
    nodes[order.places.get(permutation.get(id) ?? id)!] = localImage(image(system.nodes[slot]!))
  }
  return {
    ...system,
    nodes,
    network: system.network.reduce<ReadonlyArray<Envelope<P["message"]>>>(
      (flight, envelope) => Flight.put(model, flight, image(envelope)),
      []
    ),
    clients: image(system.clients),
    history: image(system.history),
    cut: image(system.cut),
    last: image(system.last)
  }
}

/** Timers are ordered by encoding, which renaming changes. */
const localImage = <P extends Vocabulary>(local: Local<P>): Local<P> => {
  const { deadlines, endOfBatch, timers } = local
  const sorted = timers.map((timer, i) => ({ key: encode(timer), timer, deadline: deadlines?.[i] }))
    .toSorted((a, b) => a.key < b.key ? -1 : 1)
  return {
    ...local,
    timers: sorted.map(({ timer }) => timer),
    deadlines: deadlines === undefined ? undefined : sorted.map(({ deadline }) => deadline!),
    endOfBatch: endOfBatch?.toSorted((a, b) => encode(a) < encode(b) ? -1 : 1)
  }
}

/** Returns a node's local state for encodings, without the orders that depend on names. */
export const localShape = <P extends Vocabulary>(local: Local<P>, order: NodeOrder): unknown => {
  const { deadlines, endOfBatch, timers, unfinished, ...rest } = local
  return unordered({
    ...rest,
    timers: new Set(timers.map((timer, i) => [timer, deadlines?.[i]])),
    endOfBatch: endOfBatch && new Set(endOfBatch),
    unfinished: unfinished && shapeOf(unfinished)
  }, order)
}

/** Groups messages that wait for the same write by receiver. */
const shapeOf = <P extends Vocabulary>(unfinished: ReadonlyArray<Unfinished<P>>): ReadonlyArray<unknown> => {
  const shape: Array<unknown> = []
  let sends: Map<string, Array<unknown>> | undefined
  for (const one of unfinished) {
    if (one._tag === "Held" && one.effect._tag === "Send") {
      if (sends === undefined) shape.push(sends = new Map())
      const { to } = one.effect
      sends.set(to, [...sends.get(to) ?? [], one.effect])
    } else {
      shape.push(one)
      sends = undefined
    }
  }
  return shape
}

/** Returns equal texts for systems that differ only in orders that depend on names. */
export const textOf = <P extends Vocabulary, H>(model: Nodes<P, H>, system: System<P, H>): string => {
  const order = orderOf(model)
  const { clients, history, last, network, nodes, ...rest } = system
  return encode({
    ...rest,
    nodes: nodes.map((local) => localShape(local, order)),
    network: model.network.kind === "ordered"
      ? unordered(network, order)
      : network.map((e) => encode(unordered(e, order))).toSorted(),
    clients: unordered(clients, order),
    history: unordered(history, order),
    last: unordered(last, order)
  })
}
