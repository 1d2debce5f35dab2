/** The part of a status about upgrades. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Network from "synod/network/Network"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"
import { going, id } from "../../support.js"
import { readByEarlier } from "./earlierRelease.js"

/** Counts under a Schema of its commands. */
const counter = <C extends { readonly add: number }, I>(command: Schema.Schema<C, I>, version = 1) =>
  ReplicatedStateMachine.machine("counter", {
    command,
    result: Schema.Int,
    state: Schema.Int,
    initial: 0,
    version,
    apply: (state: number, { add }: C) => [state + add, state + add] as const
  })

const before = counter(Schema.Struct({ add: Schema.Int }))
const after = counter(Schema.Struct({ note: Schema.optional(Schema.String), add: Schema.Int }))
const second = counter(Schema.Struct({ add: Schema.Int }), 2)

const ground = Effect.gen(function*() {
  const disk = MemoryDisk.make()
  const context = yield* Layer.build(Layer.merge(Network.layerMemory(), Storage.layerMemoryDisk(disk)))
  const start = (node: string, nodes: ReadonlyArray<string>, machine: typeof before | typeof after) =>
    Layer.build(
      Raft.layer({ node, nodes, seed: node.charCodeAt(0) }).pipe(Layer.provide(Layer.succeedContext(context)))
    ).pipe(
      Effect.flatMap((built) =>
        Context.get(built, ReplicatedStateMachine.Consensus).replicate<number, { readonly add: number }, number>(
          machine
        )
      )
    )
  const recovered = Effect.scoped(Effect.map(
    disk.storage.open({ node: id("a"), cluster: "synod/counter", journal: "counter" }),
    (journal) => journal.recovered
  ))
  /** Runs node a alone for a while. */
  const obstaclesUnder = (machine: typeof before | typeof after) =>
    Effect.scoped(Effect.gen(function*() {
      const a = yield* start("a", ["a"], machine)
      yield* a.propose({ add: 1 })
      yield* Effect.sleep("10 seconds")
      return (yield* a.status).rollbackObstacles
    }))
  return { start, obstaclesUnder, recovered }
})

describe("the status of a replica", () => {
  it.scoped("shows the protocol version of its members, and which of them have its Schemas", () =>
    going(Effect.gen(function*() {
      const { start } = yield* ground
      const abc = ["a", "b", "c"]
      const a = yield* start("a", abc, before)
      yield* start("b", abc, before)
      const silent = (yield* a.status).members.find(({ node }) => node === "c")
      expect(silent).toEqual({ node: "c", role: "voter" })
      yield* start("c", abc, after)
      yield* a.propose({ add: 1 })
      expect((yield* a.status).members).toEqual([
        { node: "a", role: "voter", protocol: 7, hasSameSchemas: true },
        { node: "b", role: "voter", protocol: 7, hasSameSchemas: true },
        { node: "c", role: "voter", protocol: 7, hasSameSchemas: false }
      ])
    })))

  it.scoped("counts members as having its Schemas, for any version of the machine", () =>
    going(Effect.gen(function*() {
      const { start } = yield* ground
      const abc = ["a", "b", "c"]
      const [a] = yield* Effect.forEach(abc, (node) => start(node, abc, node === "c" ? before : second))
      yield* a!.propose({ add: 1 })
      expect((yield* a!.status).members.map(({ hasSameSchemas }) => hasSameSchemas)).toEqual([true, true, true])
    })))

  it.scoped("lists no obstacle to Synod 0.1.0 if all data were written under one Schema", () =>
    going(Effect.gen(function*() {
      const { obstaclesUnder, recovered } = yield* ground
      expect(yield* obstaclesUnder(before)).toEqual([])
      expect(yield* obstaclesUnder(before)).toEqual([])
      expect(readByEarlier(before, yield* recovered).log.last).toBeGreaterThan(0)
    })))

  it.scoped("lists changed Schemas as an obstacle to Synod 0.1.0, which refuses such data", () =>
    going(Effect.gen(function*() {
      const { obstaclesUnder, recovered } = yield* ground
      yield* obstaclesUnder(before)
      for (const machine of [after, before]) {
        expect(yield* obstaclesUnder(machine)).toEqual([expect.stringContaining("several Schemas")])
        const data = yield* recovered
        expect(() => readByEarlier(before, data)).toThrow("unknown kind of record: 253")
      }
    })))

  it.scoped("lists a version of the machine as an obstacle to Synod 0.1.0", () =>
    going(Effect.gen(function*() {
      const { obstaclesUnder } = yield* ground
      expect(yield* obstaclesUnder(second)).toEqual([expect.stringContaining("version 2")])
    })))
})
