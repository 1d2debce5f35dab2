/**
 * The algorithms as readers and writers of data that no node uses at the moment.
 *
 * @internal
 */
import type { Machine } from "../machine.js"
import { multiPaxos } from "./multiPaxosReplica.js"
import { raft } from "./raftReplica.js"

interface ImageOptions {
  readonly pagedImageBytes: number
  readonly snapshotEvery: number
}

/** The times matter only to a running node. */
export const raftAtRest = <S, C, R>(machine: Machine<S, C, R>, { pagedImageBytes, snapshotEvery }: ImageOptions) =>
  raft({
    electionTimeout: 300,
    heartbeatInterval: 60,
    clockDrift: undefined,
    isJoining: false,
    pagedImageBytes,
    snapshotEvery
  }, machine)

/** The times matter only to a running node. */
export const multiPaxosAtRest = <S, C, R>(
  machine: Machine<S, C, R>,
  { pagedImageBytes, snapshotEvery }: ImageOptions
) => multiPaxos({ beatInterval: 60, patience: 4, quorums: undefined, pagedImageBytes, snapshotEvery }, machine)
