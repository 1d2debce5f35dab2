/**
 * Known bugs of Raft implementations that appear only during membership changes, leadership transfers or lease reads.
 * They are planted as in `RaftBugs`.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as Quorum from "../../../core/Quorum.js"
import * as Configuration from "../../../protocols/raft/Configuration.js"
import { published } from "../../../protocols/raft/Rules.js"
import type { Bug } from "./RaftBugs.js"
import { rules } from "./RaftBugs.js"

const half = (quorum: Quorum.Quorum): Quorum.Quorum => quorum._tag === "Joint" ? quorum.incoming : quorum

/**
 * The bugs that break safety.
 *
 * @since 0.1.0
 * @category constants
 */
export const membershipBugs: ReadonlyArray<Bug> = [
  {
    name: "R12-unbounded-drift",
    bug: "a lease is longer than the drift of the clocks permits",
    plant: rules({ leaseTime: (electionTimeout) => 3 * electionTimeout })
  },
  {
    name: "R12-lease-in-transfer",
    bug: "a leader still reads by its lease after it has told a successor to start an election",
    plant: rules({ mayReadByLease: ({ lease }) => lease !== undefined })
  },
  {
    name: "R13-change-before-commit",
    bug: "a new leader changes the members before it committed an entry of its own term",
    plant: rules({ mayChange: (commit, _noOp, newest) => commit >= newest })
  },
  {
    name: "R14-several-changes",
    bug: "members change again before the last change is committed",
    plant: rules({ mayChange: (commit, noOp) => commit >= noOp })
  },
  {
    name: "R14-effective-when-committed",
    bug: "configurations take effect when they are committed, and several may be under way",
    plant: rules({
      mayChange: (commit, noOp) => commit >= noOp,
      effective: (membership, commit) => membership.filter(({ index }) => index <= commit).at(-1) ?? membership[0]!
    })
  },
  {
    name: "R15-leaves-joint-early",
    bug: "the joint configuration is left before it is committed",
    plant: rules({ mayLeave: () => true })
  },
  {
    name: "R16-half-elects",
    bug: "in a joint configuration the new half elects alone",
    plant: rules({ tally: (quorum, votes) => published.tally(half(quorum), votes) })
  },
  {
    name: "R16-half-commits",
    bug: "in a joint configuration the new half commits alone",
    plant: rules({
      leaderCommit: (quorum, ack, termAt, term, commit) =>
        published.leaderCommit(half(quorum), ack, termAt, term, commit)
    })
  },
  {
    name: "R18-learner-counted",
    bug: "learners count as voters",
    plant: rules({
      quorum: (configuration) =>
        Configuration.quorum({ ...configuration, voters: [...configuration.voters, ...configuration.learners] })
    })
  },
  {
    name: "R18-learner-stands",
    bug: "a node without a vote stands for election",
    plant: rules({ mayStand: () => true })
  },
  {
    name: "R19-snapshot-of-uncommitted",
    bug: "a snapshot keeps the configuration in effect, although it may still be removed from the log",
    plant: rules({ kept: (membership) => membership.at(-1)! })
  },
  {
    name: "R19-members-of-today",
    bug: "a snapshot keeps the configuration of the time at which its image is ready, not that of its index",
    plant: {
      imaging: 400,
      ...rules({
        imaged: (due, made, now) => {
          const snapshot = published.imaged(due, made, now)
          return snapshot && { ...snapshot, placed: now.membership[0]! }
        }
      })
    }
  },
  {
    name: "R35-removed-leader-counts-itself",
    bug: "a leader that is removed counts itself until it steps down",
    plant: rules({
      quorum: (configuration, self: NodeId) => {
        const voters = configuration.voters.includes(self) ? configuration.voters : [...configuration.voters, self]
        return Configuration.quorum({ ...configuration, voters })
      }
    })
  }
]
