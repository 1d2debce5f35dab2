/** Reports the starts and ends of executions. The steps of their actors see them all, also those of children and operators. */
import { hasProperty } from "effect/Predicate"
import { shown, visible } from "../../../core/internal/settingText.js"
import { relayId, relayType } from "../../actors/internal/calls/Inbox.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { senderIn } from "../../actors/internal/rows/origins.js"
import { actorKey } from "../../actors/internal/rows/rowKeys.js"
import type { Input } from "../../actors/internal/step/Input.js"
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

/** Ends a step, which has found the state `before`, and gives this answer. */
export const reportStep = (step: Step, before: State, answer: unknown): void => {
  const { circumstances: { env }, self: { id } } = step
  noteOnset(env, before, step)
  countTransition(env, before, step.state)
  if (!hasProperty(answer, "hasOtherPayload")) return
  const text = `${subjectOf(id, before.key)} was started again with another payload. That payload is ignored, and ` +
    "its caller gets the result of the first. If these are two requests, give them different idempotency keys"
  env.tasks.warn(`payload ${id}`, text)
}

/** The actor that sends the rows of the SQL inbox. */
const relay = actorKey(relayType, relayId)

/** A start does nothing if its execution has ended. A caller gets the old result, but nobody gets an answer from the inbox. */
export const reportIgnoredStart = (env: Environment, actorId: string, state: State, input: Input): void => {
  const { key, status, workflow } = state
  if (!hasEnded(status) || input.source !== "send" || senderIn(input.identity().name) !== relay) return
  metricsOf(env, workflow).onIgnoredStart()
  const subject = `the execution ${shown(actorId)}${key === undefined ? "" : ` (key ${visible(key)})`}`
  env.tasks.warn(
    `ignored start ${workflow}`,
    `a start from the SQL inbox is ignored, because ${subject} has already ended (${status}). If it is new work, ` +
      "give it another idempotency key, or purge that execution and start it again. If you have reset your tables, " +
      "also reset the data of Synod"
  )
}
