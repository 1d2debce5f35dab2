/**
 * The batches that a PBFT member has executed without knowing the Schemas that decide them (`../upgrade/SchemaTags.ts`). Its state
 * may differ from that of the others from there on. So callers, readers and watchers see nothing of it until the next checkpoint,
 * which either has the digest of this state, or replaces it.
 *
 * @internal
 */
import type { Versioned } from "../batch.js"

export interface Guess {
  readonly index: number
  readonly before: Versioned<unknown>
  /** The last index of the checkpoint that settles it. */
  readonly until: number
}

export class Guesses {
  /** The first one before each checkpoint. A member executes at most two checkpoints ahead. */
  private open: ReadonlyArray<Guess> = []

  /** `checkpointAfter` returns the last index of the first checkpoint that covers an index. */
  constructor(private readonly checkpointAfter: (index: number) => number) {}

  get first(): Guess | undefined {
    return this.open[0]
  }

  add(index: number, before: Versioned<unknown>): void {
    const until = this.checkpointAfter(index)
    if (this.open.at(-1)?.until !== until) this.open = [...this.open, { index, before, until }]
  }

  /** Call it before the node executes the batch at this index. It may have done so before, from a state that was replaced. */
  forgetFrom(index: number): void {
    if (this.open.length > 0) this.open = this.open.filter((guess) => guess.index < index)
  }

  /** The node has the state of the stable checkpoint that ends at this index. */
  settle(index: number): void {
    this.open = this.open.filter((guess) => guess.index > index)
  }
}
