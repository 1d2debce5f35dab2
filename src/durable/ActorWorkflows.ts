/**
 * Runs the workflows of Effect on durable actors: `Workflow`, `Activity`, `DurableDeferred` and `DurableClock`. On Effect 3 it
 * needs the package `@effect/workflow`.
 *
 * @since 0.5.0
 */
import type * as Effect from "effect/Effect"
import type { WorkflowEngine, WorkflowInstance } from "../edition/Workflows.js"
import type { ActorStoreError } from "./internal/stores/types.js"
import type { Behavior } from "./internal/types.js"
import { behaviorOf } from "./internal/workflows/behavior.js"
import { check as checkDeploy, type CheckOptions } from "./internal/workflows/deploys/check.js"
import type { CheckReport } from "./internal/workflows/deploys/report.js"
import * as methods from "./internal/workflows/methods.js"
import { type Options, settingsOf } from "./internal/workflows/settings.js"

export { Version } from "./internal/workflows/Engine.js"
export type { Options } from "./internal/workflows/settings.js"

/**
 * The type of actors that has one actor for each execution. A node with it in its list provides the `WorkflowEngine`.
 *
 * @since 0.5.0
 * @category models
 */
export interface Engine extends Behavior<never> {
  /** This field exists in the type only. */
  readonly _Provides: () => WorkflowEngine
}

/**
 * Add this to the actors of a node. The node's layer then provides Effect's `WorkflowEngine`, which the handlers and jobs of the
 * other actors can use too. Throws a `RangeError` for an invalid option.
 *
 * @since 0.5.0
 * @category constructors
 */
export const engine = (options: Options = {}): Engine =>
  // its handlers need only the services that it brings along
  behaviorOf(settingsOf(options)) as unknown as Engine

/**
 * Changes the body of a workflow while executions are open. Returns false in an execution that may have passed this place with
 * the earlier code, and true in all others. Each execution records its answer, and keeps it.
 *
 * @since 0.5.0
 * @category combinators
 */
export const patched: (name: string) => Effect.Effect<boolean, never, WorkflowInstance> = methods.patched

export type { CheckOptions } from "./internal/workflows/deploys/check.js"
export type { CheckReport } from "./internal/workflows/deploys/report.js"

/**
 * Says whether the open executions of a store can continue with the workflows that are registered at this node. Run it before a
 * deploy, with the layers of the new release on `DurableActors.layerCaller`. It replays each history, changes no execution, and
 * runs no activity and no compensation. Throws a `RangeError` for an invalid option.
 *
 * @since 0.5.0
 * @category deploys
 */
export const check = (options: CheckOptions = {}): Effect.Effect<CheckReport, ActorStoreError, WorkflowEngine> =>
  checkDeploy(options)
