/** Warns of the options of the engine that cannot take effect at a host. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Durations from "../../../time/Durations.js"
import { mostOfOneGroup } from "../../actors/internal/jobs/Pool.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { CurrentEngine, graceMillis } from "./Engine.js"

/** It waits until the layers of the workflows have had time to load, and the other hosts to be seen. */
export const checkOptions = Effect.fnUntraced(function*({ membership, tasks }: Environment) {
  const engine = Option.getOrUndefined(yield* Effect.serviceOption(CurrentEngine))
  if (engine === undefined || engine.settings.concurrency.size === 0) return
  yield* Durations.sleep(graceMillis)

  const { concurrency, maxRunning } = engine.settings
  const most = mostOfOneGroup(maxRunning)
  for (const [name, limit] of concurrency) {
    if (!engine.hasRegistered(name)) {
      tasks.log(
        `the engine has a concurrency for ${JSON.stringify(name)}, but this host has no workflow of that name. ` +
          "Correct the name, or provide the layer of the workflow"
      )
    } else if (limit > most && membership.isAlone) {
      tasks.log(
        `the workflow ${name} has a concurrency of ${limit}, but on this one host at most ${most} of its executions ` +
          `work at once. Raise maxRunning of the engine, which is ${maxRunning}, or add hosts`
      )
    }
  }
})
