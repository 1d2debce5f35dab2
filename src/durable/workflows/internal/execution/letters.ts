/** The causes of the dead letters that executions and queues write themselves, for what has not taken effect. */

/** These begin the causes. */
export const refusedStart = "a start was refused, because "
export const unclaimedSignals = "an execution has got signals, and has not started in time (earlySignalLifetime). "
export const droppedSignal = "a signal had no effect, because "

/** True for the cause of a dead letter for which no execution waits. */
export const mayBeDiscarded = (cause: string): boolean =>
  [refusedStart, unclaimedSignals, droppedSignal].some((start) => cause.startsWith(start))
