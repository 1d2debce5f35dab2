/**
 * The rule by which a replicated machine refuses the writes of the former holder of a lock.
 *
 * A holder releases a lock only when its writes have ended, so a late write always comes from a session that has ended. A
 * holder therefore tells each machine that it uses which sessions those are. That covers every name and mode, and the machine
 * keeps one number for each open session.
 */

/** Says that all sessions up to `revision` have ended, except the `open` ones. */
export interface Fence {
  readonly revision: number
  readonly open: ReadonlyArray<number>
}

/** Returns the fence of a committed state of the lock machine. */
export const fenceOf = (
  { revision, sessions }: { readonly revision: number; readonly sessions: Iterable<readonly [string, unknown]> }
): Fence => ({
  revision,
  open: Array.from(sessions, ([id]) => Number(id))
})

/** False if the fence knows that the session has ended. */
export const admits = (fence: Fence | undefined, session: number): boolean =>
  fence === undefined || session > fence.revision || fence.open.includes(session)

/** Returns the fence that knows more. */
export const raised = (known: Fence | undefined, fence: Fence): Fence =>
  known === undefined || fence.revision > known.revision ? fence : known
