/** The state of a machine may be any value, also one that is falsy. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Network from "synod/network/Network"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"
import type { Algorithm } from "../../support.js"
import { going } from "../../support.js"

const algorithms: ReadonlyArray<readonly [string, Algorithm]> = [
  ["Raft", Raft.layer],
  ["Multi-Paxos", MultiPaxos.layer]
]

const states = [0, "", false, null, undefined] as const

describe.each(algorithms)("a machine over %s", (_, algorithm) => {
  it.effect.each(states)(
    "starts with the state %o, can return to it, and has it after a restart",
    (empty) =>
      going(Effect.gen(function*() {
        const state = Schema.Union([
          Schema.Union([
            Schema.Literal(0),
            Schema.Literal(""),
            Schema.Literal(false),
            Schema.Null,
            Schema.Literal("full")
          ]),
          Schema.Undefined
        ])
        const machine = ReplicatedStateMachine.machine("any", {
          command: state,
          result: state,
          state,
          initial: empty,
          apply: (before, after) => [after, before]
        })
        const ground = Layer.merge(Network.layerMemory(), Storage.layerMemoryDisk(MemoryDisk.make()))
        const replica = Effect.flatMap(
          Layer.build(Layer.provide(algorithm({ node: "a", nodes: ["a"], seed: 1, snapshotEvery: 3 }), ground)),
          (context) => Context.get(context, ReplicatedStateMachine.Consensus).replicate(machine)
        )
        yield* Effect.scoped(Effect.gen(function*() {
          const { propose, read } = yield* replica
          expect(yield* propose("full")).toBe(empty)
          expect(yield* propose(empty)).toBe("full")
          expect(yield* read((state) => state)).toBe(empty)
        }))
        const { read } = yield* replica
        expect(yield* read((state) => state)).toBe(empty)
      }))
  )
})
