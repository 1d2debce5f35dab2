/** The dead letters that executions and queues write themselves, for what has not taken effect. */
import type { Tagged } from "../../../../actor/internal/types.js"
import { draftOf } from "../../../actors/internal/step/self.js"

/** These begin the causes. */
export const refusedStart = "a start was refused, because "
export const unclaimedSignals = "an execution has got signals, and has not started in time (earlySignalLifetime). "
export const droppedSignal = "a signal had no effect, because "

/** True for the cause of a dead letter for which no execution waits. */
export const mayBeDiscarded = (cause: string): boolean =>
  [refusedStart, unclaimedSignals, droppedSignal].some((start) => cause.startsWith(start))

/** Adds a dead letter to the running step of an actor, and returns its key. Its retry sends `message` to that actor. */
export const addDeadLetter = (self: object, message: Tagged, cause: string): string => {
  const { actor: { epoch, id, type }, rows } = draftOf(self)
  const value = type.write("message", message._tag, message)
  const row = epoch.deadLetter({ type: type.name, id, message: value, isJob: false, origin: epoch.env.unique(), cause })
  rows.push(row)
  return row.key
}
