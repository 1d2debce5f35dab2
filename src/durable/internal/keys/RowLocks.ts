/** Lets the users of a row of one partition take turns. Each reads the row after the commit of the one before. */
import { Ring } from "../../../actor/internal/Ring.js"
import type { Table } from "../../../protocols/durable-actors/Rows.js"
import type { Epoch } from "../runtime/Epoch.js"

export class RowLocks {
  private readonly held = new Map<string, Ring<() => void>>()

  constructor(private readonly epoch: Epoch) {}

  /** Takes a lock, and then reads the rows that `keys` returns. An undefined key has no row. */
  hold(
    table: Table,
    name: string,
    keys: () => ReadonlyArray<string | undefined>,
    use: (values: ReadonlyArray<Uint8Array | undefined>, release: () => void) => void
  ): void {
    const lock = `${table}/${name}`
    const release = (): void => {
      const next = this.held.get(lock)?.shift()
      if (next === undefined) this.held.delete(lock)
      else this.epoch.env.tasks.soon(() => this.epoch.isOpen && this.epoch.env.tasks.guard(next, this.epoch))
    }
    const read = (): void => {
      const all = keys()
      const values = all.map((): Uint8Array | undefined => undefined)
      let left = all.filter((key) => key !== undefined).length
      if (left === 0) use(values, release)
      all.forEach((key, i) =>
        key !== undefined && this.epoch.get(table, key, (value) => {
          values[i] = value
          if (--left === 0) use(values, release)
        })
      )
    }
    const waiting = this.held.get(lock)
    if (waiting !== undefined) return waiting.push(read)
    this.held.set(lock, new Ring())
    read()
  }
}
