/**
 * The promises of one task. The search is synchronous, so the task runs their reactions itself whenever its fibers wait. V8
 * allows that only outside of a microtask, so a search takes a turn of the event loop for itself.
 */
import process from "node:process"
import * as Globals from "../../../testing/internal/Globals.js"

/** Node.js has no documented way to do this. `canRunMicrotasks` tests that this one works. */
const runMicrotasks = (): void => Reflect.get(process, "_tickCallback")?.()

export const canRunMicrotasks = (): boolean => {
  let hasRun = false
  Globals.microtask(() => hasRun = true)
  runMicrotasks()
  return hasRun
}

/**
 * Call it after a reaction has been terminated. Node.js still counts that reaction as running, and would abort at the end of
 * the turn. It forgets what is running only after an uncaught exception, so this causes one, and captures it.
 */
export const leaveReaction = (): void => {
  if (process.hasUncaughtExceptionCaptureCallback()) return
  process.setUncaughtExceptionCaptureCallback(() => {})
  Globals.microtask(() => {
    throw new Error("a check has stopped an endless loop")
  })
  runMicrotasks()
  process.setUncaughtExceptionCaptureCallback(null)
}

/** A task sees another clock. */
export const realMillis = performance.now.bind(performance)

/**
 * Node.js dies if the watchdog terminates it while it tracks a rejection. So a long chain of reactions that is still running at
 * this time goes no further, and waits for the watchdog.
 */
export const curfew = { at: Infinity }
const longChain = 100

export class Promises {
  private chain = 0
  private readonly handled = new WeakSet<object>()
  private readonly rejections = new Map<object, unknown>()
  private isWatching = false

  /** A task that is halted rejects its promises, which Node.js must not report. So each gets a handler. */
  add(promise: Promise<unknown>, parent: object | undefined): void {
    if (this.isWatching) return
    if (parent !== undefined) this.handled.add(parent)
    Globals.microtask(() => {
      if (++this.chain > longChain) { while (realMillis() > curfew.at); }
      this.isWatching = true
      void promise.catch((error: unknown) => this.rejections.set(promise, error))
      this.isWatching = false
    })
  }

  /** Runs all reactions that are due. Throws a rejection that has no handler, which ends a real process. */
  settle(): void {
    this.chain = 0
    runMicrotasks()
    const unhandled = [...this.rejections].find(([promise]) => !this.handled.has(promise))
    this.rejections.clear()
    if (unhandled !== undefined) throw unhandled[1]
  }
}
