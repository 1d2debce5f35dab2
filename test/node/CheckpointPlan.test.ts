/** When a journal is replaced by a checkpoint. */
import { describe, expect, it } from "@effect/vitest"
import { Log } from "synod/core/Log"
import * as NodeId from "synod/core/NodeId"
import { CheckpointPlan } from "synod/node/internal/CheckpointPlan"
import type { Entry } from "synod/protocols/replication/Applying"
import { multiPaxos } from "synod/services/consensus/internal/replica/algorithms/multiPaxosReplica"
import { raft } from "synod/services/consensus/internal/replica/algorithms/raftReplica"
import { withOrigin } from "synod/services/consensus/internal/replica/origin"
import { durableSize } from "synod/services/consensus/internal/replica/snapshot/durableSize"
import { KeyValue } from "synod/services/KeyValue"

const mebibyte = 1_048_576

/**
 * Appends a MiB for each size of the state, in MiB. The plan knows this part of the size. Returns the sizes of the
 * checkpoints, and that of the journal at the end.
 */
const run = (sizes: ReadonlyArray<number>, known?: number) => {
  const plan = new CheckpointPlan<number>(16 * mebibyte, known === undefined ? undefined : (bytes) => bytes * known)
  const checkpoints: Array<number> = []
  let appended = 0
  for (const size of sizes) {
    if (!plan.isDue(++appended * mebibyte, size * mebibyte)) continue
    plan.wrote(size * mebibyte, size * mebibyte)
    checkpoints.push(size)
    appended = 0
  }
  return { checkpoints, journal: (checkpoints.at(-1) ?? 0) + appended }
}

const growing = Array.from({ length: 500 }, (_, i) => i + 1)
const steady = (size: number) => Array.from({ length: 1_000 }, () => size)

describe("checkpoints", () => {
  it("do not write a growing log again", () => {
    expect(run(growing).checkpoints).toEqual([17, 52, 157, 472])
    expect(run(growing, 1).checkpoints).toEqual([])
  })

  it("follow as soon as a snapshot has shortened the log", () => {
    expect(run([...growing, 2], 1)).toEqual({ checkpoints: [2], journal: 2 })
  })

  it("replace a large checkpoint as soon as the state is small", () => {
    expect(run([...steady(200).slice(0, 420), 2], 1)).toEqual({ checkpoints: [200, 2], journal: 2 })
  })

  it("of a small state are as frequent as without an estimate", () => {
    expect(run(steady(4), 1)).toEqual(run(steady(4)))
  })

  it.each([1, 0.5, 0.01])("write less than was appended, if the estimate is %d of the size", (known) => {
    const { checkpoints } = run(steady(100), known)
    expect(checkpoints.length).toBeGreaterThan(3)
    expect(checkpoints.length).toBeLessThanOrEqual(10)
  })

  it("are tried again after twice as many bytes if the storage has refused one", () => {
    const plan = new CheckpointPlan<number>(100)
    plan.failed(150)
    expect([plan.isDue(300, 0), plan.isDue(301, 0)]).toEqual([false, true])
  })
})

describe("the estimate for a replica", () => {
  const { machine } = KeyValue
  const started = { node: NodeId.make("a"), nodes: [NodeId.make("a")] }
  const ofRaft = { electionTimeout: 100, heartbeatInterval: 10, clockDrift: undefined, isJoining: false }
  const ofPaxos = { beatInterval: 10, patience: 100, quorums: undefined }

  it.each([
    ["Raft", withOrigin(raft({ ...ofRaft, snapshotEvery: 9 }, machine), started)],
    ["Multi-Paxos", withOrigin(multiPaxos({ ...ofPaxos, snapshotEvery: 9 }, machine), started)]
  ])("reaches the node of %s", (_, { codecs }) => {
    const inner = { log: Log.empty(), snapshot: { data: new Uint8Array(8_000) } }
    expect(codecs.sizeOf?.({ inner, origin: undefined } as never)).toBe(8_000)
  })

  it("follows appends, truncations, compactions and snapshots", () => {
    const entry = (command: number): Entry<number> => ({
      _tag: "Command",
      term: 1,
      session: 1,
      sequence: 1,
      lowest: 1,
      command
    })
    const sizeOf = durableSize({ sizeOf: (command: number) => command })
    const thousands = (log: Log<Entry<number>>, data = new Uint8Array(0)) =>
      Math.round(sizeOf({ log, snapshot: { data } }) / 1_000)
    const two = Log.empty<Entry<number>>().append(entry(1_000)).append(entry(2_000))
    const three = two.append(entry(4_000))
    expect([two, three, three.truncateFrom(2), three, three.compactTo(2)].map((log) => thousands(log)))
      .toEqual([3, 7, 1, 7, 4])
    expect(thousands(three.compactTo(2), new Uint8Array(8_000))).toBe(12)
  })
})
