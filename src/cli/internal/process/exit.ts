/**
 * What can end a command from outside of its fiber: a reader that closed the pipe, a full disk behind standard output,
 * a thread that died, or an uncaught error.
 *
 * The command is interrupted, so that it removes its temporary files, and prints at most one line.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import process from "node:process"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { CheckFailed } from "../../Errors.js"

/** The reader of standard output has closed the pipe, as `head` does. The command ends without a message. */
export class PipeClosed extends Data.TaggedError("PipeClosed") {}

type Ending = CheckFailed | PipeClosed

let ending: Ending | undefined
const waiting = new Set<(why: Ending) => void>()

/** Ends the command of this process. Only the first reason counts. */
export const endCommand = (why: Ending): void => {
  ending ??= why
  for (const wake of waiting) wake(ending)
}

/** Fails when the command must end. */
export const ended: Effect.Effect<never, Ending> = Microtask.callback((resume) => {
  const wake = (why: Ending): void => resume(Effect.fail(why))
  if (ending !== undefined) wake(ending)
  waiting.add(wake)
  return Effect.sync(() => waiting.delete(wake))
})

/** Listens for events that no other code handles. Lines that standard error does not take are lost. */
export const watchProcess = (): void => {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    const reason = `standard output: ${reasonOf(error)}`
    endCommand(error.code === "EPIPE" ? new PipeClosed() : new CheckFailed({ message: reason }))
  })
  process.stderr.on("error", () => {})
  process.on("uncaughtException", (error) => endCommand(new CheckFailed({ message: reasonOf(error) })))
}
