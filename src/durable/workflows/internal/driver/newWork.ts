/** What a run does behind the end of its history: it gives arrived results their turns, and lets activities, clocks and children begin. */
import * as Effect from "effect/Effect"
import { describeKey, entryOf } from "../execution/data.js"
import type { Question } from "../run/Questions.js"
import { beforeStart, forArrivals, forRequests } from "./decisions.js"
import { takeRowsBefore } from "./inbox.js"
import type { Move, Moves } from "./Moves.js"

/** Returns undefined if there is no new work. */
export const beginWork = (moves: Moves): Move | undefined => {
  const { body: { time }, run, run: { course, history, questions, setup: { isDry = false, link, place }, starts } } =
    moves
  if (run.stop?._tag === "Suspend") return beginRivals(moves, run.stop.race)
  if (run.stop !== undefined || (run.isRunning && history.ending !== undefined)) return undefined
  // a force that this replay has not needed must not excuse a later release
  if (history.maySkip && !link.hasWrites) {
    link.add(entryOf("skip", { number: Number.MAX_SAFE_INTEGER }))
    return moves.write()
  }
  starts.cutUnreached(run.isEnding)
  const { shortage } = run
  const isFull = shortage !== undefined
  const isInterrupted = course === "interrupted"
  const block = () =>
    Effect.sync(() => {
      run.stop = { _tag: "Block", cause: shortage!, isInterruptible: !isInterrupted }
    })

  const arrived = questions.takeUnclaimed(run.isAllowed)
  const hasDueSleep = time.hasDue
  const arrivals = forArrivals({ hasResults: arrived.length > 0, hasDueSleep, isFull, isInterrupted })
  if (arrivals === "block") return block()
  for (const { key, turn } of arrived) link.add(entryOf("received", { name: key, turn }))
  if (arrivals === "end sleeps") return Effect.sync(() => time.endDue())
  time.recordDue()

  // a host that is leaving begins no activity. A clock or a child is only an entry
  const mayBegin = ({ key, kind }: Question) => kind === "write" || !(place.isLeaving || run.isUnderWay(key))
  const requests = [...questions.held].filter((one) => run.isWanted(one) && mayBegin(one))
  if (requests.length === 0) return undefined
  const recorded = requests.filter((one) => starts.has(one))
  const choice = forRequests({ hasRecordedStart: recorded.length > 0, isFull, isDry })
  if (choice === "block") return block()
  if (choice === "none") return undefined
  const chosen = choice === "recorded" ? recorded : starts.fitting(requests.slice(0, run.room), run.roomInBytes)
  const hasNewTurns = arrived.length > 0 || hasDueSleep
  return (hasNewTurns ? undefined : takeRowsBefore(moves, chosen)) ?? start(moves, chosen, hasNewTurns)
}

/** Lets the clocks and children begin that may still win the race of a suspended branch. */
const beginRivals = (moves: Moves, race: string | undefined): Move | undefined => {
  const { run, run: { questions } } = moves
  if (race === undefined || run.shortage !== undefined) return undefined
  const next = [...questions.held].find((one) =>
    one.kind === "write" && one.turn?.races?.[0] === race && run.isWanted(one)
  )
  return next && moves.progress(() => questions.answer(next, undefined))
}

/** Stores the starts of this work, or lets it begin if they are stored. */
const start = (moves: Moves, chosen: ReadonlyArray<Question>, hasNewTurns: boolean): Move => {
  const { body: { time }, run, run: { questions, setup: { link, place }, starts } } = moves
  const activities = chosen.filter(({ kind }) => kind === "activity").map(({ key }) => key)
  const hasActivities = activities.length > 0
  const suspects = place.isSuspect && hasActivities ? [...run.running.keys(), ...activities] : []
  const attempting = suspects.slice(0, 8).map(describeKey).join(", ")
  // a result that is waiting for its turn may end the race in which such an activity would begin
  for (const one of hasNewTurns ? [] : chosen) starts.record(one)
  const isAnnounced = run.isActive && link.urgent === 0 && attempting === moves.attempting
  // a timeout around a series of activities must not begin again at each crash
  const hasNewEntries = time.persist("lasting") || hasNewTurns
  const facts = { hasActivities, hasNewEntries, isAnnounced, isBehind: link.isBehind, isWorking: run.isWorking }
  switch (beforeStart(facts)) {
    case "write":
      if (hasActivities) moves.attempting = attempting
      return moves.write()
    case "catch up":
      return link.catchUp
    case "start":
      return moves.progress(() => chosen.forEach((question) => questions.answer(question, undefined)))
  }
}

/** Lets the running activities of a body that was given up begin their own activities, clocks and children. */
export const beginInActivities = (moves: Moves): Move | undefined => {
  const { run, run: { questions, setup: { place } } } = moves
  if (place.isLeaving || run.shortage !== undefined) return undefined
  const next = [...questions.held].find(({ isInActivity, key }) => isInActivity && !run.isUnderWay(key))
  return next && moves.progress(() => questions.answer(next, undefined))
}

/** Stores the start of an activity together with the result before it. All other work waits until that result is durable. */
export const beginAhead = (moves: Moves): Move | undefined => {
  const { questions: { held, ofMain }, starts } = moves.run
  const isOnlyRequest = ofMain !== undefined && held.size === 1 && held.has(ofMain)
  return isOnlyRequest && starts.lacks(ofMain) ? beginWork(moves) : undefined
}
