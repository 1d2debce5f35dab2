/** The deadlines of handlers. */
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import type * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import type { Epoch } from "../partition/Epoch.js"

export class TimedOut
  extends Data.TaggedError("TimedOut")<{ readonly message: string; readonly isAbandoned: boolean }>
{}

/** Whether the handler with this result still runs. */
export const isAbandoned = (exit: Exit.Exit<unknown, unknown>): boolean => {
  const error = exit._tag === "Failure" ? Cause.squash(exit.cause) : undefined
  return error instanceof TimedOut && error.isAbandoned
}

export interface Timeout {
  readonly millis: number
  /** The name of the option that has set it. */
  readonly option: string
  readonly describe: () => string
  /** Gets a function that ends the handler before its time, with this cause. */
  readonly onWait?: (expire: (cause: string) => void) => void
}

/** Maximum time that a handler gets to end after its interruption. */
const maxGraceMillis = 5_000
/** Beyond this number of stops that have not ended, a handler is not left behind until some of them have. */
const maxAbandoned = 1_000

/**
 * Starts a handler, and interrupts it at its timeout. It then fails with `TimedOut`, also if it ignores the interruption.
 * Unlike `Effect.timeout`, this leaves the handler in the fiber that it returns.
 */
export const runWithin = <A>(
  epoch: Epoch,
  handler: Effect.Effect<A, unknown>,
  { describe, millis, onWait, option }: Timeout,
  onExit: (exit: Exit.Exit<A, unknown>) => void
): AnyFiber | undefined => {
  const { tasks, waits } = epoch.env
  let cause: string | undefined
  const timedOut = (isAbandoned: boolean) =>
    Exit.fail(new TimedOut({ message: cause ?? `it has taken more than ${millis} ms (${option})`, isAbandoned }))
  let status: "running" | "late" | "ended" = "running"
  let timer: AnyFiber | undefined
  const fiber = epoch.run(handler, (exit) => {
    if (status === "ended") return
    const isLate = status === "late" && exit._tag === "Failure"
    status = "ended"
    if (timer !== undefined) interrupt(timer)
    onExit(isLate ? timedOut(false) : exit)
  })
  if (status !== "running" || fiber === undefined) return undefined
  const abandon = (): void => {
    if (status !== "late") return
    if (waits.count("stop") >= maxAbandoned) {
      const cause = `${maxAbandoned} other handlers and finalizers have not ended. Restart this host if they never do`
      tasks.warn("not abandoned", `${describe()} ignores its interruption, and is waited for, because ${cause}`)
      timer = epoch.run(Durations.sleep(maxGraceMillis), (exit) => exit._tag === "Success" && abandon())
      return
    }
    status = "ended"
    const wait = waits.begin("stop", () => `${describe()}, which was left behind,`)
    fiber.addObserver(() => waits.end(wait))
    tasks.abandon(fiber)
    const outcome = "is left behind: it may still run, but nothing waits for it any longer"
    tasks.warn(`abandoned ${option}`, `${describe()} ignores its interruption (${cause ?? option}), and ${outcome}`)
    onExit(timedOut(true))
  }
  const expire = (early?: string): void => {
    if (status !== "running") return
    status = "late"
    cause = early
    if (early !== undefined && timer !== undefined) interrupt(timer)
    timer = epoch.run(Durations.sleep(Math.min(millis, maxGraceMillis)), abandon)
    interrupt(fiber)
  }
  if (millis < Infinity) timer = epoch.run(Durations.sleep(millis), () => expire())
  onWait?.(expire)
  return fiber
}
