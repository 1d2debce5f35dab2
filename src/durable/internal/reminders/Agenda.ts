/**
 * The rows that become due: reminders, and keys that expire. They stay in the store. A partition knows only the earliest
 * time, and then reads them in pages. All partitions share one budget of rows for each tick.
 */
import type { Layout } from "../rows/records.js"
import { timeOf } from "../rows/rowKeys.js"
import type { Calendar, Epoch } from "../runtime/Epoch.js"
import type { Site } from "../runtime/Site.js"
import type { Page } from "../stores/types.js"

/** Handles a row. It calls `onEnd` when that is durable, or with false if the row must be tried again later. */
export type OnDue<A> = (epoch: Epoch, key: string, row: A, onEnd: (isDone: boolean) => void) => void

const retryMillis = 5_000
const maxUnfinished = 2_048

interface Pass {
  /** The key of the last row that this pass through the table has read. Undefined between passes. */
  cursor: string | undefined
  readonly unfinished: Set<string>
  /** Rows that ended while a page was read. That page may still have them. */
  readonly ended: Array<string>
}

export class Agenda<A> {
  private readonly passes = new WeakMap<Epoch, Pass>()
  private isReading = false
  private budget = 0
  private turn = 0

  constructor(
    private readonly site: Site,
    private readonly table: Calendar,
    private readonly layout: Layout<A>,
    private readonly onDue: OnDue<A>
  ) {}

  private passOf(epoch: Epoch): Pass {
    if (!this.passes.has(epoch)) this.passes.set(epoch, { cursor: undefined, unfinished: new Set(), ended: [] })
    return this.passes.get(epoch)!
  }

  /** `allowance` is the number of rows for this tick. It may be a fraction. */
  tick(epochs: Iterable<Epoch>, allowance: number): void {
    const { reads, store, tasks } = this.site
    const { table } = this
    this.budget = Math.min(this.budget + allowance, Math.max(1, allowance))
    if (this.isReading || this.budget < 1) return
    const now = tasks.timeOfDay()
    const due = [...epochs].filter((epoch) => {
      const { cursor, ended, unfinished } = this.passOf(epoch)
      for (const key of ended.splice(0)) unfinished.delete(key)
      return !epoch.isDraining && unfinished.size < maxUnfinished && (cursor !== undefined || epoch.due[table] <= now)
    })
    if (due.length === 0) return
    const first = this.turn++ % due.length
    const chosen = [...due.slice(first), ...due.slice(0, first)]
    const limit = Math.min(1_000, Math.ceil(this.budget / chosen.length) + 1)
    const ranges = chosen.map((epoch) => {
      const pass = this.passOf(epoch)
      if (pass.cursor === undefined) epoch.due[table] = Infinity
      return { table, partition: epoch.partition, after: pass.cursor ??= "", before: undefined, limit }
    })
    this.isReading = true
    reads.insist({ isOpen: true }, store.scan(ranges), (pages) => {
      this.isReading = false
      chosen.forEach((epoch, i) => epoch.isOpen && this.take(epoch, pages[i]!, now))
    })
  }

  private take(epoch: Epoch, { hasMore, rows }: Page, now: number): void {
    const { site: { tasks }, table } = this
    const pass = this.passOf(epoch)
    for (const [key, value] of rows) {
      if (timeOf(key) > now) {
        epoch.due[table] = Math.min(epoch.due[table], timeOf(key))
        pass.cursor = undefined
        return
      }
      if (this.budget < 1) return
      pass.cursor = key
      if (pass.unfinished.has(key)) continue
      this.budget--
      pass.unfinished.add(key)
      tasks.guard(() => this.begin(epoch, key, value))
    }
    if (!hasMore) pass.cursor = undefined
  }

  private begin(epoch: Epoch, key: string, value: Uint8Array): void {
    const { site: { tasks }, table } = this
    const onEnd = (isDone: boolean): void => {
      this.passOf(epoch).ended.push(key)
      if (!isDone) epoch.due[table] = Math.min(epoch.due[table], tasks.timeOfDay() + retryMillis)
    }
    let row: A
    try {
      row = this.layout.decode(value)
    } catch (error) {
      return epoch.setAside(table, key, value, error, () => onEnd(true))
    }
    this.onDue(epoch, key, row, onEnd)
  }
}
