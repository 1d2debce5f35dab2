/**
 * What the storage knows about the messages of `ClusterWorkflowEngine` and `ClusterCron`.
 *
 * A workflow is named by the primary key of the request that runs it. Each time it resumes, it runs from its beginning
 * and repeats its requests: activities, clocks, child workflows, and requests to entities. Only their primary keys keep
 * them from being executed again.
 *
 * @internal
 */
import { hasProperty, isObject } from "effect/Predicate"
import { join } from "../../../core/Names.js"

/** The part of a request's envelope that says to which workflow it belongs. */
export interface Envelope {
  readonly address: { readonly entityType: string; readonly entityId: string }
  readonly payload?: unknown
}

interface Keys {
  readonly key: string | undefined
  readonly heldBy: string | undefined
}

const clockType = "Workflow/-/DurableClock"
export const parentField = "~effect/cluster/ClusterWorkflowEngine/payloadParentKey"
/** The same field in a request of Effect 3. */
export const earlierParentField = "~@effect/workflow/parent"

export const addressText = ({ entityId, entityType }: Envelope["address"]): string => join("/", entityType, entityId)

export const workflowKey = (name: string, executionId: string): string => `Workflow/${name}/${executionId}/run/`

/** The workflow to which a request is addressed. */
export const workflowOf = ({ address: { entityId, entityType } }: Envelope): string | undefined =>
  entityType.startsWith("Workflow/") && !entityType.startsWith("Workflow/-/")
    ? `${entityType}/${entityId}/run/`
    : undefined

/** The workflow that has started a clock or a child workflow. */
export const parentOf = ({ address: { entityId, entityType }, payload }: Envelope): string | undefined => {
  if (entityType === clockType && hasProperty(payload, "workflowName")) {
    return workflowKey(String(payload.workflowName), entityId)
  }
  if (!entityType.startsWith("Workflow/") || !isObject(payload)) return undefined
  const parent = payload[parentField] ?? payload[earlierParentField]
  return hasProperty(parent, "workflowName") && hasProperty(parent, "executionId")
    ? workflowKey(String(parent.workflowName), String(parent.executionId))
    : undefined
}

/** `parentOf` a stored request. Its envelope is the JSON of an `Envelope`. */
export const storedParentOf = (request: { readonly address: string; readonly envelope: string }): string | undefined =>
  request.address.startsWith("Workflow%2F") ? parentOf(JSON.parse(request.envelope) as Envelope) : undefined

/** Whether a request runs a workflow. */
export const isRun = ({ heldBy, key }: Keys): boolean => key !== undefined && key === heldBy

/** Whether a request completes a `DurableDeferred`. */
export const isSignal = ({ heldBy, key }: Keys): boolean =>
  heldBy !== undefined && key?.startsWith(`${heldBy.slice(0, -"run/".length)}deferred/`) === true

/** Whether a request has a primary key and runs code of the user. Signals, clocks and resumptions do not. */
export const runsOnce = ({ heldBy, key }: Keys): boolean =>
  key !== undefined &&
  (!key.startsWith("Workflow/") || key === heldBy || key.startsWith(`${heldBy?.slice(0, -"run/".length)}activity/`))

/** Whether a request is the timer of a `DurableClock`. */
export const isClock = ({ key }: Keys): boolean => key?.startsWith(`${clockType}/`) === true

/** Whether a request began a cron job in Effect 3, which repeated it at each start. Stored logs replay with this rule. */
export const isCronStart = ({ key }: Keys): boolean =>
  key !== undefined && key.startsWith("ClusterCron/") && key.endsWith("/initial/run/")

/** The engine suspends a workflow with this result, and resets the request to continue. */
export const isSuspension = (value: unknown): boolean => hasProperty(value, "_tag") && value._tag === "Suspended"
