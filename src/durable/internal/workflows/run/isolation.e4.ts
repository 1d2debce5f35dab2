import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Services } from "../../../../edition/Surroundings.js"
import { type Instance, intoResult, type Result } from "../../../../edition/Workflows.js"
import { instanceOf } from "./operations.js"

export const instanceWithin = ({ executionId, interrupted, workflow }: Instance): Instance =>
  Object.assign(instanceOf(workflow, executionId), { interrupted })

export const isolated = (
  execute: Effect.Effect<unknown, unknown>,
  _instance: Instance,
  services: Services
): Effect.Effect<Result> =>
  Effect.provideContext(
    intoResult(execute) as Effect.Effect<Result>, // `services` have the instance
    Context.makeUnsafe(new Map(services.map(([{ key }, service]) => [key, service])))
  )
