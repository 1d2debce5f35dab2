/** Lists executions, and describes one. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import {
  type ExecutionDescription,
  type ExecutionName,
  type ExecutionPage,
  executionStatuses,
  type ExecutionSummary
} from "../../../../contract/actors/executions.js"
import type { ExecutionQuery, Paging } from "../../attachments.js"
import * as queries from "../../indexes/find.js"
import type { Node } from "../../node.js"
import { limitOf } from "../../operations/pages.js"
import { invalid, listLength } from "../../operations/values.js"
import { typeOf } from "../../schemas/ActorType.js"
import { hasEnded } from "../execution/data.js"
import { Execution } from "../execution/declaration.js"
import { checkName, missing, nameIn, type PresentState, storedOf, valuesOf } from "./stored.js"
import { timelineOf, waitOf } from "./timeline.js"

const summaryOf = (actorId: string, state: PresentState): ExecutionSummary => {
  const { bytes, detail, endedAt, isInterrupted, length, startedAt, status, version, waits } = state
  return {
    ...nameIn(actorId),
    version: status === "early" ? null : version,
    status,
    cause: detail || null,
    isInterrupted,
    // the stored order is the one in which the branches happened to ask
    waitsFor: status === "waiting" ? waits.toSorted().map(waitOf) : [],
    startedAt: status === "early" ? null : startedAt,
    endedAt: hasEnded(status) ? endedAt : null,
    entries: length,
    bytes
  }
}

const foreignCursor = () => invalid("the cursor is not one of this list; begin without it")

/** The index begins with the status, so a list of all statuses is one query for each. Its cursor names the status too. */
export const list = ({ env }: Node, query: ExecutionQuery) =>
  Effect.gen(function*() {
    const { cursor, status, version, workflow } = query
    const limit = yield* limitOf(query)
    const statuses = executionStatuses.filter((one) => status === undefined || one === status)
    if (statuses.length === 0) return yield* invalid(`a status is one of ${executionStatuses.join(", ")}`)
    if (workflow !== undefined) yield* checkName(workflow)
    if (version !== undefined && (workflow === undefined || !Number.isSafeInteger(version) || version < 1)) {
      return yield* invalid("a version is a positive integer, and needs the name of its workflow")
    }
    const first = cursor === undefined ? 0 : statuses.findIndex((one) => cursor.startsWith(`${one}.`))
    if (first < 0) return yield* foreignCursor()
    const found: Array<{ readonly item: ExecutionSummary; readonly cursor: string }> = []
    for (const one of statuses.slice(first)) {
      if (found.length > limit) break
      const results = queries.find<ReadonlyArray<string | number>>(env, typeOf(Execution.declared), "status", {
        prefix: [one, workflow ?? [], version ?? []].flat(),
        cursor: one === statuses[first] ? cursor?.slice(one.length + 1) : undefined,
        limit: limit + 1 - found.length
      })
      for (const { cursor, id, state } of yield* Stream.runCollect(results)) {
        // its Schema has decoded it, and the index has no absent one
        found.push({ item: summaryOf(id, state as PresentState), cursor: `${one}.${cursor}` })
      }
    }
    const items = found.slice(0, limit).map(({ item }) => item)
    return { items, cursor: found.length > limit ? found[limit - 1]!.cursor : null } satisfies ExecutionPage
  })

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
      ...summaryOf(target.id, state),
      isPaused,
      parents: { ...parents, items: parents.items.map(nameIn) },
      children: { ...children, items: children.items.map(({ id }) => nameIn(id)) },
      timeline: { items, cursor: next === undefined ? null : `${next.position}_${next.turns}_${next.at}` }
    } satisfies ExecutionDescription
  })
