/** Describes an execution. */
import * as Effect from "effect/Effect"
import type {
  ExecutionDescription,
  ExecutionName,
  ExecutionSummary
} from "../../../../cluster/contract/actors/executions.js"
import type { Paging } from "../../../actors/internal/attachments.js"
import type { Node } from "../../../actors/internal/node.js"
import { limitOf } from "../../../actors/internal/operations/pages.js"
import { invalid, listLength } from "../../../actors/internal/operations/values.js"
import { causeIn, hasEnded } from "../execution/data.js"
import { hasDefects } from "../exits.js"
import { failureIn } from "./failures.js"
import { findStored, missing, nameIn, type PresentState, revisionOf, storedOf, valuesOf } from "./stored.js"
import { timelineOf, waitOf } from "./timeline.js"

/** A stored state may lack it, and then only the result has it. */
const failureKindOf = Effect.fnUntraced(function*(node: Node, actorId: string, state: PresentState) {
  const { failureKind, length, status } = state
  if (status !== "failed") return status === "suspended" ? failureKind : undefined
  const stored = failureKind === undefined ? yield* findStored(node, nameIn(actorId)) : undefined
  const result = stored && (yield* valuesOf(stored, "history", 1, length - 1)).items[0]
  return result === undefined ? failureKind : hasDefects(result.value) ? "defect" as const : "error" as const
})

export const summaryOf = Effect.fnUntraced(function*(node: Node, actorId: string, state: PresentState) {
  const { bytes, endedAt, isInterrupted, length, startedAt, status, version, waits } = state
  const failure = failureIn(state)
  return {
    ...nameIn(actorId),
    version: status === "early" ? null : version,
    status,
    cause: causeIn(state) ?? null,
    isInterrupted,
    // the stored order is the one in which the branches happened to ask
    waitsFor: status === "waiting" ? waits.toSorted().map(waitOf) : [],
    startedAt: status === "early" ? null : startedAt,
    endedAt: hasEnded(status) ? endedAt : null,
    entries: length,
    bytes,
    idempotencyKey: state.key ?? null,
    traceId: state.trace?.traceId ?? null,
    failureKind: (yield* failureKindOf(node, actorId, state)) ?? null,
    needsAttention: state.needsAttention === true,
    revision: revisionOf(state),
    causeId: failure?.id ?? null,
    failedAt: failure?.time ?? null,
    failedIn: (failure && state.onset?.release) ?? null
  } satisfies ExecutionSummary
})

export const foreignCursor = () => invalid("the cursor is not one of this list; begin without it")

/** `limit` counts the entries of the history. A page has fewer lines, because a wait takes two or three entries. */
export const describe = (node: Node, query: ExecutionName & Paging) =>
  Effect.gen(function*() {
    const limit = yield* limitOf(query)
    const [, position, turns, at] = /^(\d{1,9})_(\d{1,9})_(\d{1,16}(?:\.\d{1,20})?)$/.exec(query.cursor ?? "0_0_0") ??
      []
    if (position === undefined) return yield* foreignCursor()
    const from = { position: Number(position), turns: Number(turns), at: Number(at) }
    const stored = yield* storedOf(node, query)
    const { isPaused, state, target } = stored
    if (from.position >= state.length) return yield* foreignCursor()
    // later entries would not fit the state that was read
    const history = yield* valuesOf(stored, "history", Math.min(limit, state.length - from.position), from.position)
    if (history.items.length === 0) return yield* missing(query)
    const { items, next } = timelineOf(state, history.items, from)
    const parents = yield* valuesOf(stored, "parents", listLength)
    const children = yield* valuesOf(stored, "children", listLength)
    return {
      ...yield* summaryOf(node, target.id, state),
      isPaused,
      parents: { ...parents, items: parents.items.map(nameIn) },
      children: { ...children, items: children.items.map(({ id }) => nameIn(id)) },
      timeline: { items, cursor: next === undefined ? null : `${next.position}_${next.turns}_${next.at}` }
    } satisfies ExecutionDescription
  })
