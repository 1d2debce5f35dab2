/** Retries, dismisses, restarts and resumes. The operator's node plans a repair from the store, and the actor applies it in one step. */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import type { ExecutionName, RestartPreview } from "../../../../cluster/contract/actors/executions.js"
import type { RestartOptions, RetryOptions, Revision } from "../../../actors/internal/attachments.js"
import type { Node } from "../../../actors/internal/node.js"
import { anyKey, type Entry, hasEnded, maxToldParents, resumeMark, type State } from "../execution/data.js"
import { Amend, Dismiss, Resume } from "../execution/declaration.js"
import { maxValueBytesOf } from "../settings.js"
import type { Amendment } from "./amendments.js"
import { hasTaken, restartOf } from "./restart.js"
import { replacedIn, retryOf } from "./retry.js"
import {
  ask,
  conflict,
  findStored,
  historyOf,
  nameIn,
  revisionOf,
  type Stored,
  storedOf,
  subjectOf,
  valuesOf
} from "./stored.js"

type Verb = "dismissed" | "restarted" | "retried"

const subjectIn = ({ target }: Stored): string => subjectOf(nameIn(target.id))

const refusal = (stored: Stored, verb: Verb, reason: string) =>
  conflict(`${subjectIn(stored)} cannot be ${verb}: ${reason}`)

const hasChanged = (stored: Stored) => conflict(`${subjectIn(stored)} has changed meanwhile. Look at it again`)

/** Returns false if this repair was made at that revision, and fails otherwise. The mark of a repair is the first entry after it. */
const repeated = Effect.fnUntraced(function*(stored: Stored, revision: string, repair: Entry["repair"]) {
  const length = Number(/-(\d{1,9})$/.exec(revision)?.[1] ?? 0)
  const { items: [next] } = yield* valuesOf(stored, "history", 1, length)
  return revision === revisionOf({ ...stored.state, length }) && next?.repair === repair
    ? false
    : yield* hasChanged(stored)
})

/** Returns false if the execution is no longer as it was read. */
export const amend = (stored: Stored, amendment: Amendment) => {
  const { length, needsAttention = false, startedAt } = stored.state
  return ask(stored, new Amend({ ...amendment, length, needsAttention, startedAt }))
}

const apply = Effect.fnUntraced(function*(stored: Stored, amendment: Amendment, repair: Entry["repair"]) {
  const { state, target: { id, node } } = stored
  return (yield* amend(stored, amendment)) ||
    (yield* repeated(yield* storedOf(node, nameIn(id)), revisionOf(state), repair))
})

const checkSize = (stored: Stored, verb: Verb, amendment: Amendment) =>
  Buffer.byteLength(JSON.stringify(amendment)) <= maxValueBytesOf(stored.target.node.env) ? Effect.void : Effect.fail(
    refusal(stored, verb, `it would change ${amendment.replaced.length} entries, which is too much for one step`)
  )

const failureOf = Effect.fnUntraced(function*(stored: Stored, verb: Verb) {
  const entries = yield* historyOf(stored)
  const { compensations, kind } = entries.at(-1)!
  if (kind !== "result") return yield* hasChanged(stored)
  if (compensations !== undefined) return { compensations, entries }
  const reason = "its history does not say which compensations have run, because it has ended on Synod 0.5.0 or " +
    "has thousands of them. Finish its work by hand, or start a new execution with another key"
  return yield* refusal(stored, verb, reason)
})

/** Returns the failed parents that have undone nothing, or that need it for a compensation. Any other must not have acted on its failure. */
const failedParentsOf = Effect.fnUntraced(function*(stored: Stored, verb: Verb) {
  const { state: { toldParents = [] }, target: { id, node } } = stored
  if (toldParents.length >= maxToldParents) return yield* refusal(stored, verb, "too many parents have got its failure")
  const failed: Array<ExecutionName> = []
  for (const name of toldParents.map(nameIn)) {
    const parent = yield* findStored(node, name)
    if (parent === undefined) continue
    const [{ status }, entries] = [parent.state, yield* historyOf(parent)]
    const { compensations } = entries.at(-1)!
    const isInCompensation = parent.state.needsAttention === true &&
      compensations?.some(({ hasFailed, results }) => hasFailed && results.some((i) => entries[i]!.name === id))
    if (isInCompensation || compensations?.every(({ undoes }) => !undoes)) failed.push(name)
    else if (status !== "succeeded" || hasTaken(entries, id)) {
      const what = status === "failed"
        ? "has run its compensations"
        : hasEnded(status)
        ? `has ended as ${status}`
        : "goes on"
      return yield* refusal(stored, verb, `its parent, ${subjectOf(name)}, has got its failure and ${what}`)
    }
  }
  return failed
})

const checkNotCompensating = Effect.fnUntraced(function*(stored: Stored, verb: Verb) {
  const { trouble } = stored.state
  if (trouble?.isInCompensation !== true) return
  const reason = `a compensation is failing, and will take effect by itself when it can (${trouble.text}). ` +
    "To do its work by hand, first terminate the execution, which also skips its other compensations"
  yield* refusal(stored, verb, reason)
})

export const planRetry = Effect.fnUntraced(function*(stored: Stored, { force }: RetryOptions) {
  const { compensations, entries } = yield* failureOf(stored, "retried")
  // only a finalizer has failed, so the retry turns the failure into a success
  if (!entries.some(({ kind }) => kind === "ending")) yield* failedParentsOf(stored, "retried")
  const [replaced] = compensations.flatMap((one) => replacedIn(entries, one) ?? [])
  if (replaced !== undefined && force !== true) {
    const reason = `${JSON.stringify(replaced)} would run again, although a later step may have taken its place. ` +
      "If so, finish its work by hand and dismiss the execution. Otherwise retry it with force"
    return yield* refusal(stored, "retried", reason)
  }
  const amendment = retryOf(entries, compensations)
  yield* checkSize(stored, "retried", amendment)
  return amendment
})

export const retry = Effect.fnUntraced(function*(node: Node, query: ExecutionName & RetryOptions) {
  const stored = yield* storedOf(node, query)
  const { revision = revisionOf(stored.state) } = query
  if (revision !== revisionOf(stored.state)) return yield* repeated(stored, revision, "retry")
  yield* checkNotCompensating(stored, "retried")
  if (stored.state.needsAttention !== true) return false
  return yield* apply(stored, yield* planRetry(stored, query), "retry")
})

/** `Workflow.suspend` waits for any key. Other waits would only be replayed, and reach the same place. */
export const isResumable = ({ status, waits }: State): boolean =>
  status === "blocked" || status === "suspended" || (status === "waiting" && waits.includes(anyKey))

export const isResumeMark = ({ kind, value }: Entry): boolean => kind === "resume" && value === resumeMark

/** Resumes it only if it is as it was read. A plain resume changes no history, so a repetition could not know of it. */
export const resumeOnce = Effect.fnUntraced(function*(stored: Stored) {
  const { length } = stored.state
  yield* ask(stored, new Resume({ force: false, seen: length }))
  const { items: [next] } = yield* valuesOf(stored, "history", 1, length)
  return (next !== undefined && isResumeMark(next)) || (yield* hasChanged(stored))
})

export const dismiss = Effect.fnUntraced(function*(node: Node, query: ExecutionName & Revision) {
  const stored = yield* storedOf(node, query)
  const { state, state: { length, needsAttention, startedAt } } = stored
  if ((query.revision ?? revisionOf(state)) !== revisionOf(state)) return yield* hasChanged(stored)
  yield* checkNotCompensating(stored, "dismissed")
  return needsAttention === true && (yield* ask(stored, new Dismiss({ length, startedAt })))
})

const planRestart = Effect.fnUntraced(function*(stored: Stored, options: RestartOptions) {
  const { isInterrupted, needsAttention, status } = stored.state
  const refuse = (reason: string) => refusal(stored, "restarted", reason)
  if (status !== "failed") return yield* refuse(`only a failed execution can, and its status is ${status}`)
  if (isInterrupted) return yield* refuse("it was interrupted")
  const { compensations, entries } = yield* failureOf(stored, "restarted")
  if (compensations.some(({ hasFailed }) => hasFailed)) {
    const advice = needsAttention === true ? "Retry it first" : "Start a new execution with another key"
    return yield* refuse(`a compensation has failed, so its step may or may not be undone. ${advice}`)
  }
  const plan = restartOf(entries, compensations, options)
  if (typeof plan === "string") return yield* refuse(plan)
  yield* checkSize(stored, "restarted", plan.amendment)
  return { ...plan, parents: yield* failedParentsOf(stored, "restarted") }
})

export const previewOf = Effect.fnUntraced(function*(stored: Stored, options: RestartOptions) {
  const { compensations, from, parents, steps } = yield* planRestart(stored, options)
  return { revision: revisionOf(stored.state), from, steps, compensations, parents } satisfies RestartPreview
})

export const restart = Effect.fnUntraced(
  function*(node: Node, query: ExecutionName & RestartOptions & { readonly revision: string }) {
    const stored = yield* storedOf(node, query)
    if (query.revision !== revisionOf(stored.state)) return yield* repeated(stored, query.revision, "restart")
    return yield* apply(stored, (yield* planRestart(stored, query)).amendment, "restart")
  }
)
