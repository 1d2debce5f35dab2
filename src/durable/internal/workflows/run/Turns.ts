/**
 * The order in which a body gets its results. If a signal and a timer have both arrived, only that order says which of them has
 * won their race. So the history records each hand-out as a turn, and a replay takes the same turns.
 *
 * A turn is taken only when the body has asked for all that it had asked for by then in the first run. A branch that is slower
 * this time therefore still finds its place.
 */
import { type History, isSleep, type TakenTurn } from "./History.js"

export class Turns {
  /** The number of turns that this run has taken. */
  taken = 0
  /** The number of turns of earlier runs. */
  readonly recorded: number
  private readonly asked = new Set<string>()
  private readonly passed = new Set<string>()
  /** The recorded turns that the body has perhaps not asked for, with the earliest question last. */
  private readonly expected: Array<TakenTurn>

  constructor(private readonly history: History) {
    this.recorded = history.turns.length
    this.expected = [...history.turns.filter(({ key }) => !isSleep(key)), ...history.freshPatches]
      .sort((a, b) => a.asked - b.asked).toReversed()
  }

  get isReplaying(): boolean {
    return this.taken < this.recorded || this.missing !== undefined
  }

  onAsked(key: string): void {
    if (this.expected.length > 0) this.asked.add(key)
  }

  /** True if the turn of this key is over, so that a further question for it needs none. */
  hasPassed(key: string): boolean {
    return this.passed.has(key)
  }

  /** Recorded work that the body should have asked for by now. */
  get missing(): TakenTurn | undefined {
    const { asked, expected } = this
    while (expected.length > 0 && asked.has(expected.at(-1)!.key)) expected.pop()
    const first = expected.at(-1)
    return first !== undefined && first.asked <= this.taken ? first : undefined
  }

  /** All recorded work that the body has not asked for. */
  get unasked(): ReadonlyArray<TakenTurn> {
    return this.expected.filter(({ key }) => !this.asked.has(key)).toReversed()
  }

  /** The key of the turn that can be taken now. */
  get next(): string | undefined {
    return this.missing === undefined ? this.history.turns[this.taken]?.key : undefined
  }

  take(): void {
    this.passed.add(this.history.turns[this.taken++]!.key)
  }

  /** Gives up the work that the body has not asked for. */
  skipUnasked(): void {
    this.expected.length = 0
  }
}
