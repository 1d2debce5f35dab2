/**
 * A member of Raft or Multi-Paxos that has lost data is admitted again, as after a lost disk, with the log that it has.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Readmission } from "../../../../../node/internal/identity/policy.js"
import * as PaxosNode from "../../../../../protocols/multi-paxos/Node.js"
import type { MultiPaxos } from "../../../../../protocols/multi-paxos/Types.js"
import type { Config } from "../../../../../protocols/raft/Config.js"
import * as RaftNode from "../../../../../protocols/raft/Node.js"
import type { Raft } from "../../../../../protocols/raft/Types.js"
import type { Newcomer } from "../../../../../protocols/replication/Admission.js"

const returning = (disk: number, contacts: ReadonlyArray<NodeId>): Newcomer => {
  const known = new Map(contacts.map((node) => [node, false]))
  return { _tag: "Newcomer", disk, others: [...known.keys()], known }
}

const isWaiting = ({ role }: { readonly role: { readonly _tag: string } }): boolean => role._tag === "Newcomer"

export const ofRaft = <S, C, R>(config: Config<S, C, R>): Readmission<Raft<S, C, R>> => ({
  _tag: "Readmit",
  isWaiting,
  withdraw: (state, disk, contacts, out) => {
    const draft = RaftNode.copy(state)
    RaftNode.stepDown(config, draft, undefined, out)
    draft.role = returning(disk, [...state.peers, ...contacts])
    draft.leased = false
    draft.arrived = undefined
    out.setTimer("election", 0) // sends the greeting
    return draft
  }
})

export const ofMultiPaxos = <S, C, R>(): Readmission<MultiPaxos<S, C, R>> => ({
  _tag: "Readmit",
  isWaiting,
  withdraw: (state, disk, contacts, out) => {
    const draft = PaxosNode.copy(state)
    PaxosNode.stepDown(draft, undefined, out)
    draft.role = returning(disk, [...state.nodes.filter((node) => node !== state.self), ...contacts])
    draft.arrived = draft.source = undefined
    out.setTimer("beat", 0) // sends the greeting
    return draft
  }
})
