/** The journal of a node over Raft in format 1. */
import type { Machine } from "synod/services/ReplicatedStateMachine"
import { raft } from "../../../../../src/services/consensus/internal/replica/algorithms/raftReplica.js"

/** Raft without the memory of an origin. */
export const earlierRaft = <S, C, R>(machine: Machine<S, C, R>) =>
  raft(
    { electionTimeout: 300, heartbeatInterval: 60, snapshotEvery: 64, clockDrift: undefined, isJoining: false },
    machine
  )
