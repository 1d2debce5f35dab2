/** Reports the starts and ends of executions. The steps of their actors see them all, also those of children and operators. */
import type { Environment } from "../partition/Environment.js"
import { hasEnded, type State } from "./execution/data.js"
import { type ExecutionOutcome, metricsOf } from "./metrics.js"

/** Returns an execution as the log names it. */
export const subjectOf = (actorId: string, key: string | undefined): string =>
  `the execution ${actorId}${key === undefined ? "" : ` (key ${JSON.stringify(key)})`}`

const outcomeOf = ({ failureKind, needsAttention, status }: State): ExecutionOutcome | undefined => {
  if (status === "interrupted" || status === "terminated" || status === "suspended") return status
  if (status !== "failed") return status === "succeeded" ? "success" : undefined
  return needsAttention === true ? "compensation_failed" : failureKind === "defect" ? "defect" : "failure"
}

export const countTransition = (env: Environment, before: State, after: State): void => {
  if (before.status === after.status) return
  const outcome = outcomeOf(after)
  if (before.version === 0 && after.version > 0) metricsOf(env, after.workflow).onStart()
  if (outcome === undefined) return
  metricsOf(env, after.workflow).onExecution(
    outcome,
    hasEnded(after.status) ? after.endedAt - after.startedAt : undefined
  )
}

export const warnOfOtherPayload = ({ tasks }: Environment, actorId: string, { key }: State): void =>
  tasks.warn(
    `payload ${actorId}`,
    `${
      subjectOf(actorId, key)
    } was started again with another payload. That payload is ignored, and its caller gets the ` +
      "result of the first. If these are two requests, give them different idempotency keys"
  )
