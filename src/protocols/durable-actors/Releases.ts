/**
 * A `Release` is sent once, and may be lost with its message or with an owner. So a partition that still has receipts of an
 * idle session of another partition asks for it again, with an answer that names the epoch 0. No call has that epoch.
 */
import type { NodeId } from "../../core/NodeId.js"
import { stepsOf } from "./Commits.js"
import { isHost } from "./Imports.js"
import { laneOf } from "./Lanes.js"
import { hasRows } from "./Sessions.js"
import { type Answer, isDurable, nodeOf, type Out, type Owned, sourceOf, type State } from "./Types.js"

export const request = <V>({ routes }: State<V>, { partition, sessions }: Owned<V>, out: Out<V>): void => {
  for (const [name, session] of sessions) {
    if (!isDurable(name) || !session.isIdle || !hasRows(session)) continue
    const { owner } = routes[sourceOf(name)]!
    const answer = {
      _tag: "Answer",
      partition,
      epoch: 0,
      session: name,
      sequence: 0,
      status: "Done",
      outcome: undefined
    } as const
    if (isHost(owner)) out.send(nodeOf(owner), answer)
  }
}

/** The floor counts only committed sends, because a later owner may give the other numbers to its own. */
export const repeat = <V>(state: State<V>, to: NodeId, { partition, session }: Answer<V>, out: Out<V>): void => {
  const owned = isDurable(session) ? state.owned[sourceOf(session)] : undefined
  if (owned?.phase !== "active") return
  const sends = [...owned.inFlight?.steps ?? [], ...stepsOf(owned.queue)].flatMap((step) => step.sends)
  const lane = laneOf(state, session, partition)
  const floor = lane !== undefined && lane.calls.size > 0
    ? lane.floor
    : sends.find((send) => send.partition === partition)?.sequence ?? owned.next.get(String(partition)) ?? 1
  out.send(to, { _tag: "Release", partition, session, floor })
}
