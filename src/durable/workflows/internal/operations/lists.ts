/** Lists executions: by their statuses, by the times of their starts, or by an idempotency key. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import {
  type ExecutionPage,
  executionStatuses,
  executionTroubles,
  type OldestWaits
} from "../../../../cluster/contract/actors/executions.js"
import type { ExecutionQuery } from "../../../actors/internal/attachments.js"
import { deliverWaiting } from "../../../actors/internal/calls/deliverWaiting.js"
import * as queries from "../../../actors/internal/indexes/find.js"
import type { Node } from "../../../actors/internal/node.js"
import { checkFilter, isFiltered, isMatch, maxExamined } from "../../../actors/internal/operations/causes.js"
import { limitOf } from "../../../actors/internal/operations/pages.js"
import { invalid } from "../../../actors/internal/operations/values.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { typeOf } from "../../../actors/internal/schemas/ActorType.js"
import { actorIdOf, awaitedSince, troubleOf } from "../execution/data.js"
import { Execution } from "../execution/declaration.js"
import { executionIdOf } from "../execution/ids.js"
import { failureIn } from "./failures.js"
import { foreignCursor, summaryOf } from "./reads.js"
import { checkName, findByKey, nameIn, type PresentState } from "./stored.js"

type Found = queries.Found<PresentState>
type Index = "awaited" | "started" | "status"
type Key = ReadonlyArray<string | number>

const statusOf: Readonly<Record<string, string>> = { compensation: "failed", defect: "failed", retries: "waiting" }

/** These categories come before the newest of all others. */
const urgent: ReadonlyArray<string> = ["blocked", "suspended", "compensation"]

const find = ({ env }: Node, index: Index, options: queries.Options<Key>) =>
  Effect.map(
    Stream.runCollect(queries.find<Key>(env, typeOf(Execution.declared), index, options)),
    (found) => found as Array<Found> // their Schema has decoded them, and an index has no absent one
  )

/** All indexes have the name in the second place. Each query jumps to the next one. */
const workflowsIn = Effect.fnUntraced(function*(node: Node, index: Index, first: string) {
  const names: Array<string> = []
  for (;;) {
    const before = names.length === 0 ? undefined : [first, names.at(-1)!]
    // an execution that has just changed is left out, and the query then reads on
    const [next] = yield* find(node, index, { prefix: [first], before, reverse: true, limit: 1 })
    if (next === undefined) return names
    names.push(next.state.workflow)
  }
})

/** No execution with another status has a failure. */
const failing: ReadonlyArray<string> = ["blocked", "suspended", "running", "waiting", "failed"]

const statusesOf = (query: ExecutionQuery) =>
  executionStatuses.filter((one) =>
    query.status === undefined ? !isFiltered(query) || failing.includes(one) : one === query.status
  )

/** The index does not tell the running executions with a trouble from the others. */
const categoriesOf = (query: ExecutionQuery): ReadonlyArray<string> => {
  if (query.trouble !== undefined) return [query.trouble, "running"]
  return isFiltered(query)
    ? [...executionTroubles, "blocked", "suspended", "failed", "running"]
    : [...executionTroubles, ...executionStatuses]
}

/** A search for failures comes to the running executions last, because most of them are healthy. */
const rankOf = (query: ExecutionQuery, category: string): number => {
  if (urgent.includes(category)) return urgent.indexOf(category)
  return urgent.length + Number(category === "running" && (query.trouble !== undefined || isFiltered(query)))
}

const matches = (query: ExecutionQuery, state: PresentState): boolean => {
  if (query.trouble !== undefined && troubleOf(state) !== query.trouble) return false
  if (!isFiltered(query)) return true
  const failure = failureIn(state)
  return failure !== undefined && isMatch(query, failure)
}

/** Returns more than `limit` if there is another page. The cursor names the status too. */
const byStatus = Effect.fnUntraced(function*(node: Node, query: ExecutionQuery, limit: number) {
  const [{ cursor, version, workflow }, statuses] = [query, statusesOf(query)]
  const first = cursor === undefined ? 0 : statuses.findIndex((one) => cursor.startsWith(`${one}.`))
  if (first < 0) return yield* foreignCursor()
  const found: Array<Found> = []
  for (const status of statuses.slice(first)) {
    if (found.length > limit) break
    const page = yield* find(node, "status", {
      prefix: [status, workflow ?? [], version ?? []].flat(),
      cursor: status === statuses[first] ? cursor?.slice(status.length + 1) : undefined,
      limit: limit + 1 - found.length
    })
    for (const one of page) found.push({ ...one, cursor: `${status}.${one.cursor}` })
  }
  return found
})

const timedCursor = /^(\d)~(\d{1,16}(?:\.\d{1,20})?)~([^~]+)~(.+)$/

/** Merges one range for each category and workflow. A hash of those two orders the executions of one millisecond. */
const byStart = Effect.fnUntraced(function*(node: Node, query: ExecutionQuery, limit: number) {
  const { cursor, status, workflow } = query
  const [, lastRank = "-1", lastTime, lastRange = "", lastCursor] = timedCursor.exec(cursor ?? "") ?? []
  if (cursor !== undefined && lastTime === undefined) return yield* foreignCursor()
  let found: Array<Found & { readonly rank: number; readonly range: string }> = []
  for (const category of categoriesOf(query)) {
    const rank = rankOf(query, category)
    if (status !== undefined && status !== (statusOf[category] ?? category)) continue
    if (rank < Number(lastRank) || rank > (found[limit]?.rank ?? Infinity)) continue
    for (const name of workflow === undefined ? yield* workflowsIn(node, "started", category) : [workflow]) {
      const [prefix, range, oldest] = [[category, name], hashed(`${category} ${name}`), found[limit]]
      const isContinued = rank === Number(lastRank)
      const bounds = isContinued && range === lastRange ? { cursor: lastCursor } : {
        ...isContinued && { [range < lastRange ? "before" : "to"]: [...prefix, Number(lastTime)] },
        ...oldest?.rank === rank && { from: [...prefix, oldest.state.startedAt] }
      }
      const page = yield* find(node, "started", { prefix, ...bounds, reverse: true, limit: limit + 1 })
      found = [...found, ...page.map((one) => ({ ...one, rank, range }))].sort((a, b) =>
        a.rank - b.rank || b.state.startedAt - a.state.startedAt ||
        Number(a.range > b.range) - Number(a.range < b.range)
      ).slice(0, limit + 1)
    }
  }
  return found.map((one): Found => ({
    ...one,
    cursor: [one.rank, one.state.startedAt, one.range, one.cursor].join("~")
  }))
})

/** A key has at most one execution of each workflow, so they all fit on one page. */
const byKey = Effect.fnUntraced(function*(node: Node, query: ExecutionQuery, key: string) {
  const { status, version, workflow } = query
  // the only execution of a workflow may move to a status that the first pass has left behind
  const statuses = [...executionStatuses, "running", "waiting", "blocked", "suspended"]
  const names = workflow === undefined
    ? (yield* Effect.forEach(statuses, (one) => workflowsIn(node, "status", one))).flat()
    : [workflow]
  const found: Array<Found> = []
  for (const name of new Set(names)) {
    const executionId = executionIdOf(name, key)
    const read = findByKey(node, name, key)
    let stored = yield* read
    const mayBeWaiting = workflow !== undefined && (stored === undefined || stored.state.status === "early")
    if (mayBeWaiting && (yield* deliverWaiting(node, Execution.name, actorIdOf(name, executionId)))) {
      stored = yield* read
    }
    if (stored !== undefined) found.push({ id: stored.target.id, state: stored.state, cursor: "" })
  }
  return found.filter(({ state }) =>
    state.status === (status ?? state.status) && state.version === (version ?? state.version) &&
    matches(query, state)
  ).sort((a, b) => b.state.startedAt - a.state.startedAt)
})

const faultOf = (query: ExecutionQuery): string | undefined => {
  const { order = "status", trouble, version, workflow } = query
  if (statusesOf(query).length === 0) return `a status is one of ${executionStatuses.join(", ")}`
  if (order !== "status" && order !== "newest") return "the order is status or newest"
  if (trouble !== undefined && (!executionTroubles.includes(trouble) || version !== undefined)) {
    return `a trouble is one of ${executionTroubles.join(", ")}, and cannot be combined with a version`
  }
  return version !== undefined && (workflow === undefined || !Number.isSafeInteger(version) || version < 1)
    ? "a version is a positive integer, and needs the name of its workflow"
    : undefined
}

const search = (node: Node, query: ExecutionQuery, limit: number) => {
  const { cursor, order, trouble, version } = query
  if (trouble !== undefined || timedCursor.test(cursor ?? "")) return byStart(node, query, limit)
  const isByStart = order === "newest" || (order === undefined && isFiltered(query))
  if (!isByStart || version !== undefined || cursor !== undefined) return byStatus(node, query, limit)
  // the index of the starts may still be building
  return Effect.catchTag(byStart(node, query, limit), "QueryRefused", () => byStatus(node, query, limit))
}

const batchSize = 500

/** Reads on until it has a page of executions that match, or has examined enough of them. */
const matching = Effect.fnUntraced(function*(node: Node, query: ExecutionQuery, limit: number) {
  const found: Array<Found> = []
  let { cursor } = query
  for (let examined = 0; examined < maxExamined;) {
    const size = examined === 0 ? limit : batchSize
    const page = yield* search(node, { ...query, cursor }, size)
    for (const one of page) if (matches(query, one.state)) found.push(one)
    if (found.length > limit) return { found: found.slice(0, limit), cursor: found[limit - 1]!.cursor }
    if (page.length <= size) return { found, cursor: null }
    cursor = page.at(-1)!.cursor
    examined += page.length
  }
  return { found, cursor: cursor ?? null }
})

export const list = Effect.fnUntraced(function*(node: Node, query: ExecutionQuery) {
  const { idempotencyKey: key, workflow = "" } = query
  const [size, fault] = [yield* limitOf(query), faultOf(query)]
  if (fault !== undefined) return yield* invalid(fault)
  yield* checkName(workflow)
  yield* checkFilter(query)
  const { cursor, found } = key === undefined
    ? yield* matching(node, query, size)
    : { found: yield* byKey(node, query, key), cursor: null }
  const items = yield* Effect.forEach(found, ({ id, state }) => summaryOf(node, id, state))
  return { items, cursor } satisfies ExecutionPage
})

/** Returns the oldest wait for a signal of each workflow. */
export const oldestWaits = Effect.fnUntraced(function*(node: Node) {
  const items: Array<OldestWaits["items"][number]> = []
  for (const workflow of yield* workflowsIn(node, "awaited", "signal")) {
    for (const { id, state } of yield* find(node, "awaited", { prefix: ["signal", workflow], limit: 1 })) {
      const now = node.env.time.now()
      const seconds = Math.max(0, now - (awaitedSince(state) ?? now)) / 1_000
      items.push({ ...nameIn(id), idempotencyKey: state.key ?? null, seconds })
    }
  }
  return { items } satisfies OldestWaits
})
