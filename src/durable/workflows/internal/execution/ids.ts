/** Effect hashes an idempotency key into the execution id, and gives an engine only that id. */
import { createHash } from "node:crypto"
import { edition } from "../effectWorkflows.js"
import { executionIdIn, workflowIn } from "./data.js"

/** Each step rewrites the state, so it does not take a longer key. */
export const maxKeyLength = 200

const maxCandidates = 32

/** Does what `executionId` of a workflow does, without the workflow and without a promise. */
export const executionIdOf = (workflow: string, key: string, ofEdition: number = edition): string =>
  createHash("sha256").update(ofEdition === 3 ? `${workflow}-${key}` : `${workflow.length}:${workflow}:${key}`)
    .digest("hex").slice(0, 32)

/** Returns the idempotency key of an execution if it is one of the first values in the JSON of its payload. */
export const keyIn = (actorId: string, payload: string): string | undefined => {
  const [workflow, executionId] = [workflowIn(actorId), executionIdIn(actorId)]
  const values: Array<unknown> = [JSON.parse(payload)]
  for (const value of values) {
    if (typeof value === "object") {
      for (const one of Object.values(value ?? {}).slice(0, maxCandidates - values.length)) values.push(one)
    } else if (String(value).length <= maxKeyLength && executionIdOf(workflow, String(value)) === executionId) {
      return String(value)
    }
  }
  return undefined
}
