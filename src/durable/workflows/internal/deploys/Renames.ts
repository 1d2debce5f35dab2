/**
 * Blocks an execution that has waited for a signal, and whose body now waits for another one in its place, as after the renaming
 * of a deferred. It would otherwise ignore its signal, and wait forever or time out. Real runs and the check of a deploy share this.
 */
import * as Effect from "effect/Effect"
import { type Move, moved, type Moves } from "../driver/Moves.js"
import { describeKey, isSignal } from "../execution/data.js"
import { divergence } from "../run/divergences.js"

export class Renames {
  /** The signals for which the last run has waited, and this one has not. */
  private readonly lost: Set<string>
  /** The activities that begin again. They may have been the ones that waited, and need not do so again. */
  private readonly unfinished: ReadonlyArray<string>

  constructor(private readonly moves: Moves) {
    const { history, setup: { earlier: { waits = [] } } } = moves.run
    this.lost = new Set(history.maySkip ? [] : waits.filter(isSignal))
    this.unfinished = [...history.starts.keys()]
  }

  /** Call it behind the end of the history, before the body gets any further result. Returns undefined if the run may go on. */
  check(): Move | undefined {
    const { lost, moves, moves: { run, run: { mode, questions, setup: { earlier: { waits = [] }, engine, place } } } } =
      this
    if (lost.size === 0) return undefined
    const present = questions.waits(Infinity)
    for (const key of present) lost.delete(key)
    if (this.hasGotFurther) lost.clear()
    const [missing] = lost
    const other = present.find((key) => isSignal(key) && !waits.includes(key))
    if (missing === undefined || other === undefined || questions.held.size > 0) return undefined

    const exchange = moves.exchange()
    if (exchange !== undefined) return exchange
    if (run.isWorking) return moves.pause()
    // a write has made the actor forget the waits, and the next run needs them too
    const keepWaits = (next: Move) => moves.rest({ status: "running", waits, failure: "", leaves: false }, next)
    if (place.isLeaving) return keepWaits(moved)
    // a concurrent branch may still ask for it
    const left = mode.patience(engine.settings.replayTimeout) - moves.quietMillis
    if (left > 0) return moves.pause(left)
    const cause = `wait for ${describeKey(missing)}, but the body now waits for ${describeKey(other)} ` +
      "instead. Deploy the code that it has started with, and make the change with a version or a patch. After a " +
      "resume with force it waits for the new name, and ignores a signal that has the old one"
    return keepWaits(Effect.suspend(() => moves.block(divergence(cause))))
  }

  /** True if something has happened that may have ended the old waits. */
  private get hasGotFurther(): boolean {
    const { course, history, isRunning, turns } = this.moves.run
    return !isRunning || course !== "open" || this.unfinished.some((key) => !history.starts.has(key)) ||
      history.turns.slice(turns.recorded).some(({ key }) => history.results.get(key)?.hasArrived)
  }
}
