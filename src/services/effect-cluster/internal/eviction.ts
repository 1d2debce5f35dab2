/**
 * Which finished requests leave the storage of an Effect cluster, and when.
 *
 * Above half of `maxBytes` the request that finished first is evicted, unless an open workflow needs it. An evicted
 * request stays in the reserve until a sweep, because its sender may not have read the reply yet. A full reserve drops
 * its oldest requests, and their senders get a defect. The primary key remains as a digest (`digests.ts`).
 *
 * A signal whose workflow has not started stays for a week, and longer while there is room. If there are too many
 * younger ones, new ones are refused.
 *
 * The caller of a suspended workflow polls by repeating its request, so it needs the result later. Such a result
 * is never dropped before its sweep. If there are too many of them, new workflows are refused.
 *
 * @internal
 */
import type { Queue, Request, Tables } from "./tables.js"
import { sizeOf } from "./tables.js"
import { isClock, isCronStart, isRun, isSignal, runsOnce, storedParentOf } from "./workflows.js"

/** The number of finished requests that a command examines while it has room. Each command finishes at most one. */
const looksPerCommand = 8

/** The number of requests that one sweep removes. */
const removalsPerSweep = 1_024

/** Evicts some requests if more than half of the space is taken, and in any case until `needed` bytes fit. */
export const makeRoom = (tables: Tables, maxBytes: number, needed = 0): void => {
  const isShort = () => tables.isUpgraded && needed <= maxBytes && tables.bytes + needed > maxBytes
  for (let looked = 0; isShort() || (looked < looksPerCommand && 2 * tables.bytes > maxBytes); looked++) {
    const id = tables.finished.next()
    if (id === undefined) return
    const request = tables.requests.get(id)!
    if (tables.isUpgraded) examine(tables, id, request)
    // the rule of format 2, whose logs must give the same state
    else if (tables.isOpen(request.heldBy)) tables.move(id, request, tables.finished)
    else tables.remove(id)
  }
}

const examine = (tables: Tables, id: string, request: Request): void => {
  if (request.heldBy !== undefined && tables.isOpen(request.heldBy)) tables.hold(request.heldBy, id)
  if (tables.holders.get(id) !== undefined || isCronStart(request)) return tables.move(id, request, "held")
  if (isRun(request) && (wasResumed(request) || 2 * (tables.results.bytes + sizeOf(request)) <= resultBytes(tables))) {
    return tables.move(id, request, tables.results)
  }
  const queue = isEarly(tables, request) ? tables.early : tables.recent
  tables.move(id, request, queue, request.heldBy === undefined ? onlyReplies(tables, request) : request)
  if (queue === tables.early && tables.remembers) return
  // the newest one stays, also if it alone exceeds the reserve
  while (queue.bytes > tables.reserve && queue.ids.size > 1) drop(tables, queue.next()!)
}

const drop = (tables: Tables, id: string): void => {
  const request = tables.requests.get(id)!
  if (runsOnce(request)) tables.digests.add(request.address, request.key!)
  tables.remove(id)
}

/** Whether a request is a signal whose workflow has not started. */
export const isEarly = (tables: Tables, request: Request): boolean =>
  isSignal(request) && tables.byKey(request.heldBy) === undefined &&
  !tables.digests.has(request.address, request.heldBy!)

/**
 * Whether the early signals leave no room for a request. Open workflows may exceed that room with their signals, so at
 * twice its size only the workflows for which a signal waits can start.
 */
export const hasTooManySignals = (tables: Tables, request: Request, maxBytes: number): boolean => {
  const room = tables.reserve + maxBytes / 4
  return isRun(request)
    ? tables.early.bytes > 2 * room && tables.addresses.get(request.address) === undefined
    : tables.early.bytes > room && isEarly(tables, request)
}

export const signalDays = 7

const dayOf = (minute: number): number => Math.floor(minute / 1_440)

/** Ages the digests and the early signals. */
export const tick = (tables: Tables, minute: number): void => {
  const length = Math.min(signalDays + 1, dayOf(minute) - dayOf(tables.digests.minute))
  tables.earlyDays = [...Array.from({ length }, () => tables.early.newest), ...tables.earlyDays].slice(
    0,
    signalDays + 1
  )
  tables.digests.tick(minute)
}

/** Removes early signals that are older than `signalDays`. Returns their number and the first key, if there are any. */
export const dropOldSignals = (tables: Tables): { readonly count: number; readonly key: string } | undefined => {
  const { early, earlyDays, requests } = tables
  const [place, before] = [earlyDays[signalDays] ?? 0, early.ids.size]
  const first = early.next(place)
  if (first === undefined) return undefined
  const key = requests.get(first)!.key ?? first
  drop(tables, first)
  sweep(tables, early, place)
  return { count: before - early.ids.size, key }
}

const wasResumed = ({ at, since }: Request): boolean => since !== at

/** The space for the results of workflows. Those that were never suspended take at most half of it. */
const resultBytes = ({ reserve }: Tables): number => 4 * reserve

/** The size of the results above their space. For a new workflow it counts toward `maxBytes`. */
export const excessResults = (tables: Tables): number => Math.max(0, tables.results.bytes - resultBytes(tables))

const onlyReplies = ({ remembers }: Tables, request: Request): Request => ({
  ...request,
  key: remembers ? request.key : undefined,
  envelope: ""
})

/** Whether the envelope of a request is gone. */
export const isEvicted = ({ envelope }: Request): boolean => envelope === ""

/** Removes evicted requests up to a place. */
export const sweep = (tables: Tables, queue: Queue, place: number): void => {
  for (let removed = 0; removed < removalsPerSweep; removed++) {
    const id = queue.next(place)
    if (id === undefined) return
    drop(tables, id)
  }
}

/** Keeps a request as long as the workflow that has sent it is open. */
export const keepFor = (tables: Tables, workflow: string | undefined, id: string): void => {
  const request = tables.requests.get(id)!
  if (workflow === undefined || request.key === undefined || !tables.isOpen(workflow)) return
  // a request to the entity of the workflow itself is held when it is examined
  if (!request.key.startsWith(workflow.slice(0, -"run/".length))) tables.hold(workflow, id)
  restore(tables, id)
}

/** A workflow starts, or starts again: the requests to its entity are needed. */
export const open = (tables: Tables, { address }: Request): void => {
  for (const [id] of tables.addresses.get(address) ?? []) restore(tables, id)
}

/** A workflow has ended: its requests can be evicted, unless another one needs them. Its clocks are cancelled. */
export const close = (tables: Tables, workflow: string): void => {
  for (const [id] of tables.holds.get(workflow) ?? []) {
    tables.release(workflow, id)
    const request = tables.requests.get(id)!
    const location = tables.locationOf(id, request)
    if (location === "held") tables.move(id, request, tables.finished)
    else if (location === "unfinished" && isClock(request)) tables.remove(id)
  }
}

/** Finds the children and clocks of open workflows in a state of format 2. */
export const adopt = (tables: Tables): void => {
  for (const [id, request] of tables.requests.finish()) keepFor(tables, storedParentOf(request), id)
}

/** Takes a request out of the reserve. */
const restore = (tables: Tables, id: string): void => {
  const request = tables.requests.get(id)!
  const isInReserve = [tables.recent, tables.results, tables.early].some((queue) => queue.has(id, request))
  if (isInReserve) tables.move(id, request, tables.finished)
}
