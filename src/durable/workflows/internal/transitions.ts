/** Reports the starts and ends of executions. The steps of their actors see them all, also those of children and operators. */
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { hasEnded, type State } from "./execution/data.js"
import type { Step } from "./execution/Step.js"
import { type ExecutionOutcome, metricsOf } from "./metrics.js"
import { noteOnset } from "./operations/failures.js"

/** Returns an execution as the log names it. */
export const subjectOf = (actorId: string, key: string | undefined): string =>
  `the execution ${actorId}${key === undefined ? "" : ` (key ${JSON.stringify(key)})`}`

const outcomeOf = ({ failureKind, needsAttention, status }: State): ExecutionOutcome | undefined => {
  if (status === "interrupted" || status === "terminated" || status === "suspended") return status
  if (status !== "failed") return status === "succeeded" ? "success" : undefined
  return needsAttention === true ? "compensation_failed" : failureKind === "defect" ? "defect" : "failure"
}

const countTransition = (env: Environment, before: State, after: State): void => {
  if (before.status === after.status) return
  const outcome = outcomeOf(after)
  if (before.version === 0 && after.version > 0) metricsOf(env, after.workflow).onStart()
  if (outcome === undefined) return
  const millis = hasEnded(after.status) ? after.endedAt - after.startedAt : undefined
  metricsOf(env, after.workflow).onExecution(outcome, millis)
}

/** Ends a step, which has found the state `before`. */
export const reportStep = (step: Step, before: State): void => {
  const { env } = step.circumstances
  noteOnset(env, before, step)
  countTransition(env, before, step.state)
}
