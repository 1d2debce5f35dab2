/** Passes a request on to another actor, whose answer goes to the original asker. */
import type * as Exit from "effect/Exit"
import { onLeave } from "./actorFiber.js"
import type { Cell } from "./Cell.js"
import { Ask } from "./Envelope.js"
import { RemoteAsker } from "./fiber.js"
import { afterBegin, takeAsk } from "./MailboxSlowPath.js"
import { onWait } from "./stalls.js"
import type { Tagged } from "./types.js"

/**
 * Forwards the message that is being handled, or a request that `cell` has yet to answer. Any other message is told.
 * `end` passes the outcome to the original ask.
 */
export const forward = (
  cell: Cell,
  to: Cell,
  message: Tagged,
  end: (ask: Ask, exit: Exit.Exit<unknown, unknown>) => void = (ask, exit) => ask.end(afterBegin(exit))
): void => {
  const ask = takeAsk(cell, message)
  if (ask === undefined) return void to.tell(message)
  ask.isForwarded = true
  if (!ask.isWanted()) return
  cell.extras?.onForward?.(ask)
  // the original ask keeps its deadline, and withdraws the new one when it ends
  const asker = new RemoteAsker()
  const next = new Ask(to, message, (exit) => end(ask, exit), asker, ask.deadlines, Number.POSITIVE_INFINITY)
  onLeave(ask, () => next.pending && asker.leave())
  next.owner = ask.owner
  to.ask(next)
  onWait(next.target, next)
}
