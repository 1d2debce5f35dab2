/**
 * Runs the workflows of Effect on durable actors: `Workflow`, `Activity`, `DurableDeferred` and `DurableClock`.
 *
 * @since 0.5.0
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Schema from "effect/Schema"
import type { DurableDeferred } from "effect/workflow/DurableDeferred"
import type {
  ExecutionDescription,
  ExecutionName,
  ExecutionPage,
  RestartPreview
} from "../../cluster/contract/actors/executions.js"
import { Purpose } from "../../cluster/internal/purpose.js"
import {
  type ExecutionQuery,
  type Paging,
  type ReadError,
  type RestartOptions,
  type RetryOptions,
  type Revision,
  type SteeringError,
  workflowsAt
} from "../actors/internal/attachments.js"
import type { QueryRefused } from "../actors/internal/errors.js"
import { DurableActors } from "../actors/internal/node.js"
import { assertKnown } from "../actors/internal/stores/options.js"
import type { ActorStoreError } from "../actors/internal/stores/types.js"
import type { Behavior } from "../actors/internal/types.js"
import { behaviorOf } from "./internal/behavior.js"
import { check as checkDeploy, type CheckOptions } from "./internal/deploys/check.js"
import type { CheckReport } from "./internal/deploys/report.js"
import { type AnyWorkflow, type WorkflowEngine, type WorkflowInstance } from "./internal/effectWorkflows.js"
import * as methods from "./internal/methods.js"
import * as requests from "./internal/requests.js"
import { type Options, settingsOf } from "./internal/settings.js"

/** @since 0.5.0 */
export type { ExecutionDescription, ExecutionSummary } from "../../cluster/contract/actors/executions.js"
/** @since 0.6.0 */
export type { RestartPreview } from "../../cluster/contract/actors/executions.js"
export { Version } from "./internal/Engine.js"
export type { Options } from "./internal/settings.js"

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

const operator = Effect.flatMap(DurableActors, (node) => workflowsAt(node, "the application"))

const executionOf = (workflow: AnyWorkflow | string, executionId: string): ExecutionName => (
  { workflow: typeof workflow === "string" ? workflow : workflow._tag, executionId }
)

/**
 * Returns a page of the executions, beginning with the blocked and the suspended ones. It reads an index, and wakes none of
 * them. The list is no snapshot: an execution whose status changes meanwhile may be missing, or appear twice. A filtered
 * page may be short or empty, so read on until the cursor is null.
 *
 * @since 0.5.0
 * @category operations
 */
export const list = (
  query: ExecutionQuery = {}
): Effect.Effect<ExecutionPage, ReadError | QueryRefused, DurableActors> => {
  const filters = ["status", "workflow", "version", "idempotencyKey", "trouble", "cause", "since", "until"] as const
  assertKnown("list", query, [...filters, "order", "cursor", "limit"])
  return Effect.flatMap(operator, (one) => one.list(query))
}

/**
 * Shows an execution, and a page of the timeline of its activities and waits. `limit` counts the entries of its history. It reads
 * the store, and does not wake the execution. Like the following calls, it takes a workflow or its name, and an execution id
 * or an idempotency key. It fails with `OperationRefused` and the reason `NotFound` if the execution does not exist.
 *
 * @since 0.5.0
 * @category operations
 */
export const describe = (
  workflow: AnyWorkflow | string,
  executionId: string,
  page: Paging = {}
): Effect.Effect<ExecutionDescription, ReadError, DurableActors> => {
  assertKnown("describe", page, ["cursor", "limit"])
  return Effect.flatMap(operator, (one) => one.describe({ ...executionOf(workflow, executionId), ...page }))
}

/**
 * Lets the running activities of an execution finish, interrupts its children, and runs its compensations. It does not wait for
 * that. Returns false if the execution has ended, or was interrupted before.
 *
 * @since 0.5.0
 * @category operations
 */
export const interrupt = (
  workflow: AnyWorkflow | string,
  executionId: string
): Effect.Effect<boolean, SteeringError, DurableActors> =>
  Effect.flatMap(operator, (one) => one.interrupt(executionOf(workflow, executionId)))

/**
 * Ends an execution at once, and then its children. No compensation runs, so it needs no code of the workflow. Its callers and
 * parents see an interruption. Returns false if it had ended.
 *
 * @since 0.5.0
 * @category operations
 */
export const terminate = (
  workflow: AnyWorkflow | string,
  executionId: string
): Effect.Effect<boolean, SteeringError, DurableActors> =>
  Effect.flatMap(operator, (one) => one.terminate(executionOf(workflow, executionId)))

/**
 * Runs a suspended or blocked execution again, and returns false for any other. Give `force` only if the cause of a block offers
 * it. The body then leaves aside the recorded work that it no longer asks for, or repeats calls that an earlier version of Synod has made.
 *
 * @since 0.5.0
 * @category operations
 */
export const resume = (
  workflow: AnyWorkflow | string,
  executionId: string,
  options: { readonly force?: boolean | undefined } = {}
): Effect.Effect<boolean, SteeringError, DurableActors> => {
  assertKnown("resume", options, ["force"])
  return Effect.flatMap(operator, (one) => one.resume({ ...executionOf(workflow, executionId), ...options }))
}

/**
 * Completes the deferred `name` with a `value` or an `error`, each in its encoded form. It refuses a value that does not fit the
 * Schema, if this node has the workflow, and without `force` a name for which the execution does not wait. Returns false if the
 * execution already has this signal with this value.
 *
 * @since 0.6.0
 * @category operations
 */
export const signal = (
  workflow: AnyWorkflow | string,
  executionId: string,
  name: string,
  options: { readonly value?: unknown; readonly error?: unknown; readonly force?: boolean | undefined } = {}
): Effect.Effect<boolean, SteeringError, DurableActors> => {
  assertKnown("signal", options, ["value", "error", "force"])
  const { error, force, value } = options
  const isError = error !== undefined
  const json = JSON.stringify(isError ? error : value)
  return Effect.flatMap(
    operator,
    (one) => one.signal({ ...executionOf(workflow, executionId), name, json, isError, force })
  )
}

/**
 * Runs the failed compensations of an execution again, and does not wait for them. Returns false if it needs no attention.
 *
 * @since 0.6.0
 * @category operations
 */
export const retry = (
  workflow: AnyWorkflow | string,
  executionId: string,
  options: RetryOptions = {}
): Effect.Effect<boolean, SteeringError, DurableActors> => {
  assertKnown("retry", options, ["revision", "force"])
  return Effect.flatMap(operator, (one) => one.retry({ ...executionOf(workflow, executionId), ...options }))
}

/**
 * Gives up the failed compensations of an execution, and lets its retention begin. Returns false if it needs no attention.
 *
 * @since 0.6.0
 * @category operations
 */
export const dismiss = (
  workflow: AnyWorkflow | string,
  executionId: string,
  options: Revision = {}
): Effect.Effect<boolean, SteeringError, DurableActors> => {
  assertKnown("dismiss", options, ["revision"])
  return Effect.flatMap(operator, (one) => one.dismiss({ ...executionOf(workflow, executionId), ...options }))
}

/**
 * Says what `restart` would keep and run again, and changes nothing. It is refused where `restart` would be.
 *
 * @since 0.6.0
 * @category operations
 */
export const previewRestart = (
  workflow: AnyWorkflow | string,
  executionId: string,
  options: RestartOptions = {}
): Effect.Effect<RestartPreview, ReadError, DurableActors> => {
  assertKnown("previewRestart", options, ["from", "undone", "force"])
  return Effect.flatMap(operator, (one) => one.previewRestart({ ...executionOf(workflow, executionId), ...options }))
}

/**
 * Runs a failed execution again from one of its steps. Give it the options and the `revision` of a preview. It refuses to keep a
 * step that was compensated. Returns false if that revision has been restarted before.
 *
 * @since 0.6.0
 * @category operations
 */
export const restart = (
  workflow: AnyWorkflow | string,
  executionId: string,
  options: RestartOptions & { readonly revision: string }
): Effect.Effect<boolean, SteeringError, DurableActors> => {
  assertKnown("restart", options, ["from", "undone", "force", "revision"])
  return Effect.flatMap(operator, (one) => one.restart({ ...executionOf(workflow, executionId), ...options }))
}

/**
 * Changes the body of a workflow while executions are open. Returns false in an execution that may have passed this place with
 * the earlier code, and true in all others. Each execution records its answer, and keeps it.
 *
 * @since 0.5.0
 * @category combinators
 */
export const patched: (name: string) => Effect.Effect<boolean, never, WorkflowInstance> = methods.patched

/**
 * Declares that late and second signals of a deferred are expected, so that they leave no dead letter. The first one still counts.
 * Its senders must use the returned deferred.
 *
 * @since 0.10.0
 * @category combinators
 */
export const allowExtraSignals: <S extends Schema.Top, E extends Schema.Top>(
  deferred: DurableDeferred<S, E>
) => DurableDeferred<S, E> = requests.allowExtraSignals

export type { CheckOptions } from "./internal/deploys/check.js"
export type { CheckReport } from "./internal/deploys/report.js"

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

/**
 * `check` for the layers of an application: its workflows on top of its `ActorNode.layer`. That node then reads the store which its
 * settings name, and hosts no actor. All other layers are built as usual, so leave out those that serve requests.
 *
 * @since 0.6.0
 * @category deploys
 */
export const checkRelease = <E, R>(
  app: Layer.Layer<WorkflowEngine, E, R>,
  options: CheckOptions = {}
): Effect.Effect<CheckReport, E | ActorStoreError, R> =>
  Effect.provideService(Effect.provide(check(options), Layer.fresh(app)), Purpose, "deploy check")
