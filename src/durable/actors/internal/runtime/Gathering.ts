/**
 * Spaces small commits out while the scheduler has a backlog, because a commit costs as much as several steps. The time counts from
 * the last commit, so neither a rare step nor that of a slow handler waits.
 */

/** A commit of this size leaves, so that the store works on it while the node takes the next steps. */
const enoughSteps = 32
const intervalMillis = 30
/** It ends the wait also on a clock that stands still. */
const maxSlices = 6

export class Gathering {
  /** While it is true, a further slice is certain to follow. */
  isWaiting = false
  private steps = 0
  private slices = 0
  private committedAt = -Infinity

  constructor(private readonly now: () => number) {}

  onStep(): void {
    this.steps++
  }

  onSlice(hasBacklog: boolean): void {
    this.slices++
    this.isWaiting = hasBacklog && this.steps < enoughSteps && this.slices < maxSlices &&
      this.now() - this.committedAt < intervalMillis
  }

  onCommit(): void {
    this.steps = this.slices = 0
    this.committedAt = this.now()
  }
}
