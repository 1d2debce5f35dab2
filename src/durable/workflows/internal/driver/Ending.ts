/** How a run ends for a reason of its body: it closes the workflow and stores the outcome, or it halts without one. */
import * as Effect from "effect/Effect"
import { briefOf } from "../../../actors/internal/errors.js"
import { anyKey, entryOf, keys, plainPrefix } from "../execution/data.js"
import { hasFinalizers } from "../finalizers.js"
import { tellNeighbours } from "../neighbours.js"
import type { Outcome, Stop } from "../run/phases.js"
import { afterBody } from "./decisions.js"
import { done, fenced, maxWaits, type Move, type Moves } from "./Moves.js"

export class Ending {
  private hasForgottenTime = false

  constructor(private readonly moves: Moves) {}

  /** Closes the workflow if its body has ended, and nothing stops the run. Otherwise it returns undefined. */
  close(): Move | undefined {
    const { body, run } = this.moves
    if (!run.isRunning || body.exit === undefined) return undefined
    const facts = { hasFailed: body.exit._tag === "Failure", hasStoredEnding: run.history.ending !== undefined }
    const next = afterBody(run.course, facts, run.stop, body.stop)
    run.stop = next._tag === "Close" ? undefined : next
    return next._tag === "Close" ? body.close(next.isInterrupted) : undefined
  }

  /** Stores the last result together with the success of the workflow, if no finalizer could act on it before. */
  closeAhead(): Move | undefined {
    const { body: { exit }, run: { setup: { instance }, turns } } = this.moves
    return exit?._tag === "Success" && !turns.isReplaying && !hasFinalizers(instance.scope) ? this.close() : undefined
  }

  /** Gives the body some time to fail as it has in an earlier run, and then closes it with the stored failure. */
  awaitFailure(): Move {
    const { moves, moves: { body, run } } = this
    const left = run.mode.patience(run.setup.engine.settings.replayTimeout) - moves.quietMillis
    return left > 0 ? moves.pause(left) : body.close(false)
  }

  /** Stores the outcome, which ends the execution. */
  end(outcome: Outcome): Move {
    const { moves, moves: { body, run: { mode, origins, reports, setup: { actorId, link, origin, place } } } } = this
    // the report of a failure names entries by their positions
    if (link.hasWrites && !(outcome.status === "succeeded" && link.fitsWith(outcome.exit))) return moves.write()
    const all = outcome.status === "failed" ? body.compensations.report : undefined
    const report = all && (mode.forOperators(all) ?? { needsAttention: all.needsAttention })
    const end = link.end({ key: reports.key, ...outcome, ...report })
    return Effect.flatMap(tellNeighbours(origin.epoch.env, actorId, outcome, end), (isAccepted): Move => {
      if (isAccepted === null) return fenced
      if (isAccepted === undefined) return moves.write()
      // a repair of a failed execution repeats calls, which must be recognized
      for (const one of report === undefined ? origins : []) place.retire(one)
      return done
    })
  }

  /** Ends the run without an outcome, and tells the actor why. */
  halt(stop: Stop): Move {
    const { moves, moves: { run: { firstLength, history: { latest, results }, questions, reports } } } = this
    if (stop._tag === "Block") return moves.block(stop)
    if (stop._tag === "Again") return Effect.succeed(stop)
    if (this.forgetTime()) return moves.write()
    if (stop._tag === "Crash") {
      const text = `it has died of a defect, and is tried again: ${briefOf(stop.cause)}`
      return Effect.as(moves.report({ text, failing: reports.failed, isRetry: false }), stop)
    }
    const { failure, race } = stop
    const waits = race === undefined ? [] : questions.waits(maxWaits, race)
    // what would wake it has already come
    const arrivals = waits.map((key) => results.get(key)?.position ?? -1)
    if (Math.max(failure === "" ? latest.arrival : latest.resume, ...arrivals) >= firstLength) {
      return Effect.succeed({ _tag: "Again" })
    }
    if (failure === "") return moves.rest({ status: "waiting", waits: [anyKey], failure, leaves: true }, done)
    reports.onSuspended(failure)
    const failureKind = stop.isDefect === true ? "defect" : "error"
    const fields = { failure, failureKind, failing: reports.failed } as const
    return moves.rest({ status: "suspended", waits, leaves: true, ...fields }, done)
  }

  /** Ends the check of a deploy. Its `Line` refuses the rest until it has seen enough of the body. */
  endDryRun(): Move {
    const { moves, moves: { run: { stop }, waits } } = this
    if (stop?._tag === "Block") return moves.block(stop)
    return moves.rest({ status: "waiting", waits, failure: "", leaves: true }, done)
  }

  /**
   * Queues an entry that erases the last timer or reading of the time, and returns true if it has. If the Clock has made the body
   * fail, as a timeout does, the next run would otherwise fail in the same way.
   */
  private forgetTime(): boolean {
    const { body, run: { history, isRunning, setup: { link }, turns: { taken } } } = this.moves
    if (this.hasForgottenTime || !isRunning || body.exit?._tag !== "Failure" || body.hasSuspended) return false
    const last = history.turns[taken - 1]?.key ?? ""
    const name = last.startsWith(keys.deferred(plainPrefix)) ? last.slice(keys.deferred("").length) : ""
    this.hasForgottenTime = name !== "" || history.times.has(taken)
    if (this.hasForgottenTime) link.add(entryOf("forget", { name, number: taken }))
    return this.hasForgottenTime
  }
}
