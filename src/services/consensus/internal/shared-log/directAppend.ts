/**
 * Appends to a shared log without a fiber. A fiber for each append takes a tenth of the processor time of a node that
 * has one caller.
 *
 * The callback form belongs to the function `append`, and not to the log. So it does not bypass a wrapper of `append`.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { LogError, LogOutcomeUnknown } from "../../SharedLogError.js"
import type { Appended, Log } from "./types.js"

/** Calls back once. Returns a function for a caller that no longer waits. */
export type DirectAppend = (
  entries: ReadonlyArray<Uint8Array>,
  onDone: (result: Exit.Exit<Appended, LogError | LogOutcomeUnknown>) => void
) => () => void

const known = new WeakMap<Log["append"], DirectAppend>()

/** Returns the `append` of a log. */
export const appendBy = (direct: DirectAppend): Log["append"] => {
  const append: Log["append"] = (entries) =>
    entries.length === 0
      ? Effect.die(new Error("an append needs at least one entry"))
      : Microtask.callback((resume) => Effect.sync(direct(entries, resume)))
  known.set(append, direct)
  return append
}

/** Returns the callback form of the `append` of a log, if it has one. */
export const directAppendOf = ({ append }: Log): DirectAppend | undefined => known.get(append)
