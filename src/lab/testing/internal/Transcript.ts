/** The record of a run: always a hash, and optionally a trace. */

/**
 * One entry of a trace: a fiber had its turn (`turn`), was interrupted between two operations (`cut`), was delayed
 * (`stall`), or logged a line (`log`).
 *
 * @since 0.1.0
 * @category models
 */
export interface Entry {
  /** Virtual milliseconds from the start of the run. */
  readonly millis: number
  /**
   * The fiber: its number in the order of first appearance, and its innermost span or its actor, for example `#3
   * transfer`.
   */
  readonly who: string
  readonly what: "turn" | "cut" | "stall" | "log"
  readonly text: string
}

export class Transcript {
  readonly entries: Array<Entry> = []
  private high = 0x811c9dc5
  private low = 0x9e3779b9

  /** Adds an integer to the hash. */
  mix(word: number): void {
    this.high = Math.imul(this.high ^ word, 0x01000193)
    this.low = Math.imul(this.low ^ (this.high >>> 15) ^ word, 0x85ebca6b)
  }

  get hash(): string {
    const digits = (word: number) => (word >>> 0).toString(16).padStart(8, "0")
    return digits(this.high ^ (this.high >>> 16)) + digits(this.low ^ (this.low >>> 13))
  }
}
