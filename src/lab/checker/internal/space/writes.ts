/**
 * A bound on what waits for the disk of a node. Without one, a node that writes for each copy of a message would have
 * infinitely many states. A model that declares `durability: "delayed"` has no such bound.
 */
import { encode } from "../../../../core/Canonical.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import { frames } from "../../../model/internal/Steps.js"
import { isDelayed, type Local, protocolOf, type SystemModel } from "../../../model/SystemModel.js"

/** The most unfinished writes, and the most equal events that wait for them. */
const most = 2

export const fewWrites = `no run in which a node has more than ${most} unfinished writes violates it`

export const boundsWrites = <P extends Vocabulary, H>(model: SystemModel<P, H>): boolean =>
  model.durability === undefined && isDelayed(model)
  && model.nodes.some((node) => protocolOf(model, node).durable !== undefined)

export const hasFewWrites = <P extends Vocabulary>(local: Local<P>): boolean => {
  const events = local.unfinished?.filter((one) => one._tag === "Held" && one.effect._tag === "Emit") ?? []
  return frames(local) <= most &&
    Map.groupBy(events, (event) => encode(event)).values().every(({ length }) => length <= most)
}
