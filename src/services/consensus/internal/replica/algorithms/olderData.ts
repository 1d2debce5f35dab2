/**
 * Raft for nodes whose data may be older than what they have acknowledged: a copy of their folder, or a restored backup.
 *
 * ```
 * leader --Heartbeat(commit beyond the log)--> follower --Hello(return)--> leader     as after a lost disk
 * ```
 * A leader lets a follower commit only what that follower has acknowledged. So such a heartbeat shows that the follower
 * has forgotten entries. It stops voting, and is admitted again with the log that it has. A late heartbeat for an
 * earlier disk causes only a needless admission.
 *
 * A node that has only its backup may have been restored a second time. It does not vote for a candidate that has
 * worked since the backup, and waits for a leader. With an even number of voters it may vote, because two majorities
 * then share another member.
 *
 * The comparison of disks (`node/internal/identity`) notices both slips earlier, but only if a reachable peer remembers the newer disk.
 *
 * @internal
 */
import type { Protocol } from "../../../../../core/Protocol.js"
import type { Readmission } from "../../../../../node/internal/identity/policy.js"
import { newest } from "../../../../../protocols/raft/Membership.js"
import type { Raft, State } from "../../../../../protocols/raft/Types.js"
import { diskOf } from "../../../../../protocols/replication/Admission.js"

/** Whether the log is that of `founded`, and the node has not voted. Only a disk that was blank has a number. */
const hasOnlyBackup = ({ durable, membership, self }: State<unknown, unknown, unknown>): boolean => {
  const { disks, log, votedFor } = durable
  const { configuration, index } = newest(membership)
  return log.floor === 1 && log.last === 1 && votedFor === undefined && index === 0 &&
    diskOf(disks, self) === undefined && configuration.voters.length % 2 === 1
}

/** `raft` admits blank nodes. */
export const withOlderData = <S, C, R>(
  raft: Protocol<Raft<S, C, R>>,
  { withdraw }: Readmission<Raft<S, C, R>>,
  warn: (text: string) => void
): Protocol<Raft<S, C, R>> => {
  let hasWarned = false
  return {
    ...raft,
    onMessage: (state, from, message, out) => {
      const { durable: { log, term }, role } = state
      if (message._tag === "RequestVote" && message.lastIndex > 1 && hasOnlyBackup(state)) {
        if (!hasWarned) {
          warn(
            `this node has only the backup, and the cluster of ${from} has already run: it votes when a leader has ` +
              "sent it the log. Start the other members"
          )
        }
        hasWarned = true
        return state
      }
      if (message._tag === "Welcome" && message.term < term) {
        out.send(from, { _tag: "Alive", term, position: 0 }) // the term of a node never falls, so the leader's must rise
        return state
      }
      const isBeyond = message._tag === "Heartbeat" && message.term >= term && message.commit > log.last
      if (!isBeyond || role._tag === "Newcomer") return raft.onMessage(state, from, message, out)
      if (role._tag === "Leader" || state.arrived !== undefined) return state
      warn(
        `this node has acknowledged the log up to ${message.commit}, and its data end at ${log.last}: they are an ` +
          "older copy. It does not vote until the cluster has admitted it again"
      )
      return withdraw(state, 1 + out.choose(2 ** 32, "disk"), [from], out)
    }
  }
}
