/** The deadlines of handlers. */
import * as Data from "effect/Data"
import type * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type AnyFiber, interrupt } from "../../../actor/internal/fiber.js"
import * as Durations from "../../../time/Durations.js"
import type { Epoch } from "../runtime/Epoch.js"

export class TimedOut extends Data.TaggedError("TimedOut")<{ readonly message: string }> {}

export interface Timeout {
  readonly millis: number
  /** The name of the option that has set it. */
  readonly option: string
}

/**
 * Starts a handler, and interrupts it at its timeout. It then fails with `TimedOut`. Unlike `Effect.timeout`, this leaves the
 * handler in the fiber that it returns.
 */
export const runWithin = <A>(
  epoch: Epoch,
  handler: Effect.Effect<A, unknown>,
  { millis, option }: Timeout,
  onExit: (exit: Exit.Exit<A, unknown>) => void
): AnyFiber | undefined => {
  let status: "running" | "late" | "ended" = "running"
  let timer: AnyFiber | undefined
  const fiber = epoch.run(handler, (exit) => {
    const isLate = status === "late" && exit._tag === "Failure"
    status = "ended"
    if (timer !== undefined) interrupt(timer)
    onExit(isLate ? Exit.fail(new TimedOut({ message: `it has taken more than ${millis} ms (${option})` })) : exit)
  })
  if (status !== "running" || fiber === undefined) return undefined
  if (millis < Infinity) {
    timer = epoch.run(Durations.sleep(millis), () => {
      if (status !== "running") return
      status = "late"
      interrupt(fiber)
    })
  }
  return fiber
}
