/**
 * A hand-over that does not wait until the release is committed.
 *
 * Guarantee: if an owner is the only holder and leaves for good, it can let in the next owner of the queue immediately.
 * It may use the state of any replica, however old. Owners enter in the order of their requests, so no earlier request
 * can still appear. The log grants no later request before this successor has left or given up, whatever happens to the
 * release. The guarantee does not depend on a leader. The fencing token is also known: it is the revision of the
 * successor's request.
 * Model: the leaving owner reports its release until the log has it. Until then the log counts it as a holder, and would
 * grant its next request as a re-entry, with the former token. The owner must not accept such a grant, and asks again
 * after the release. An owner that gives up its request must ignore a hand-over, because the log may have removed it from
 * the queue.
 * Non-goals: shared holds, permits, and requests for several names. The log grants these.
 *
 * @since 0.1.0
 */
import type { Grant, State, Woken } from "./Types.js"

/**
 * Returns the owner that may enter a name when the grant of its only holder has ended, as the log will grant it.
 * Returns undefined if the log has to decide, or if no owner is known to wait.
 *
 * @since 0.1.0
 * @category getters
 */
export const successorOf = (state: State, { at, name }: Grant): Woken | undefined => {
  const { holds, queue } = state.locks.get(name) ?? { holds: [], queue: [] }
  const next = queue.find((one) => one.at > at)
  // the session of the leaving owner has ended, and another owner holds the name
  if (next === undefined || holds.some((one) => one.at > at)) return undefined
  const { holder, seq, session } = next
  const request = state.sessions.get(String(session))?.owners.get(holder)?.find((one) => one.seq === seq)
  return request?.names.length === 1
    ? { session, holder, seq, grants: [{ name, at: next.at, holds: 1 }] }
    : undefined
}
