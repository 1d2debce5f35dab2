/**
 * Reads a journal as Synod 0.1.0 does. That release knows two parts of a frame, one layout of a checkpoint, and
 * one Schema.
 */
import { Reader } from "synod/network/Codec"
import type { Machine } from "synod/services/ReplicatedStateMachine"
import type { Recovered } from "synod/storage/Storage"
import * as Fragments from "../../../../src/node/internal/Fragments.js"
import { raft } from "../../../../src/services/internal/replica/algorithms/raftReplica.js"

/** Its Raft, without the memory of an origin. */
export const earlierRaft = <S, C, R>(machine: Machine<S, C, R>) =>
  raft(
    { electionTimeout: 300, heartbeatInterval: 60, snapshotEvery: 64, clockDrift: undefined, isJoining: false },
    machine
  )

/** What it finds on the disk of a node over Raft. Throws where it would refuse the data. */
export const readByEarlier = <S, C, R>(machine: Machine<S, C, R>, { checkpoint, frames }: Recovered) => {
  const { codecs, protocol } = earlierRaft(machine)
  let durable = checkpoint === undefined ? protocol.durable!.empty : codecs.durable.decode(new Reader(checkpoint))
  for (const bytes of Fragments.join(frames.map((frame) => frame.slice(0, 2)))) {
    const reader = new Reader(bytes)
    while (reader.remaining > 0) durable = protocol.durable!.fold(durable, codecs.record.decode(reader))
  }
  return durable
}
