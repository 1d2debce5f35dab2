/** One type of virtual actors at one node: its activations in all partitions, and the timer that lets idle ones sleep. */
import type { Cell } from "../../actor/internal/Cell.js"
import type { Children } from "../../actor/internal/Children.js"
import type { Definition } from "../../actor/internal/types.js"
import type { Site } from "./Site.js"
import type { Census, Declared } from "./types.js"

/** An idle actor sleeps after between one and one and a quarter times its `sleepAfter`. */
const sweepsPerPeriod = 4

/** The first sweep that finds an actor idle frees its fiber, which takes twice as much heap as the rest of it. */
const maxSweepMillis = 15_000

/** What a sweep needs of an activation. */
export interface Sleeper {
  /** Lets it sleep if no sweep has found it in use for this many. */
  sweep(idleSweeps: number): void
}

export class Kind {
  readonly definition: Definition
  /** The cells of the activations, in one list for each tenure. */
  readonly lists = new Set<Children<Cell>>()
  count = 0
  crashes = 0
  /** A singleton that has ended does not start by itself before this time. */
  restsUntil = -Infinity
  private isSweepDue = false

  constructor(private readonly site: Site, readonly declared: Declared) {
    const { handlers = {}, initial, messages, name } = declared
    this.definition = { name, messages, initial, handlers, stopping: undefined, afterBatch: undefined }
  }

  get census(): Census {
    let waiting = 0
    for (const cell of this.cells()) waiting += cell.mailbox.length - cell.notes
    return { type: this.declared.name, active: this.count, waiting, crashes: this.crashes }
  }

  onActivated(): void {
    this.count++
    this.sweepLater()
  }

  private sweepLater(): void {
    const { isSingleton, sleepMillis } = this.declared
    if (this.isSweepDue || this.count === 0 || isSingleton) return
    this.isSweepDue = true
    const sweeps = Math.max(sweepsPerPeriod, Math.ceil(sleepMillis / maxSweepMillis))
    this.site.after(Math.min(maxSweepMillis, sleepMillis / sweepsPerPeriod), () => {
      this.isSweepDue = false
      // the group of such a cell is its activation
      for (const cell of this.cells()) (cell.group as unknown as Sleeper).sweep(sweeps)
      this.sweepLater()
    })
  }

  private cells(): ReadonlyArray<Cell> {
    return [...this.lists].flatMap((list) => list.inStartOrder())
  }
}
