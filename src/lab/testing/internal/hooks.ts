/** Notices the defects that Effect and Node would only log, or report without a node and a seed. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Globals from "./Globals.js"

type AnyFiber = Fiber.RuntimeFiber<unknown, unknown>
type SetExit = (this: AnyFiber, exit: Exit.Exit<unknown, unknown>) => void
type Unwind = (this: AnyFiber & { isInterrupted(): boolean }, exit: Exit.Failure<unknown, unknown>) => unknown
type Log = (this: AnyFiber, message: unknown, cause: Cause.Cause<unknown>, level: unknown) => void

const prototype = Object.getPrototypeOf(Effect.runFork(Effect.void)) as object // Effect does not export the class
let areFibersWatched = false

/**
 * Tells the current simulation of each fiber that dies or logs a defect. A supervisor or a logger would miss the fibers
 * of `Effect.runFork`, and depend on the log level. The hooks stay, because each change discards optimised code.
 */
export const watchFibers = (): void => {
  if (areFibersWatched) return
  areFibersWatched = true
  Globals.replace<SetExit>(prototype, "setExitValue", (real) =>
    function(exit) {
      if (exit._tag === "Failure") Globals.current()?.onCause(this, exit.cause, undefined)
      real.call(this, exit)
    })
  // Effect replaces the defect of a finalizer by the interruption that has started it
  Globals.replace<Unwind>(prototype, "Failure", (real) =>
    function(exit) {
      if (this.isInterrupted()) Globals.current()?.onCause(this, exit.cause, undefined)
      return real.call(this, exit)
    })
  Globals.replace<Log>(prototype, "log", (real) =>
    function(message, cause, level) {
      if (!Cause.isEmptyType(cause)) Globals.current()?.onCause(this, cause, message ?? "")
      real.call(this, message, cause, level)
    })
}

/** Returns whether the rejection belongs to the caller. */
type Claim = (reason: unknown, promise: object) => boolean
type Emit = (event: string, ...args: ReadonlyArray<unknown>) => boolean

const claims = new Set<Claim>()

const intercept = Globals.shared(() => [
  Globals.replace<Emit>(
    process,
    "emit",
    (real) => (event, ...args) =>
      (event === "unhandledRejection" && [...claims].some((claim) => claim(args[0], args[1] as object))) // a promise
      || real.call(process, event, ...args)
  )
])

/** Offers the unhandled rejections of this turn of the event loop to `claim`. Node reports them when the turn ends. */
export const collectRejections = (claim: Claim, done: () => void): void => {
  const restore = intercept()
  claims.add(claim)
  setImmediate(() => {
    claims.delete(claim)
    restore()
    done()
  })
}
