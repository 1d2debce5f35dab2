/** A client that repeats its call until it is answered. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { DurableActors } from "../../../src/durable/actors/DurableActors.js"
import type { WorkflowEngine } from "../../../src/durable/workflows/internal/effectWorkflows.js"
import type { Cluster } from "./Cluster.js"
import { caller } from "./joints/setting.js"
import type { Stage } from "./Setting.js"

export type Call<A> = Effect.Effect<A, unknown, DurableActors | WorkflowEngine>

/** It also repeats after a defect, because the methods of the engine die where others fail. */
export const insist = <A>(cluster: Cluster, stage: Stage, call: Call<A>): Effect.Effect<A> => {
  const attempt = Effect.catchCause(Effect.asSome(call), () => Effect.succeedNone)
  // the caller has the engine
  const answer = cluster.at(caller, attempt as Effect.Effect<Option.Option<A>, never, DurableActors>)
  return Effect.flatMap(
    Effect.map(answer, Option.flatten),
    Option.match({
      onSome: Effect.succeed,
      onNone: () => Effect.delay(insist(cluster, stage, call), stage.setting.tempo)
    })
  )
}
