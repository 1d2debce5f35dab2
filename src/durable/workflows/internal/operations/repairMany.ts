/** Applies the repair of one execution to a page of them. It never forces. */
import * as Effect from "effect/Effect"
import type { Input } from "../../../../cluster/contract/actors/api.js"
import type { ExecutionSummary, RestartPreview } from "../../../../cluster/contract/actors/executions.js"
import type { RepairPage } from "../../../../cluster/contract/actors/repairs.js"
import { compensationText } from "../../../../cluster/contract/actors/repairTexts.js"
import type { ExecutionQuery, SteeringError, WorkflowOperator } from "../../../actors/internal/attachments.js"
import type { Node } from "../../../actors/internal/node.js"
import { causeOf, isFiltered } from "../../../actors/internal/operations/causes.js"
import {
  boundsOf,
  forItem,
  orSkipped,
  repeatOf,
  skipped,
  type Verdict,
  verdictOf
} from "../../../actors/internal/operations/many.js"
import { invalid } from "../../../actors/internal/operations/values.js"
import { type Entry, hasEnded, keys, quote } from "../execution/data.js"
import { isResumable, isResumeMark, planRetry, previewOf } from "./repairs.js"
import { historyOf, nameIn, revisionOf, type Stored, storedOf, subjectOf } from "./stored.js"

type Request = Input<"repairExecutions">

/** The repairs of one execution. Each is logged. */
export interface Singles extends Omit<WorkflowOperator, "repairMany"> {
  readonly resumeOnce: (stored: Stored) => Effect.Effect<boolean, SteeringError>
}

type Repair = (singles: Singles, request: Request, stored: Stored) => Effect.Effect<Verdict, SteeringError>

const concurrency = 8

const seenOf = ({ state, target }: Stored) => ({ ...nameIn(target.id), revision: revisionOf(state) })

const repeatIn = (request: Request, stored: Stored, isMark: (entry: Entry) => boolean) =>
  Effect.map(historyOf(stored), (entries) => repeatOf(request, entries.findLast(isMark)?.at))

/** Nobody looks at each of them, so the history must also not contradict the claim that a step was undone. */
const doubtOf = ({ compensations = [], steps }: RestartPreview, { undone = [] }: Request): string | undefined => {
  // the step that has failed may be the refund, even if a later one has succeeded
  const failed = compensations.find((one) =>
    one.kind === "compensation" && [one, ...one.steps].some(({ outcome }) => outcome === "failed")
  )
  if (failed !== undefined) return `${compensationText(failed, quote)}, so its step may or may not be undone`
  const unfinished = steps.find(({ name, outcome }) => undone.includes(name) && outcome !== "succeeded")
  return unfinished && `${quote(unfinished.name)} has not succeeded, so no compensation has undone it`
}

const planOf = ({ compensations = [], from, parents, steps }: RestartPreview): string =>
  [
    from === null ? "after its last step" : `from ${quote(from)}`,
    ...compensations.slice(0, 20).map((one) => compensationText(one, quote)),
    ...compensations.length === 0 ? ["no compensation has run"] : [],
    ...steps.filter(({ action, kind, outcome }) => action === "repeat" && kind !== "child" && outcome === "succeeded")
      .slice(0, 20).map(({ name }) => `${quote(name)} has succeeded, and runs again`),
    ...parents.length > 0 ? ["its parent has failed too, and needs a repair afterwards"] : []
  ].join("; ")

const restart: Repair = Effect.fnUntraced(function*(singles: Singles, request: Request, stored: Stored) {
  const { from, undone } = request
  const repeat = yield* repeatIn(request, stored, ({ repair }) => repair === "restart")
  if (repeat !== undefined) return repeat
  const preview = yield* previewOf(stored, { from, undone })
  const doubt = doubtOf(preview, request)
  if (doubt !== undefined) return skipped(`${doubt}. Look at it, and restart it alone`)
  return yield* verdictOf(request, singles.restart({ ...seenOf(stored), from, undone }), planOf(preview))
})

const retry: Repair = Effect.fnUntraced(function*(singles: Singles, request: Request, stored: Stored) {
  if (stored.state.needsAttention !== true) return skipped("it needs no attention")
  const repeat = yield* repeatIn(request, stored, ({ repair }) => repair === "retry")
  if (repeat !== undefined) return repeat
  yield* planRetry(stored, {})
  return yield* verdictOf(request, singles.retry(seenOf(stored)))
})

const resume: Repair = Effect.fnUntraced(function*(singles: Singles, request: Request, stored: Stored) {
  if (!isResumable(stored.state)) return skipped("it is neither suspended nor blocked")
  return (yield* repeatIn(request, stored, isResumeMark)) ?? (yield* verdictOf(request, singles.resumeOnce(stored)))
})

const skip = (reason: string) => Effect.succeed(skipped(reason))

/** The last four cannot take effect twice. */
const repairs: Readonly<Record<Request["action"], Repair>> = {
  restart,
  retry,
  resume,
  dismiss: (singles, request, stored) =>
    stored.state.needsAttention === true
      ? verdictOf(request, singles.dismiss(seenOf(stored)))
      : skip("it needs no attention"),
  interrupt: (singles, request, { state, target }) =>
    state.isInterrupted ? skip("it was interrupted before") : verdictOf(request, singles.interrupt(nameIn(target.id))),
  terminate: (singles, request, { target }) => verdictOf(request, singles.terminate(nameIn(target.id))),
  signal: (singles, request, { state, target }) => {
    const { isError, json, name = "" } = request
    return state.waits.includes(keys.deferred(name))
      ? verdictOf(request, singles.signal({ ...nameIn(target.id), name, json, isError }))
      : skip(`it does not wait for ${quote(name)}`)
  }
}

const isForFailed = ({ action }: Request): boolean => action === "restart" || action === "retry" || action === "dismiss"

const repairOne = Effect.fnUntraced(function*(node: Node, singles: Singles, request: Request, one: ExecutionSummary) {
  const stored = yield* storedOf(node, one)
  const { status } = stored.state
  if (status === "early") return skipped("it has not started")
  if (isForFailed(request) ? status !== "failed" : hasEnded(status)) return skipped(`its status is ${status}`)
  if (isForFailed(request) && revisionOf(stored.state) !== one.revision) return skipped("it has changed meanwhile")
  return yield* repairs[request.action](singles, request, stored)
})

/** Without a filter for failures, the list would have each execution that has ever succeeded. */
const queryOf = (request: Request, limit: number): ExecutionQuery => {
  const { cause, cursor, idempotencyKey, since, status, trouble, until, version, workflow } = request
  const needsFailure = isForFailed(request) && (status ?? cause ?? trouble) === undefined
  const filters = { cause, since, until, workflow, version, idempotencyKey, trouble }
  return { ...filters, status: needsFailure ? "failed" : status, cursor, limit }
}

/** Returns the next page, without those that the operator has not singled out and that the repair does not concern. */
const pageOf = Effect.fnUntraced(function*(singles: Singles, request: Request, limit: number) {
  const query = queryOf(request, limit)
  const page = yield* singles.list(query)
  if (isFiltered(query) || (query.status ?? query.trouble ?? query.idempotencyKey) !== undefined) return page

  // this list has all executions in the order of their statuses, so those that have ended come last
  const open = page.items.filter(({ status }) => !hasEnded(status))
  return {
    items: request.action === "resume" ? open.filter(isStopped) : open,
    cursor: open.length < page.items.length ? null : page.cursor
  }
})

const isStopped = ({ status, waitsFor }: ExecutionSummary): boolean =>
  status === "blocked" || status === "suspended" || waitsFor.some(({ kind }) => kind === "any")

export const repairMany = Effect.fnUntraced(function*(node: Node, singles: Singles, request: Request) {
  if (request.action === "signal" && request.name === undefined) return yield* invalid("a signal needs a name")
  const { latest, limit, time } = yield* boundsOf(node.env, request)
  const page = yield* pageOf(singles, request, limit)
  const executions = page.items.filter(({ failedAt, startedAt }) => (failedAt ?? startedAt ?? 0) <= latest)

  const verdictOn = (one: ExecutionSummary) => repairOne(node, singles, forItem(request, one.executionId), one)
  const itemOf = (one: ExecutionSummary) =>
    Effect.map(orSkipped(request, verdictOn(one)), (verdict) => ({
      type: one.workflow,
      name: one.idempotencyKey ?? one.executionId,
      key: one.executionId,
      causeId: one.causeId ?? null,
      cause: one.cause === null ? null : causeOf(one.cause),
      ...verdict,
      // without the name, equal reasons can be counted
      detail: verdict.detail?.replaceAll(subjectOf(one), "it") ?? null
    }))
  const items = yield* Effect.forEach(executions, itemOf, { concurrency })
  return { items, cursor: page.cursor, time } satisfies RepairPage
})
