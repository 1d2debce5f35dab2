/** The record of a run: always a hash, and optionally a trace. */

const changes = [
  "start",
  "ready",
  "fail",
  "stop",
  "kill",
  "pause",
  "resume",
  "wipe",
  "damage",
  "skew",
  "disk",
  "link",
  "lie"
] as const

/** The kinds of changes of a node. */
export type Change = typeof changes[number]

export const isChange = (what: string): what is Change => changes.includes(what as Change) // only compared

/**
 * One entry of a trace: a fiber had its turn (`turn`), was interrupted between two operations (`cut`), was delayed
 * (`stall`), or logged a line (`log`). With `Nodes`, it can also be the `send`, `receive` or `loss` of a message, or
 * the kind of an event of a node.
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
  readonly what: "turn" | "cut" | "stall" | "log" | "send" | "receive" | "loss" | Change
  readonly text: string
  /** The node at which it happened. Absent for the test itself. */
  readonly node?: string | undefined
  /** For `receive` and `loss`: the index of the entry `send`. */
  readonly sent?: number | undefined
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
