/**
 * The role, the term and the leader that a replica of PBFT reports.
 *
 * @internal
 */
import * as Quorum from "../../../../../core/Quorum.js"
import { primaryOf } from "../../../../../protocols/pbft/Certificates.js"
import type { Config } from "../../../../../protocols/pbft/Config.js"
import { leads } from "../../../../../protocols/pbft/Node.js"
import type { State } from "../../../../../protocols/pbft/Types.js"
import type { Status } from "../../../ReplicatedStateMachine.js"

type Cluster<S, C, R> = Pick<Config<S, C, R>, "quorum" | "voters">
type Known<S, C, R> = Pick<State<S, C, R>, "changes" | "durable" | "executed" | "self" | "standings">

/**
 * A replica can leave a view that the others keep. It cannot return, but it serves by their reports, and they follow it
 * when they need its vote. Returns this view, if a quorum of the others works in it.
 */
const keptView = <S, C, R>(config: Cluster<S, C, R>, state: Known<S, C, R>): number | undefined => {
  // a replica that loses its disk forgets its view change, so after further progress only its status counts
  const recent = state.changes.filter(({ checkpoint, prepared }) =>
    (prepared.at(-1) ?? checkpoint).sequence >= state.executed
  )
  const working = state.standings.filter(({ isActive, isDoubting, node, view }) =>
    isActive && !isDoubting && view < state.durable.view && primaryOf(config, view) !== state.self &&
    !recent.some((change) => change.signer === node && change.view > view)
  )
  return working.find(({ view }) =>
    Quorum.vote(config.quorum, (id) => working.some((one) => one.node === id && one.view === view)) === "Won"
  )?.view
}

export const leadershipOf = <S, C, R>(
  config: Cluster<S, C, R>,
  state: Known<S, C, R>
): Pick<Status, "leader" | "role" | "term"> => {
  const view = state.durable.leaving === undefined ? state.durable.view : keptView(config, state)
  if (view === undefined) return { role: "candidate", term: state.durable.view, leader: undefined }
  return { role: leads(config, state) ? "leader" : "follower", term: view, leader: primaryOf(config, view) }
}
