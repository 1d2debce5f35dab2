/** Effect hashes an idempotency key into the execution id, and gives an engine only that id. */
import { createHash } from "node:crypto"
import { executionIdIn, workflowIn } from "./data.js"

/** Each step rewrites the state, so it does not take a longer key. */
export const maxKeyLength = 200

const maxCandidates = 32

export const idOfText = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 32)

/** Does what `executionId` of a workflow does, without the workflow and without a promise. */
export const executionIdOf = (workflow: string, key: string): string =>
  idOfText(`${workflow.length}:${workflow}:${key}`)

/** What Effect 3 has hashed instead. */
export const oldTextOf = (workflow: string, key: string): string => `${workflow}-${key}`

export const oldIdOf = (workflow: string, key: string): string => idOfText(oldTextOf(workflow, key))

/** False for an id that a caller has chosen. */
export const isKeyOf = (actorId: string, key: string): boolean =>
  [executionIdOf, oldIdOf].some((idOf) => idOf(workflowIn(actorId), key) === executionIdIn(actorId))

/** Returns the idempotency key of an execution if it is one of the first values in the JSON of its payload. */
export const keyIn = (actorId: string, payload: string, idOf = executionIdOf): string | undefined => {
  const [workflow, executionId] = [workflowIn(actorId), executionIdIn(actorId)]
  const values: Array<unknown> = [JSON.parse(payload)]
  for (const value of values) {
    if (typeof value === "object") {
      for (const one of Object.values(value ?? {}).slice(0, maxCandidates - values.length)) values.push(one)
    } else if (String(value).length <= maxKeyLength && idOf(workflow, String(value)) === executionId) {
      return String(value)
    }
  }
  return undefined
}
