/** How a run leaves the memory while its execution goes on: it has waited long enough, or its host gives up the partition. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Durations from "../../../../time/Durations.js"
import { Resume } from "../execution/declaration.js"
import { invariant } from "../run/phases.js"
import { idleMillis, minIdleMillis } from "./decisions.js"
import { done, type Move, moved, type Moves } from "./Moves.js"

/** What a waiting run takes beside its history. */
const runBytes = 32_768

/** Whether such a branch gets further before its run leaves the memory depends on time, which a model check does not count. */
const busyBranch =
  "waits for a signal, a durable sleep or a child, while its body uses a service outside of an activity. " +
  "Move that into an Activity"

/** Ends the run and keeps its job, so that the next host replays the history and goes on. */
export const moveOn = (moves: Moves): Move =>
  moves.rest({ status: "running", waits: moves.waits, failure: "", leaves: false }, moved)

/** Keeps a waiting run in memory for a while, so that a series of signals or children needs no series of replays. */
export const idle = (moves: Moves): Move => {
  const { history, mode, questions, reports, setup: { engine, place } } = moves.run
  const isEvicted = moves.quiet?.isEvicted === true
  const millis = idleMillis(engine.settings.suspendAfter, history.length, {
    isFailing: reports.trouble !== undefined,
    isMainWaiting: questions.ofMain !== undefined,
    mustLeave: place.isLeaving || isEvicted
  })
  const left = mode.patience(millis) - moves.quietMillis
  if (left <= 0) return suspend(moves)
  const announcement = moves.announce()
  if (announcement !== undefined) return announcement
  if (!isEvicted) engine.waiting.add(moves, runBytes + 2 * history.bytes)
  return moves.pause(left)
}

/** Ends the run and its job. The actor keeps the waits, and starts a new job when one of them has a result. */
const suspend = (moves: Moves): Move => {
  const { body, run, run: { isRunning, mode, questions, setup: { engine, link } }, waits } = moves
  invariant(!run.isWorking && !link.hasWrites, "it leaves the memory with a working activity or an unstored entry")
  const endless = body.time.unnamedWait
  invariant(endless === undefined, `it must not leave the memory, because nothing would end its wait for ${endless}`)
  const fields = { status: "waiting", waits, failure: "", leaves: true } as const
  const raceMillis = mode.patience(Math.max(engine.settings.suspendAfter, minIdleMillis))
  if (isRunning && run.races.open.size > 0 && raceMillis > 0) {
    const leave = (): Move => Effect.map(moves.rest(fields, done), (verdict) => verdict ?? { _tag: "Again" })
    const stay: Move = Effect.succeed({ _tag: "Stay" })
    return moves.announce() ?? Effect.flatMap(endRaces(moves, raceMillis), (hasEnded) => hasEnded ? leave() : stay)
  }
  // the body goes on while the actor answers, and nothing would wake the execution for what it does meanwhile
  const resumeIfChanged = Effect.suspend(() => {
    const hasEnded = isRunning ? body.exit !== undefined : run.phase._tag === "Ended"
    const isChanged = hasEnded || questions.held.size > 0 || link.hasWrites || moves.waits.join() !== waits.join()
    return isChanged ? Effect.andThen(link.line.ask(new Resume({ force: false })), done) : done
  })
  return Effect.flatMap(mode.requireRest(busyBranch), () => moves.rest(fields, resumeIfChanged))
}

/**
 * Abandons the waiting branches of durable races, and returns whether the body ends with them in time. Otherwise a branch waits
 * for a promise, which the engine cannot see, and the race must stay in memory.
 */
const endRaces = Effect.fnUntraced(function*({ body, run }: Moves, millis: number) {
  const deadline = run.setup.now() + millis
  body.abandonWaits()
  while (body.exit === undefined) {
    const left = deadline - run.setup.now()
    if (left <= 0) return false
    run.isDirty = false
    yield* Effect.raceFirst(run.nextChange, Durations.sleep(left))
  }
  return body.exit._tag === "Failure" && Cause.hasInterrupts(body.exit.cause)
})
