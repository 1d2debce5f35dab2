/** Signals that ask a process to stop. */
import * as Effect from "effect/Effect"
import process from "node:process"
import * as Microtask from "../../../fibers/Microtask.js"

/**
 * A second signal within this time is the same request: `timeout` sends one to the process, and then one to its group.
 */
const sameMillis = 250

const signals = ["SIGTERM", "SIGINT", "SIGHUP"] as const
export type StopSignal = (typeof signals)[number]

let answeredAt = -Infinity

/** Waits for a signal that asks to stop. A later one kills the process as usual. */
export const stopSignal: Effect.Effect<StopSignal> = Microtask.callback((resume) => {
  const forget = () => {
    for (const signal of signals) process.off(signal, answer)
  }
  const answer = (signal: StopSignal) => {
    const now = performance.now()
    if (now - answeredAt < sameMillis) return
    answeredAt = now
    setTimeout(forget, sameMillis).unref()
    resume(Effect.succeed(signal))
  }
  for (const signal of signals) process.on(signal, answer)
  return Effect.sync(forget)
})
