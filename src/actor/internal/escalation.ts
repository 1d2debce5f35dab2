/** Where the failure of a group goes if no group is above it: to the actor that has started it, or to the program. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import { makeEnd, throwUncaught } from "../../fibers/programEnd.js"
import * as Durations from "../../time/Durations.js"
import { ActorFailed } from "../ActorError.js"
import type { Cell } from "./Cell.js"
import { Note, type Watcher } from "./Envelope.js"
import { fork, interrupt } from "./fiber.js"
import { BUSY, GATED } from "./Status.js"

/** Crashes an actor before its next message. A handler that still runs after `shutdown` is interrupted. */
export const crash = (cell: Cell, error: ActorFailed): void => {
  if (cell.status >= GATED || cell.halt) return // the instance is ending anyway
  const { fiber, instance } = cell
  let isDue = true
  const note = new Note(() => {
    if (!isDue || cell.instance !== instance) return undefined
    isDue = false
    throw error
  }, () => deadline && interrupt(deadline))
  const interruptHandler = (): void => {
    if (!isDue || fiber === undefined || cell.fiber !== fiber) return
    isDue = false
    cell.more.overdue = Cause.die(error)
    interrupt(fiber)
  }
  const deadline = cell.status === BUSY
    ? fork(cell.inherited, Effect.map(Durations.sleep(cell.options.shutdownMillis), interruptHandler))
    : undefined

  cell.note(note)
  cell.mailbox.unshift(cell.mailbox.take((entry) => entry === note)!)
}

/** Ends the program if an actor fails before the Scope closes. */
export const endProgramOnFailure = (cell: Cell): Effect.Effect<void, never, Scope.Scope> =>
  Effect.flatMap(makeEnd(throwUncaught), (end) => {
    const watcher: Watcher = (terminated) => {
      if (terminated.reason._tag !== "Failed") return
      const error = new ActorFailed(terminated)
      // `runMain` reports no error of a fiber that was interrupted
      fork(cell.inherited, ObservedLog.error(`the program ends, because ${error.message}`))
      end(error)
    }
    if (cell.terminated !== undefined) watcher(cell.terminated)
    else (cell.watchers ??= new Set()).add(watcher)
    return Effect.addFinalizer(() => Effect.sync(() => cell.watchers?.delete(watcher)))
  })
