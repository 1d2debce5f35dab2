/** What the driver does next, as pure functions of facts about its run. In each, the first rule that applies decides. */
import type { Course, Phase, Stop } from "../run/phases.js"

type Facts<Names extends string> = { readonly [Name in Names]: boolean }

/** Returns which list of moves applies. While the body is ahead, it has a result that is not durable yet. */
export const stageOf = (phase: Phase["_tag"], run: Facts<"hasGivenUp" | "isAhead" | "isDry" | "isReplaying">) => {
  if (run.isAhead) return "ahead"
  if (phase === "Closing") return "closing"
  if (run.hasGivenUp) return "finishing"
  if (run.isReplaying) return "replay"
  return run.isDry ? "dry run" : "new work"
}

/** Decides about signals, timers and children that have arrived, and about sleeps that are due. Each needs an entry for its turn. */
export const forArrivals = (run: Facts<"hasDueSleep" | "hasResults" | "isFull" | "isInterrupted">) => {
  if (!run.isFull) return "record"
  if (!run.isInterrupted && (run.hasResults || run.hasDueSleep)) return "block"
  // an interruption may be waiting for an activity that only this timeout ends
  return run.hasDueSleep ? "end sleeps" : "record"
}

/** Decides which of the activities, clocks and children that the body asks for may begin. */
export const forRequests = (run: Facts<"hasRecordedStart" | "isDry" | "isFull">) => {
  if (run.isDry) return run.isFull ? "block" : "none"
  // an activity whose start is recorded has got its room then
  if (run.hasRecordedStart) return "recorded"
  return run.isFull ? "block" : "those that fit"
}

/** Decides what must happen before they begin. `isAnnounced` says that the actor has stored their starts, and expects work. */
export const beforeStart = (
  run: Facts<"hasActivities" | "hasNewEntries" | "isAnnounced" | "isBehind" | "isWorking">
) => {
  if (run.hasNewEntries || (run.hasActivities && !run.isAnnounced)) return "write"
  // the unread entries may hold an interruption. The result of a working activity would bring them anyway
  return run.isBehind && !run.isWorking ? "catch up" : "start"
}

const yieldsToInterruption = (stop: Stop | undefined): boolean =>
  stop?._tag === "Suspend" || (stop?._tag === "Block" && stop.isInterruptible === true)

/** Decides whether the end of the body closes the workflow, or only stops this run. `own` is what its annotations ask for. */
export const afterBody = (
  course: Course,
  body: Facts<"hasFailed" | "hasStoredEnding">,
  stop: Stop | undefined,
  own: Stop | undefined
): Stop | { readonly _tag: "Close"; readonly isInterrupted: boolean } => {
  // an interruption does not undo a success, and it goes before a failure that follows it
  const isInterrupted = course === "interrupted" && (body.hasFailed || body.hasStoredEnding)
  if (stop !== undefined && !(isInterrupted && yieldsToInterruption(stop))) return stop
  if (own !== undefined && !isInterrupted && !body.hasStoredEnding) return own
  return { _tag: "Close", isInterrupted }
}

/** Decides what to do when no fiber can go on, and nothing is left to write. A working activity goes before all else. */
export const whenStalled = (course: Course, stop: Stop | undefined, isWorking: boolean) => {
  if (isWorking) return "await activities"
  if (course === "interrupted" && yieldsToInterruption(stop)) return "overrule stop"
  if (stop !== undefined) return "halt"
  return course === "open" ? "store timers" : "wait"
}

/**
 * Decides how such a run waits. `isInOwnCode`: the body awaits something other than the engine, such as a promise. `isAsleep`: it
 * has a timer or a call that only this run can end. `mayWork`: a branch may be working beside a wait. With "sleep" and "stay" the
 * run remains in memory, and only "stay" tells the actor its waits. With "idle" it leaves after a while.
 */
export const howToWait = (
  course: Course,
  run: Facts<"hasRequests" | "isAsleep" | "isInOwnCode" | "isLeaving" | "isMainWaiting" | "mayWork">
) => {
  // it may still register a compensation
  if (run.isInOwnCode) return "await body"
  if (run.isLeaving && run.hasRequests) return "move"
  if (course === "interrupted") return "interrupt"
  // if a concurrent branch waits, another may be about to ask, so only a later run can tell when the body rests
  if (run.isLeaving && (run.isAsleep || !run.isMainWaiting)) return "move"
  if (course === "failed") return "await failure"
  if (run.isAsleep) return "sleep"
  return run.mayWork ? "stay" : "idle"
}

/** Decides whether an interrupted body is closed now. `hasItems`: workers may have its queue items, which count as activities. */
export const forInterruption = (run: Facts<"hasItems" | "isLeaving" | "mayWork">) => {
  if (run.hasItems) return run.isLeaving ? "move" : "await items"
  return run.mayWork && !run.isLeaving ? "await branch" : "close"
}

/** A run that must leave early still waits this long for branches that are about to ask, as the start of a child does. */
export const minIdleMillis = 50

const maxExtraIdleMillis = 600_000

/** A run whose activity keeps failing stays this long for its next attempt, because only its job shows it as stuck. */
const maxFailingMillis = 7_200_000

/** Returns how long a waiting run stays in memory. One with a long history stays longer, because its replay costs more. */
export const idleMillis = (
  suspendAfter: number,
  entries: number,
  run: Facts<"isFailing" | "isMainWaiting" | "mustLeave">
): number => {
  if (run.mustLeave) return run.isMainWaiting ? minIdleMillis : suspendAfter
  if (run.isFailing) return suspendAfter + maxFailingMillis
  return suspendAfter + Math.min(maxExtraIdleMillis, entries * suspendAfter / 10)
}
