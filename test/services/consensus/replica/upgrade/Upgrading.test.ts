/** The part of a status about upgrades. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { ownVersion } from "synod/network/internal/version"
import * as Network from "synod/network/Network"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { going } from "../../../support.js"

/** Counts under a Schema of its commands. */
const counter = <C extends { readonly add: number }, I>(command: Schema.Codec<C, I>, version = 1) =>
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
  const context = yield* Layer.build(Layer.merge(Network.layerMemory(), Storage.layerMemory))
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
  return { start }
})

describe("the status of a replica", () => {
  it.effect("shows the protocol version of its members, and which of them have its Schemas", () =>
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
        { node: "a", role: "voter", protocol: ownVersion, hasSameSchemas: true },
        { node: "b", role: "voter", protocol: ownVersion, hasSameSchemas: true },
        { node: "c", role: "voter", protocol: ownVersion, hasSameSchemas: false }
      ])
    })))

  it.effect("counts members as having its Schemas, for any version of the machine", () =>
    going(Effect.gen(function*() {
      const { start } = yield* ground
      const abc = ["a", "b", "c"]
      const [a] = yield* Effect.forEach(abc, (node) => start(node, abc, node === "c" ? before : second))
      yield* a!.propose({ add: 1 })
      expect((yield* a!.status).members.map(({ hasSameSchemas }) => hasSameSchemas)).toEqual([true, true, true])
    })))
})
