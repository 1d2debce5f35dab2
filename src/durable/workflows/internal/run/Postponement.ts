/**
 * Lets running activities finish when a concurrent branch fails.
 *
 * Effect interrupts the other branches at once, and an interrupted step never registers its compensation. So the run gives its
 * body up: the activities go on, and the history takes back the turn that has led to the failure. The next run gets their
 * results first, registers their compensations, and only then gets that turn.
 */
import { entryOf, isSleep } from "../execution/data.js"
import { isSuccess } from "../exits.js"
import type { Bursts } from "./Bursts.js"
import type { History } from "./History.js"
import type { Question, Questions } from "./Questions.js"
import type { Setup } from "./Setup.js"
import type { Starts } from "./Starts.js"
import type { Turns } from "./Turns.js"

/** What a postponement needs of its run. */
interface Run {
  readonly bursts: Bursts
  readonly firstLength: number
  readonly history: History
  readonly isRunning: boolean
  readonly isWorking: boolean
  readonly questions: Questions
  readonly running: ReadonlyMap<string, { readonly nested: number }>
  readonly setup: Setup
  readonly starts: Starts
  readonly turns: Turns
  readonly unrecorded: ReadonlySet<string>
  wake(): void
}

export class Postponement {
  /** True if this run only lets its activities finish. Nothing else that its body does is recorded. */
  hasGivenUp = false

  constructor(private readonly run: Run) {}

  /** True while a postponed turn must wait, because an activity that had begun before it has not ended. */
  get isFinishing(): boolean {
    const { history, isWorking, questions, starts, unrecorded } = this.run
    if (history.postponed.size === 0) return false
    if (isWorking || unrecorded.size > 0) return true
    for (const question of questions.held) if (starts.has(question)) return true
    return false
  }

  /** Call it when the fiber that has asked for an activity is interrupted. Returns true if the activity must finish. */
  spares(question: Pick<Question, "key" | "occurrence" | "turn">): boolean {
    const { bursts, history, isRunning, setup: { isDry, link }, turns: { taken } } = this.run
    if (!isRunning || question.turn === null) return false
    if (this.hasGivenUp) return true
    if (!bursts.hasFailedBranch || !history.hasPresentRules || isDry === true) return false
    const last = history.turns[taken - 1]
    if (last === undefined || !this.mayHaveEffect(question) || !history.mayPostpone(taken)) return false
    link.add(entryOf("postpone", { name: last.key }))
    this.giveUp()
    return true
  }

  giveUp(): void {
    this.hasGivenUp = true
    this.run.turns.stop()
    this.run.wake()
  }

  /** An activity that waits for a signal, a timer or a child is cut off, as it is by an interruption. */
  private mayHaveEffect(question: Pick<Question, "key" | "occurrence" | "turn">): boolean {
    const { firstLength, history, running, starts, unrecorded } = this.run
    const { key } = question
    if (isSleep(key)) return false
    const own = running.get(key)
    if (own !== undefined) return own.nested === 0
    const result = history.results.get(key)
    if (result !== undefined) return isSuccess(result.exit)
    return unrecorded.has(key) ||
      (starts.has(question) && (history.starts.get(key)?.position ?? Infinity) < firstLength)
  }
}
