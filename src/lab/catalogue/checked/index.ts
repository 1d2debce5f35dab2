/** The models of this package's own protocols. They run the same files as production, as finite systems. */
import type { Entry } from "../../model/Entry.js"
import { antiEntropyEntry } from "./AntiEntropy.js"
import { breadthFirstSearchEntry } from "./BreadthFirstSearch.js"
import { broadcastEntries } from "./Broadcasts.js"
import { clockEntries } from "./Clocks.js"
import { echoEntry } from "./Echo.js"
import { electionEntries } from "./Elections.js"
import { exclusionEntries } from "./ExclusionEntries.js"
import { failureDetectorEntry } from "./FailureDetector.js"
import { lockEntry } from "./Lock.js"
import { lockFenceEntry } from "./LockFence.js"
import { lockHandOverEntry } from "./LockHandOver.js"
import { lockLeaseEntry } from "./LockLease.js"
import { multiPaxosEntry } from "./MultiPaxosEntry.js"
import { multiPaxosMembersEntry } from "./MultiPaxosMembers.js"
import { paxosEntry } from "./Paxos.js"
import { paxosCommitEntry } from "./PaxosCommit.js"
import { pbftEntry } from "./Pbft.js"
import { pbftCheckpointsEntry } from "./PbftCheckpoints.js"
import { pbftViewsEntry } from "./PbftViews.js"
import { raftEntry } from "./RaftEntry.js"
import { raftLivenessEntry } from "./RaftLiveness.js"
import { raftMembersEntry } from "./RaftMembers.js"
import { reliableLinkEntry } from "./ReliableLink.js"
import { replicaEntries } from "./Replicas.js"
import { sharedLogEntry } from "./SharedLog.js"
import { snapshotEntry } from "./Snapshot.js"
import { mergeSortEntry, sortEntry } from "./Sort.js"
import { terminationEntries } from "./Termination.js"
import { twoPhaseCommitEntry } from "./TwoPhaseCommitEntry.js"

export const models: ReadonlyArray<Entry> = [
  raftEntry,
  raftLivenessEntry,
  raftMembersEntry,
  paxosEntry,
  multiPaxosEntry,
  multiPaxosMembersEntry,
  sharedLogEntry,
  ...exclusionEntries,
  reliableLinkEntry,
  lockEntry,
  lockLeaseEntry,
  lockHandOverEntry,
  lockFenceEntry,
  twoPhaseCommitEntry,
  paxosCommitEntry,
  pbftEntry,
  pbftViewsEntry,
  pbftCheckpointsEntry,
  sortEntry,
  mergeSortEntry,
  breadthFirstSearchEntry,
  failureDetectorEntry,
  ...electionEntries,
  ...clockEntries,
  ...broadcastEntries,
  antiEntropyEntry,
  ...replicaEntries,
  snapshotEntry,
  ...terminationEntries,
  echoEntry
]
