/**
 * Lets running activities, children and queue items end when a concurrent branch fails.
 *
 * Effect interrupts the other branches at once, and an interrupted step never registers its compensation. So the run gives its
 * body up: the activities go on, and the history takes back the turn that has led to the failure. The next run gets their
 * results first, registers their compensations, and only then gets that turn.
 *
 * A child or an item may never end by itself, so it is also cancelled. The next run waits for its end, and gets it only if it is
 * a success.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { SuspendOnFailure } from "../effectWorkflows.js"
import { entryOf, isChild, isItem, isSleep, keys } from "../execution/data.js"
import { isSuccess } from "../exits.js"
import type { Bursts } from "./Bursts.js"
import type { History, Result } from "./History.js"
import { holds } from "./holding.js"
import type { Question, Questions } from "./Questions.js"
import type { Setup } from "./Setup.js"
import type { Starts } from "./Starts.js"
import type { Turns } from "./Turns.js"

/** What a postponement needs of its run. */
interface Run {
  readonly awaitEnd: Effect.Effect<never>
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
  /** The children and queue items for which fibers of the body wait. */
  private readonly waits = new Set<{ readonly key: string }>()

  constructor(private readonly run: Run) {}

  /** True while a postponed turn must wait, because work that had begun before it has not ended. */
  get isFinishing(): boolean {
    const { history, isWorking, questions, starts, unrecorded } = this.run
    if (history.postponed.size === 0) return false
    if (isWorking || unrecorded.size > 0) return true
    for (const question of questions.held) if (starts.has(question)) return true
    return this.awaited.some((key) => history.cancelled.has(key))
  }

  /** The keys of the children and queue items that may still give the body a success. */
  get awaited(): ReadonlyArray<string> {
    const { postponed, results } = this.run.history
    return Array.from(this.waits, ({ key }) => key).filter((key) => {
      const result = results.get(key)
      return result === undefined || (isSuccess(result.exit) && !postponed.has(key))
    })
  }

  /** Wraps the body's wait for a child or a queue item. `hasBegun` says whether it may have been started or offered. */
  watch<A>(key: string, hasBegun: () => boolean, wait: Effect.Effect<A>): Effect.Effect<A> {
    const { run, waits } = this
    if (!run.history.hasPresentRules) return wait
    const own = { key }
    return Effect.acquireUseRelease(
      Effect.sync(() => waits.add(own)),
      () => wait,
      (_, exit) => {
        const isSpared = exit._tag === "Failure" && hasBegun() && this.cancels(key)
        waits.delete(own)
        return isSpared ? run.awaitEnd : Effect.void
      }
    )
  }

  /** Returns true if a failed branch has cut the wait for this key off, and the failure now waits for its end. */
  private cancels(key: string): boolean {
    const { bursts, history, isRunning, setup: { instance: { workflow }, link }, turns } = this.run
    if (!isRunning || !bursts.hasFailedBranch || !this.awaited.includes(key)) return false
    // such a failure only holds the execution, which must undo nothing
    if (Context.get(workflow.annotations, SuspendOnFailure) || holds(workflow, bursts.cause)) return false

    const last = history.turns[turns.taken - 1]?.key
    const isOwnTurn = last === key || (isChild(key) && last === keys.start(key.slice(keys.child("").length)))
    const isNew = !history.cancelled.has(key)
    if (!this.hasGivenUp && (isOwnTurn || !this.postpones(isNew))) return false
    if (isNew) link.add(entryOf("cancel", { name: key }))
    return true
  }

  /** True if a postponed turn lets this result pass. The end of cancelled work is of no use before that turn, unless it is a success. */
  lets(key: string, { exit, hasArrived }: Result): boolean {
    const { cancelled, postponed } = this.run.history
    if (postponed.has(key)) return !this.isFinishing
    // a timeout may have to end the activity for which that turn waits
    if (postponed.size === 0 || !hasArrived || isSleep(key)) return true
    if ((isChild(key) || isItem(key)) && isSuccess(exit)) return true
    return !cancelled.has(key) && !this.isFinishing
  }

  /** Call it when the fiber that has asked for an activity is interrupted. Returns true if the activity must finish. */
  spares(question: Pick<Question, "key" | "occurrence" | "turn">): boolean {
    const { bursts, history, isRunning } = this.run
    if (!isRunning || question.turn === null) return false
    if (this.hasGivenUp) return true
    return bursts.hasFailedBranch && history.hasPresentRules && this.mayHaveEffect(question) && this.postpones(false)
  }

  /**
   * True if a branch has failed in a way that a release can correct: with a defect that holds the execution, or before work that
   * the history has. The starts of the activities beside it then stay open, so that a later run finishes and compensates them.
   */
  get isFailureProvisional(): boolean {
    const { bursts, history, isRunning, setup: { instance: { workflow } }, turns } = this.run
    if (!isRunning || !bursts.hasFailedBranch || !history.hasPresentRules) return false
    return turns.isReplaying || holds(workflow, bursts.cause)
  }

  /** Takes the last turn back, and returns whether it could. That happens again only for further work, so it has an end. */
  private postpones(isForFurtherWork: boolean): boolean {
    const { history, setup: { isDry, link }, turns: { taken } } = this.run
    const last = history.turns[taken - 1]
    if (last === undefined || isDry === true || !history.mayPostpone(taken)) return false
    if (history.everPostponed.has(last.key) && !isForFurtherWork) return false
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
