/** Says of an execution what it has failed of, and when. */
import { type Failure, failureOf } from "../../operations/causes.js"
import type { Environment } from "../../partition/Environment.js"
import { causeIn, hasEnded, type State, troubleOf } from "../execution/data.js"
import type { Step } from "../execution/Step.js"

/** Returns undefined for an execution that has neither failed nor a trouble. A host of 0.6.0 has stored only its start and its end. */
export const failureIn = (state: State): Failure | undefined => {
  const { endedAt, startedAt, status, workflow } = state
  const trouble = troubleOf(state)
  if (trouble === undefined) return undefined
  const time = hasEnded(status) ? endedAt : state.onset?.at ?? startedAt
  return failureOf([workflow, status, trouble], causeIn(state) ?? "", time)
}

/** Ends a step. If the execution has a new trouble, it stores the time. */
export const noteOnset = (env: Environment, before: State, step: Step): void => {
  const { circumstances: { now }, state } = step
  const trouble = troubleOf(state)
  if (trouble === undefined) return
  const isNew = trouble !== troubleOf(before) || failureIn(state)?.id !== failureIn(before)?.id
  if (isNew) step.set({ onset: { at: now } })
}
