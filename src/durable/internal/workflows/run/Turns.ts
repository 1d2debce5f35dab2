/**
 * The order in which a body gets its results. If a signal and a timer have both arrived, only that order says which of them has
 * won their race. So the history records each hand-out as a turn, and a replay takes the same turns.
 *
 * A turn is taken only when the body has asked for all that it had asked for by then in the first run. A branch that is slower
 * this time therefore still finds its place.
 */
import type { History, Trace } from "./History.js"

export class Turns {
  /** The number of turns that this run has taken. */
  taken = 0
  /** The number of turns of earlier runs. */
  readonly recorded: number
  private readonly asked = new Set<string>()
  private readonly passed = new Set<string>()
  /** The recorded work that the body has perhaps not asked for, with the earliest question last. */
  private expected: Array<Trace>
  /** The same for its compensations and finalizers. */
  private final: Array<Trace>

  constructor(private readonly history: History) {
    const all = history.expected.toSorted((a, b) => b.asked - a.asked || b.position - a.position)
    this.recorded = history.turns.length
    this.expected = all.filter(({ isFinal }) => isFinal !== true)
    this.final = all.filter(({ isFinal }) => isFinal === true)
  }

  get isReplaying(): boolean {
    return this.taken < this.recorded || this.missing !== undefined
  }

  onAsked(key: string): void {
    if (this.expected.length + this.final.length > 0) this.asked.add(key)
  }

  /** True if the turn of this key is over, so that a further question for it needs none. */
  hasPassed(key: string): boolean {
    return this.passed.has(key)
  }

  private firstUnasked(list: Array<Trace>): Trace | undefined {
    while (list.length > 0 && this.asked.has(list.at(-1)!.key)) list.pop()
    return list.at(-1)
  }

  /** Recorded work that the body should have asked for by now. */
  get missing(): Trace | undefined {
    const first = this.firstUnasked(this.expected)
    return first !== undefined && first.asked <= this.taken ? first : undefined
  }

  /** Recorded work that its compensations should ask for before they begin any other. */
  get missingFinal(): Trace | undefined {
    return this.firstUnasked(this.final)
  }

  /** All recorded work that the body has not asked for. */
  get unasked(): ReadonlyArray<Trace> {
    return this.expected.filter(({ key }) => !this.asked.has(key)).toReversed()
  }

  /** The key of the turn that can be taken now. */
  get next(): string | undefined {
    return this.missing === undefined ? this.history.turns[this.taken]?.key : undefined
  }

  take(): void {
    this.passed.add(this.history.turns[this.taken++]!.key)
  }

  /** Gives up this part of the work that the body has not asked for. */
  skip(isSkipped: (trace: Trace) => boolean): void {
    this.expected = this.expected.filter((one) => !isSkipped(one))
    this.final = this.final.filter((one) => !isSkipped(one))
  }
}
