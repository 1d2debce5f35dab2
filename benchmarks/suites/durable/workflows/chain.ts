/** The workflow as an application of Effect writes it. The same code runs on our engine and on that of Effect Cluster. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import { Activity, Workflow, type WorkflowEngine } from "effect/workflow"
import type { Started } from "../../../harness/Suite.js"
import { executing, next, type Order, probe } from "./workload.js"

export const Chain = Workflow.make("Chain", {
  payload: { id: Schema.Int, length: Schema.Int },
  idempotencyKey: ({ id }) => String(id),
  success: Schema.Int
})

export const count = { starts: 0 }

const link = (value: number, position: number) =>
  Activity.make({
    name: `link ${position}`,
    success: Schema.Int,
    execute: Effect.sync(() => {
      count.starts++
      return next(value, position)
    })
  })

export const ChainLive = Chain.toLayer(({ id, length }) =>
  Effect.gen(function*() {
    let value = id
    for (let position = 0; position < length; position++) value = yield* link(value, position)
    return value
  })
)

/** Runs the workflow on an engine in this process. `remove` ends its store. */
export const embedded = async <E>(
  engine: Layer.Layer<WorkflowEngine.WorkflowEngine, E>,
  remove: () => void
): Promise<Started> => {
  const host = ManagedRuntime.make(
    ChainLive.pipe(Layer.provideMerge(engine), Layer.provide(Layer.succeed(References.MinimumLogLevel, "Warn")))
  )
  const execute = (order: Order) => host.runPromise(Chain.execute(order))
  await execute(probe)
  return {
    run: executing({ execute, repeat: execute, starts: async () => count.starts }),
    stop: () => host.dispose().finally(remove)
  }
}
