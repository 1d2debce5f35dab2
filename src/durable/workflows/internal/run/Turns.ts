/**
 * The order in which a body gets its results. If a signal and a timer have both arrived, only that order says which of them has
 * won their race. So the history records each hand-out as a turn, and a replay takes the same turns.
 *
 * A turn is taken only when the body has asked for all that it had asked for by then in the first run. A branch that is slower
 * this time therefore still finds its place. The turns of compensations wait until the body has ended.
 */
import type { Cue, History, Trace } from "./History.js"

export class Turns {
  /** The number of turns that this run has taken. */
  taken = 0
  /** The number of turns of earlier runs. It includes those of compensations once they have begun. */
  recorded: number
  private readonly recordedInAll: number
  private isEnding = false
  private isStopped = false
  private readonly asked = new Set<string>()
  private readonly passed = new Set<string>()
  /** The recorded work that the body has perhaps not asked for, with the earliest question last. */
  private expected: Array<Trace>
  /** The same for its compensations and finalizers. */
  private final: Array<Trace>
  /** What the body has done with its Clock, with the earliest last. */
  private readonly cues: Array<Cue>

  /** The keys of the recorded work that an operator has let the body leave aside. */
  private readonly aside: Set<string>

  constructor(private readonly history: History, private readonly isStartReached: (key: string) => boolean) {
    const { aside, expected } = history.work
    const all = expected.toSorted((a, b) => b.asked - a.asked || b.position - a.position)
    this.aside = aside
    this.recorded = history.turnsOfBody
    this.recordedInAll = history.turns.length
    this.expected = all.filter(({ isFinal }) => isFinal !== true)
    this.final = all.filter(({ isFinal }) => isFinal === true)
    this.cues = history.cues.toSorted((a, b) => a.asked - b.asked).toReversed()
  }

  beginEnding(): void {
    this.isEnding = true
    this.recorded = this.recordedInAll
    this.expected = this.final
    this.final = []
  }

  /** No further turn is taken in this run. */
  stop(): void {
    this.isStopped = true
  }

  get isReplaying(): boolean {
    return this.taken < this.recorded || this.missing !== undefined || this.cue !== undefined
  }

  /** Returns true if the body had left this work aside. Later replays must then ask for it again. */
  onAsked(key: string): boolean {
    if (this.expected.length + this.final.length > 0) this.asked.add(key)
    return this.aside.delete(key)
  }

  /** It is known only during a replay. */
  hasAsked(key: string): boolean {
    return this.asked.has(key)
  }

  /** True if the turn of this key is over, so that a further question for it needs none. */
  hasPassed(key: string): boolean {
    return this.passed.has(key)
  }

  private isReached({ key, occurrence }: Trace): boolean {
    return occurrence === undefined ? this.asked.has(key) : this.isStartReached(key)
  }

  /** Recorded work that the body should have asked for by now. */
  get missing(): Trace | undefined {
    const { expected } = this
    while (expected.length > 0 && this.isReached(expected.at(-1)!)) expected.pop()
    const first = expected.at(-1)
    return first !== undefined && first.asked <= this.taken ? first : undefined
  }

  /** What the Clock must do before the next turn. */
  get cue(): Cue | undefined {
    const first = this.cues.at(-1)
    if (first === undefined || first.asked > this.taken) return undefined
    return this.isEnding || first.isFinal !== true || this.taken < this.history.turnsOfBody ? first : undefined
  }

  passCue(): void {
    this.cues.pop()
  }

  /** All recorded work that the body has not asked for. */
  get unasked(): ReadonlyArray<Trace> {
    return this.expected.filter((trace) => !this.isReached(trace)).toReversed()
  }

  /** The key of the turn that can be taken now. */
  get next(): string | undefined {
    const { history, isEnding, isStopped, taken } = this
    if (isStopped) return undefined
    const isFree = this.missing === undefined && this.cue === undefined && (isEnding || taken < history.turnsOfBody)
    return isFree ? history.turns[taken]?.key : undefined
  }

  take(): void {
    this.passed.add(this.history.turns[this.taken++]!.key)
  }

  /** Leaves aside all work that was asked for after this many turns. Returns the part that the body has asked for in this run. */
  leaveAside(from: number): ReadonlyArray<string> {
    const keys = [...this.expected, ...this.final].filter(({ asked }) => asked >= from).map(({ key }) => key)
    const earlier = this.history.work.expected.filter(({ asked, key }) => asked >= from && this.asked.has(key))
    for (const key of keys) if (!this.asked.has(key)) this.aside.add(key)
    this.skip(({ asked }) => asked >= from)
    return earlier.map(({ key }) => key)
  }

  /** Gives up this part of the work that the body has not asked for. */
  skip(isSkipped: (trace: Trace) => boolean): void {
    this.expected = this.expected.filter((one) => !isSkipped(one))
    this.final = this.final.filter((one) => !isSkipped(one))
  }
}
