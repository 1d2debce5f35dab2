/** The timers of a node: waiting ones, those of 0 ms, and deadlines if there is a clock. */
import { encode } from "../../../core/Canonical.js"
import type { Millis, Vocabulary } from "../../../core/Protocol.js"
import type { Local } from "../SystemModel.js"

export const has = <T>(timers: ReadonlyArray<T> | undefined, timer: T): boolean => {
  const key = encode(timer)
  return timers?.some((other) => encode(other) === key) ?? false
}

/** Sets a timer. `tick` is in milliseconds, and present if the timer gets a deadline. */
export const arm = <P extends Vocabulary>(
  local: Local<P>,
  timer: P["timer"],
  min: Millis,
  max: Millis,
  tick: Millis | undefined
): Local<P> => {
  const before = disarm(local, timer)
  const { deadlines, endOfBatch = [], timers } = before
  const key = encode(timer)
  if (max <= 0) return { ...before, endOfBatch: endOfBatch.toSpliced(position(endOfBatch, key), 0, timer) }
  const at = position(timers, key)
  return {
    ...before,
    timers: timers.toSpliced(at, 0, timer),
    deadlines: tick === undefined ? undefined : deadlines?.toSpliced(at, 0, [
      Math.floor(min / tick),
      Math.ceil(max / tick)
    ])
  }
}

const position = (timers: ReadonlyArray<unknown>, key: string): number => {
  const at = timers.findIndex((other) => encode(other) > key)
  return at < 0 ? timers.length : at
}

/** Cancels a timer. Returns the same node if it was not set. */
export const disarm = <P extends Vocabulary>(local: Local<P>, timer: P["timer"]): Local<P> => {
  const key = encode(timer)
  const at = local.timers.findIndex((other) => encode(other) === key)
  if (at >= 0) {
    return { ...local, timers: local.timers.toSpliced(at, 1), deadlines: local.deadlines?.toSpliced(at, 1) }
  }
  if (!has(local.endOfBatch, timer)) return local
  const left = local.endOfBatch!.filter((other) => encode(other) !== key)
  return { ...local, endOfBatch: left.length === 0 ? undefined : left }
}

/** The timers at GST. Each was set some time ago. */
export const stabilised = <P extends Vocabulary>(local: Local<P>): Local<P> =>
  local.deadlines === undefined ? local : { ...local, deadlines: local.deadlines.map(([, latest]) => [0, latest]) }

/**
 * Returns the node one tick later, or nothing if a timer must fire first. A timer of 0 ms that can fire without any
 * effect, such as that of an adversary, does not stop the clock.
 */
export const ticked = <P extends Vocabulary>(
  local: Local<P>,
  mayIdle: (timer: P["timer"]) => boolean
): Local<P> | undefined => {
  const { deadlines, endOfBatch = [] } = local
  if (!endOfBatch.every(mayIdle)) return undefined
  if (deadlines === undefined) return local
  if (deadlines.some(([, latest]) => latest <= 0)) return undefined
  return {
    ...local,
    deadlines: deadlines.map(([earliest, latest]) => [Math.max(0, earliest - 1), latest - 1])
  }
}
