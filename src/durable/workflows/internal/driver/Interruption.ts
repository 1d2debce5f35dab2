/**
 * How a run waits once its execution is interrupted, or a branch has failed. Work that has begun must finish, because nothing else
 * would register its compensation. `Run.isWanted` and `Run.isAllowed` keep the body from any other work.
 */
import * as Effect from "effect/Effect"
import { entryOf, isChild, keys, signalSources } from "../execution/data.js"
import { interruptedExit } from "../exits.js"
import { forInterruption } from "./decisions.js"
import { moveOn } from "./leaving.js"
import type { Move, Moves } from "./Moves.js"

/** A run asks this often whether its items are still with their workers. */
const withdrawalMillis = 2_000

export class Interruption {
  /** True if it has overruled a stop. The fiber that has asked for that stop waits until the body is closed. */
  hasOverruled = false
  private deadline: number | undefined = undefined
  private nextWithdrawal = -Infinity

  constructor(private readonly moves: Moves) {}

  /** The rest of the time that retries and concurrent branches get. The first reading begins it. */
  private millisLeft(): number {
    const now = this.moves.run.setup.now()
    this.deadline ??= now + this.moves.run.setup.engine.settings.replayTimeout
    return this.deadline - now
  }

  /** Drops the run's stop, so that the activities which must finish can begin. */
  overruleStop(): Move {
    this.moves.run.stop = undefined
    this.hasOverruled = true
    return Effect.void
  }

  /** Waits for working activities. A retry that succeeds soon is still compensated, and later ones are ended. */
  awaitActivities(most = Infinity): Move {
    const { moves, moves: { run: { retries } } } = this
    if (retries.isEmpty) return moves.pause(most)
    const left = this.millisLeft()
    if (left > 0) return moves.pause(Math.min(left, most))
    retries.end()
    return moves.pause(most)
  }

  /**
   * Waits for the activities of a body that was given up, and then ends the run. Their timeouts have ended with that body, so one
   * that outlasts them all begins again in the next run, which has them.
   */
  awaitSiblings(): Move {
    const { body: { time: { lastDeadline } }, run, run: { mode, setup: { now } } } = this.moves
    const left = lastDeadline === -Infinity
      ? Infinity
      : mode.patience(Math.max(lastDeadline - now(), this.millisLeft()))
    return run.isWorking && left > 0 ? this.awaitActivities(left) : Effect.succeed({ _tag: "Again" })
  }

  /** Closes the body when none of its work can still succeed. */
  close(): Move {
    const { moves, moves: { body, run, run: { setup: { place } } } } = this
    const hasItems = run.history.ending === undefined && run.items.size > 0
    const left = run.hasConcurrentWait && !hasItems ? run.mode.patience(this.millisLeft()) : 0
    switch (forInterruption({ hasItems, isLeaving: place.isLeaving, mayWork: left > 0 })) {
      case "move":
        return moveOn(moves)
      case "await items":
        return this.awaitItems(Effect.flatMap(run.withdrawItems, () => run.setup.link.catchUp))
      case "await branch":
        return moves.pause(left)
      case "close":
        return body.close(true)
    }
  }

  /** The keys of the running children for which an interrupted body waits. */
  get children(): ReadonlyArray<string> {
    const { course, history: { ending, results, started }, postponement } = this.moves.run
    if (course !== "interrupted" || ending !== undefined) return []
    return postponement.awaited.filter((key) => isChild(key) && started.get(key) === true && !results.has(key))
  }

  /** Tells those children to end. Returns undefined if all have been told. */
  cancelChildren(): Move | undefined {
    const { history: { cancelled }, setup: { link } } = this.moves.run
    for (const name of this.children) if (!cancelled.has(name)) link.add(entryOf("cancel", { name }))
    return link.hasWrites ? this.moves.write() : undefined
  }

  /** Ends the items that a failed branch has cancelled. One that no worker has gets an interruption as its result. */
  endCancelledItems(): Move | undefined {
    const { course, history: { cancelled }, items, setup: { link, place } } = this.moves.run
    const open = course === "open" && cancelled.size > 0 ? [...items].filter(([key]) => cancelled.has(key)) : []
    if (open.length === 0) return undefined
    if (place.isLeaving) return moveOn(this.moves)
    return this.awaitItems(Effect.forEach(open, ([key, withdraw]) =>
      Effect.map(withdraw, (isTaken) => {
        const name = key.slice(keys.deferred("").length)
        if (!isTaken) link.add(entryOf("signal", { name, value: interruptedExit, number: signalSources.body }))
      }), { discard: true }))
  }

  /** Withdraws the items that no worker has taken. A worker sends its result before it tells the queue. */
  private awaitItems(withdrawal: Effect.Effect<void>): Move {
    const { moves, moves: { run: { setup: { now, place } } } } = this
    const left = this.nextWithdrawal - now()
    if (left > 0) {
      place.releaseSlot()
      return moves.pause(left)
    }
    return Effect.map(withdrawal, () => {
      this.nextWithdrawal = now() + withdrawalMillis
    })
  }
}
