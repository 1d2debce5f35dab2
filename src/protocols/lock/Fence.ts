/**
 * The rule by which another replicated machine refuses the writes of a former holder.
 *
 * A holder releases a lock only when its writes have ended, so a late write always comes from a session that has ended. A
 * holder therefore tells each machine that it uses which sessions those are. That covers every name and mode, and the machine
 * keeps one number for each open session.
 *
 * @since 0.9.0
 */
import type { State } from "./Types.js"

/**
 * Says that all sessions up to `revision` have ended, except the `open` ones.
 *
 * @since 0.9.0
 * @category models
 */
export interface Fence {
  readonly revision: number
  readonly open: ReadonlyArray<number>
}

/**
 * Returns the fence of a committed state.
 *
 * @since 0.9.0
 * @category constructors
 */
export const fenceOf = ({ revision, sessions }: State): Fence => ({
  revision,
  open: Array.from(sessions, ([id]) => Number(id))
})

/**
 * False if the fence knows that the session has ended.
 *
 * @since 0.9.0
 * @category predicates
 */
export const admits = (fence: Fence | undefined, session: number): boolean =>
  fence === undefined || session > fence.revision || fence.open.includes(session)

/**
 * Returns the fence that knows more.
 *
 * @since 0.9.0
 * @category combinators
 */
export const raised = (known: Fence | undefined, fence: Fence): Fence =>
  known === undefined || fence.revision > known.revision ? fence : known
