/** The number of kept states in one partition. It is not stored, so the owner counts the rows. */
import type { Epoch } from "../partition/Epoch.js"
import { keptPrefix } from "../rows/rowKeys.js"
import { countRows } from "../stores/listings.js"
import { afterAllKeys } from "../stores/types.js"

export class Census {
  /** The result of the last count, and what steps have added since that began. */
  private stored: number | undefined = undefined
  private added = 0
  private isOutdated = true
  private isCounting = false

  constructor(private readonly epoch: Epoch) {}

  /** A count can take seconds, and steps do not wait for it. So the limit can be passed by what they keep meanwhile. */
  get isFull(): boolean {
    return !this.isOutdated && this.stored !== undefined &&
      this.stored + this.added >= this.epoch.env.settings.maxKeptStates
  }

  /** Call it when a step has been submitted that adds copies, or with a negative number, deletes some. */
  add(count: number): void {
    this.added += count
    if (count > 0 && this.isOutdated && !this.isCounting) this.count()
  }

  /** Call it when an operator has deleted an unknown number of copies. */
  invalidate(): void {
    this.isOutdated = true
  }

  private count(): void {
    const { epoch, epoch: { env: { reads, settings, store }, partition } } = this
    const range = { table: "actors", partition, after: keptPrefix(""), before: keptPrefix("") + afterAllKeys } as const
    this.stored = undefined
    this.added = 0
    this.isOutdated = false
    this.isCounting = true
    const onCount = (count: number): void => {
      this.stored = count
      this.isCounting = false
    }
    // the rows of the steps so far must be in the store first
    epoch.step({ onCommitted: () => reads.insist(epoch, countRows(store, range, 2 * settings.maxKeptStates), onCount) })
  }
}
