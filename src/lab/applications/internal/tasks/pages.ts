/** The pages in which a task gets rows. A check has few rows, so it must choose what only a large store would show. */
import type { Page, Range } from "../../../../durable/actors/internal/stores/types.js"
import type { Sandbox } from "./Sandbox.js"

export type Rows = ReadonlyArray<readonly [key: string, value: Uint8Array]>

const maxUnordered = 4

/** The tasks that have had a short page. A sweep that moves each actor ahead of itself would otherwise never end. */
const interrupted = new WeakSet<Sandbox>()

export const isOrderByChance = ({ findings: { uuids } }: Sandbox, one: string, other: string): boolean =>
  [...uuids.keys()].some((uuid) =>
    one.includes(uuid) && !other.includes(uuid) && other.startsWith(one.slice(0, one.indexOf(uuid)))
  )

export const pageOf = (rows: Iterable<Rows[number]>, { after, before, isReversed, limit }: Range): Page => {
  const all = [...rows].filter(([key]) => key > after && (before === undefined || key < before))
    .sort(([a], [b]) => a < b === (isReversed === true) ? 1 : -1)
  return { rows: all.slice(0, limit), hasMore: all.length > limit }
}

const inAnyOrder = (sandbox: Sandbox, rows: Rows): Rows => {
  if (rows.length < 2) return rows
  if (rows.length > maxUnordered) {
    throw sandbox.refuse(`gets more than ${maxUnordered} actors in no fixed order. Let the clients create fewer`)
  }
  const texts = rows.map((_, at) => at === 0 ? "" : "gets them in another order")
  const first = Number(sandbox.ask({ _tag: "Choice", texts }))
  return [rows[first]!, ...inAnyOrder(sandbox, rows.toSpliced(first, 1))]
}

/** A listing of ids has no order, and neither have the random ids with one value of an index. Any entry may end a page. */
export const pageOfQuery = (sandbox: Sandbox, all: Rows, range: Range): Page => {
  const page = pageOf(all, range)
  if (!range.after.startsWith("%i/")) return { ...page, rows: inAnyOrder(sandbox, page.rows) }
  const { rows } = pageOf(all, { ...range, limit: Infinity })
  const starts = [...rows.keys()].filter((at) => at === 0 || !isOrderByChance(sandbox, rows[at - 1]![0], rows[at]![0]))
  if (starts.length < rows.length) {
    if (page.hasMore) {
      throw sandbox.refuse("takes the first rows in the order of random ids. Add a number or a time to the index")
    }
    return { ...page, rows: starts.flatMap((start, at) => inAnyOrder(sandbox, rows.slice(start, starts[at + 1]))) }
  }
  if (page.rows.length < 2 || interrupted.has(sandbox)) return page
  const texts = page.rows.map((_, count) => count === 0 ? "" : `gets ${count} of them in this page of the query`)
  const limit = Number(sandbox.ask({ _tag: "Choice", texts }))
  if (limit === 0) return page
  interrupted.add(sandbox)
  return pageOf(all, { ...range, limit })
}
