/**
 * The simulated disk of a node. One flush at a time writes the frames, in order. A crash keeps the flushed frames and a
 * prefix of the flush in progress. A faulty disk can report a flush as done and lose it in a crash, unless a later
 * flush really succeeded.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import { chance } from "../../../core/Choice.js"
import type { Durable, Vocabulary } from "../../../core/Protocol.js"

type Frame<P extends Vocabulary> = ReadonlyArray<P["record"]>

/** @internal */
export class Disk<P extends Vocabulary> {
  /** The state that results from the records on the disk. */
  contents: P["durable"]
  /** The frames that are written but not flushed. The first `inFlight` of them are being flushed. */
  private frames: Array<Frame<P>> = []
  private inFlight = 0
  private isLying = false
  /** The contents before the first lost flush, or `undefined` if no flush was lost. */
  private truth: { readonly contents: P["durable"] } | undefined
  private readonly lost: Choice
  private readonly latency: Choice
  private readonly slow: Choice
  private readonly survivors: Choice

  constructor(private readonly durable: Durable<P> | undefined, choice: Choice) {
    this.contents = durable?.empty
    this.latency = choice.fork("latency")
    this.slow = choice.fork("slowDisk")
    this.survivors = choice.fork("survivors")
    this.lost = choice.fork("lostFlush")
  }

  /** Returns whether there are frames to flush and no flush is in progress. */
  get isReady(): boolean {
    return this.inFlight === 0 && this.frames.length > 0
  }

  write(frame: Frame<P>): void {
    this.frames.push(frame)
  }

  /** Starts to flush all written frames. Returns the duration in microseconds. */
  begin(mayBeSlow: boolean, mayLie: boolean): number {
    this.inFlight = this.frames.length
    this.isLying = mayLie && chance(this.lost, "lostFlush")
    const extra = mayBeSlow && chance(this.slow, "slowDisk") ? this.slow.below(100_000, "slow") : 0
    return 100 + this.latency.below(2_000, "write") + extra
  }

  /** Ends the flush. Returns the number of flushed frames. */
  end(): number {
    const count = this.inFlight
    this.inFlight = 0
    this.truth = this.isLying ? this.truth ?? { contents: this.contents } : undefined
    this.keep(count)
    if (count < this.frames.length) this.frames = this.frames.slice(count)
    else while (this.frames.length > 0) this.frames.pop()
    return count
  }

  /** Flushes all written frames in no time. Returns their number. */
  writeThrough(): number {
    this.inFlight = this.frames.length
    return this.end()
  }

  /** Handles a crash. Returns how many frames of the flush in progress are on the disk. */
  crash(): number {
    if (this.truth !== undefined) this.contents = this.truth.contents
    this.truth = undefined
    const survived = this.survivors.below(this.inFlight + 1, "survivors")
    this.keep(survived)
    this.frames = []
    this.inFlight = 0
    return survived
  }

  /** Erases the disk. */
  lose(): void {
    this.contents = this.durable?.empty
  }

  private keep(count: number): void {
    if (this.durable === undefined) return
    let { contents } = this
    for (let i = 0; i < count; i++) {
      for (const record of this.frames[i]!) contents = this.durable.fold(contents, record)
    }
    this.contents = contents
  }
}
