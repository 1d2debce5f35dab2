import { Effect } from "effect"
import { DurableActors } from "synod"
import { operatorOf } from "synod/durable/actors/internal/operations/operator"

/** Returns the calls of an operator at a simulated node. */
export const operatorAt = (node) =>
  new Proxy(
    {},
    {
      get: (_, name) => (argument) =>
        node.run(Effect.flatMap(DurableActors.DurableActors, (one) => operatorOf(one, "on call")[name](argument)))
    }
  )
