/** `ActorGateway.recheck`. It needs no HTTP package, so a job can call it in a simulation, which cannot load code. */
import * as Effect from "effect/Effect"
import { DurableActors } from "../../actors/internal/node.js"
import * as rechecks from "../../actors/internal/rechecks/calls.js"

export const recheck = (type: { readonly name: string }, id: string) =>
  Effect.flatMap(DurableActors, (node) => rechecks.recheck(node, type.name, id))
