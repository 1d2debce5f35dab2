/**
 * The rows that become due: reminders, and keys that expire. They stay in the store, in the order of their times. A cursor
 * knows the earliest time in its part of a table, and then reads the rows that are due. Each group of cursors has an
 * equal share of the rate, and its own limit of unfinished rows.
 */
import { rotate } from "effect/Array"
import type { Page, Range } from "../stores/types.js"
import type { Environment } from "./Environment.js"
import type { Epoch } from "./Epoch.js"

/** A range of keys that are ordered by a time. */
export interface Timeline {
  readonly table: "reminders" | "expiry"
  readonly group: string
  /** The bounds of the keys. */
  readonly start: string
  readonly end: string
  /** Returns the time up to which rows are due. */
  readonly now: () => number
  readonly timeOf: (key: string) => number
  /** Returns a bound below the keys of this time, and above those of all earlier times. */
  readonly boundOf: (time: number) => string
  /** Returns whose row it is, if the backlog of one must not delay the others. */
  readonly ownerOf?: (row: Page["rows"][number]) => string | undefined
  /** Handles a row. It calls `onEnd` when that is durable, or with false if the row must be tried again later. */
  readonly onDue: (row: Page["rows"][number], onEnd: (isDone: boolean) => void) => void
}

const retryMillis = 5_000
const maxPageRows = 1_000
/** A cursor that is behind leaves the further rows of one owner to its second. */
const maxRowsOfOwner = 128
/** Maximum memory of the rows of a group that have been read and have not ended. */
const maxUnfinishedBytes = 32 * 2 ** 20
const weightOf = ([key, value]: Page["rows"][number]): number => 512 + key.length + value.length

export class Cursor {
  /** The earliest time of a row that has not been read. */
  due = -Infinity
  /** The rows up to this key have been read. */
  after: string
  /** The earliest time of the rows that were added since the last read began. */
  added = Infinity
  /** The earliest time of the rows that must be tried again, and the monotonic time for that. */
  retry: { readonly time: number; readonly at: number } | undefined = undefined
  /** Whether it has read all due rows since the last retry. Otherwise a retry would starve the later rows. */
  isCaughtUp = false
  /** Whether most rows of its last page went to the second. It then passes such rows quickly. */
  isSkipping = false
  /** The cursor for declined rows and for the backlogs of owners, so that these delay no other row. */
  second: Cursor | undefined = undefined
  readonly unfinished: Set<string>
  /** Rows that have ended. A page that is being read may still have them. */
  readonly ended: Array<string> = []
  unfinishedBytes = 0
  /** The rows of each owner since it has last caught up, and the owners whose rows the second takes. */
  readonly counts = new Map<string, number>()
  readonly backlogged = new Set<string>()
  /** The rows that were submitted and that `refresh` has not seen, and whether each is durable. */
  readonly fresh = new Map<string, boolean>()

  constructor(readonly epoch: Epoch, readonly timeline: Timeline, readonly first?: Cursor) {
    this.unfinished = first?.unfinished ?? new Set()
    this.after = timeline.start
  }

  /** Whether the store is known to have no row in the range. */
  get isEmpty(): boolean {
    const { added, due, ended, second, unfinished } = this
    return due === Infinity && added === Infinity && second === undefined && unfinished.size === ended.length
  }

  /** Takes note of a row that is durable. */
  add(key: string): void {
    if (this.fresh.has(key)) this.fresh.set(key, true)
    this.added = Math.min(this.added, this.timeline.timeOf(key))
    this.epoch.env.ticker.rouse()
  }

  /** Counts a due row, and returns whether it belongs to a backlog. */
  isOfBacklog(row: Page["rows"][number], isBehind: boolean): boolean {
    const { backlogged, counts } = this
    const owner = this.first === undefined && (isBehind || backlogged.size > 0)
      ? this.timeline.ownerOf?.(row)
      : undefined
    if (owner === undefined) return false
    if (counts.size >= maxPageRows) counts.clear()
    counts.set(owner, (counts.get(owner) ?? 0) + 1)
    if (counts.get(owner)! > maxRowsOfOwner && backlogged.size < maxPageRows) backlogged.add(owner)
    return backlogged.has(owner)
  }

  /** Applies what has happened since the last read. Returns the time until a row is due. */
  refresh(monotonic: number): number {
    for (const key of this.ended.splice(0)) this.unfinished.delete(key)
    if (this.retry !== undefined && this.retry.at <= monotonic && this.isCaughtUp) {
      this.isCaughtUp = false
      this.added = Math.min(this.added, this.retry.time)
      this.retry = undefined
    }
    if (this.added < Infinity) {
      for (const [key, isDurable] of this.fresh) if (isDurable) this.fresh.delete(key)
      const bound = this.timeline.boundOf(this.added)
      if (bound < this.after) this.after = bound
      this.due = Math.min(this.due, this.added)
      this.added = Infinity
    }
    const retry = (this.retry?.at ?? Infinity) - monotonic
    return this.due === Infinity ? retry : Math.min(this.due - this.timeline.now(), retry)
  }
}

interface Read {
  readonly cursor: Cursor
  readonly share: number
  readonly ranges: readonly [due: Range, next: Range]
}

export class DueRows {
  private readonly cursors = new Set<Cursor>()
  private isReading = false
  private budget = 0
  private turn = 0

  /** `rate` is the maximum number of rows in a second. */
  constructor(private readonly env: Environment, private readonly rate: number) {}

  open(epoch: Epoch, timeline: Timeline, first?: Cursor): Cursor {
    const cursor = new Cursor(epoch, timeline, first)
    this.cursors.add(cursor)
    epoch.onClose.add(() => this.cursors.delete(cursor))
    this.env.ticker.rouse()
    return cursor
  }

  /** Reads the rows that are due. Returns the time until the next one is. */
  tick(): number {
    const { tasks, ticker } = this.env
    const allowance = this.rate * ticker.interval / 1_000
    this.budget = Math.min(this.budget + allowance, Math.max(1, allowance))
    if (this.isReading) return 0
    const now = tasks.now()
    const groups = new Map<string, { bytes: number; readonly due: Array<Cursor> }>()
    let rest = Infinity
    for (const cursor of this.cursors) {
      if (cursor.epoch.status !== "serving") continue
      const wait = cursor.refresh(now)
      rest = Math.min(rest, wait)
      if (wait > 0 && cursor.unfinishedBytes === 0) continue
      const group = groups.getOrInsert(cursor.timeline.group, { bytes: 0, due: [] })
      group.bytes += cursor.unfinishedBytes
      if (wait <= 0) group.due.push(cursor)
    }
    const ready = [...groups.values()].filter(({ bytes, due }) => due.length > 0 && bytes < maxUnfinishedBytes)
    if (ready.length > 0 && this.budget >= 1) this.read(ready.map(({ due }) => due))
    return rest
  }

  /** Divides the budget. If it has fewer rows than there are cursors, they take turns. */
  private read(groups: ReadonlyArray<ReadonlyArray<Cursor>>): void {
    const turn = this.turn++
    const reads: Array<Read> = []
    const share = Math.ceil(Math.floor(this.budget) / groups.length)
    let left = Math.floor(this.budget)
    for (const cursors of rotate(groups, -turn)) {
      for (const [i, cursor] of rotate(cursors, -Math.floor(turn / groups.length)).entries()) {
        const limit = Math.min(left, maxPageRows, Math.ceil((share - i) / cursors.length))
        // a cursor that has read nothing yet looks for its first row, which takes nothing from the budget
        if (limit < 1 && cursor.due > -Infinity) continue
        const { after, epoch: { partition }, timeline: { boundOf, end, now, table } } = cursor
        const bound = boundOf(Math.floor(now()) + 1)
        const due = {
          table,
          partition,
          after,
          before: bound,
          limit: cursor.isSkipping ? maxPageRows : Math.max(1, limit)
        }
        const next = { table, partition, after: after > bound ? after : bound, before: end, limit: 1 }
        reads.push({ cursor, share: Math.max(1, limit), ranges: [due, next] })
        left -= Math.max(0, limit)
      }
    }
    const { reads: reader, store, tasks } = this.env
    this.isReading = true
    reader.insist({ isOpen: true }, store.scan(reads.flatMap(({ ranges }) => ranges)), (pages) => {
      this.isReading = false
      for (const [i, { cursor, share }] of reads.entries()) {
        if (cursor.epoch.isOpen) {
          tasks.guard(() => this.take(cursor, share, pages[2 * i]!, pages[2 * i + 1]!), cursor.epoch)
        }
      }
    })
  }

  private take(cursor: Cursor, share: number, due: Page, next: Page): void {
    const { timeline, unfinished } = cursor
    let [taken, skipped] = [0, 0]
    for (const row of due.rows) {
      const [key] = row
      cursor.due = timeline.timeOf(key)
      if (this.budget < 1 || taken >= share) return
      cursor.after = key
      // an earlier row of the same commit may lie before this page; the cursor returns to both
      if (unfinished.has(key) || (cursor.first ?? cursor).fresh.has(key)) continue
      if (cursor.isOfBacklog(row, due.hasMore)) {
        this.secondOf(cursor).add(key)
        skipped++
      } else if (this.begin(cursor, row) || cursor.first !== undefined) {
        taken++
        this.budget--
      } else skipped++
      cursor.isSkipping = skipped > taken
    }
    if (due.hasMore) return
    cursor.isCaughtUp = true
    cursor.counts.clear()
    if (cursor.added === Infinity) cursor.first?.backlogged.clear()
    const first = next.rows[0]
    if (cursor.first !== undefined) cursor.due = Infinity
    else if (first !== undefined) cursor.due = timeline.timeOf(first[0])
    else if (!next.hasMore) cursor.due = Infinity
  }

  private secondOf(cursor: Cursor): Cursor {
    if (cursor.first !== undefined) return cursor
    return cursor.second ??= Object.assign(this.open(cursor.epoch, cursor.timeline, cursor), {
      due: Infinity,
      isCaughtUp: true
    })
  }

  /** Returns false if the row was declined at once. */
  private begin(cursor: Cursor, row: Page["rows"][number]): boolean {
    let isTaken = true
    const { tasks, ticker } = this.env
    const [key] = row
    const weight = weightOf(row)
    cursor.unfinished.add(key)
    cursor.unfinishedBytes += weight
    cursor.timeline.onDue(row, (isDone) => {
      cursor.ended.push(key)
      cursor.unfinishedBytes -= weight
      if (isDone) return
      isTaken = false
      if (!cursor.epoch.isOpen) return
      const second = this.secondOf(cursor)
      const time = Math.min(second.retry?.time ?? Infinity, cursor.timeline.timeOf(key))
      second.retry = { time, at: second.retry?.at ?? tasks.now() + retryMillis }
      ticker.rouse()
    })
    return isTaken
  }
}
