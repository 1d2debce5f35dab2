import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import * as NodeId from "synod/core/NodeId"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import { Identity } from "../../src/server/identity.js"
import { adjust, settle } from "../virtualTime.js"

it.effect("a blank member that greets in vain hears the heartbeats of a restored cluster, and none of its data", () =>
  Effect.gen(function*() {
    const network = yield* Network.Network
    const heard: Array<string> = []
    const start = (name: string, stored: object) =>
      Effect.gen(function*() {
        const node = NodeId.make(name)
        const identity = new Identity({ id: node } as never, stored, yield* Queue.unbounded<object>())
        yield* identity.declare(network)
        const codec = Codec.fromSchema(Schema.Struct({ _tag: Schema.String }))
        return yield* identity.filter(network).join({ node, codec, receive: (_, { _tag }) => void heard.push(_tag) })
      })
    const leader = yield* start("leader", { backup: { sha256: "0".repeat(64), revision: 1, members: ["gone"] } })
    const blank = yield* start("blank", { isBlank: true })
    const lead = Effect.suspend(() => {
      for (const _tag of ["Heartbeat", "Append", "Beat"]) leader.send(NodeId.make("blank"), { _tag })
      return settle
    })
    yield* lead
    expect(heard).toEqual([]) // it may be a cluster of one node
    blank.send(NodeId.make("gone"), { _tag: "Hello" })
    yield* lead
    expect(heard).toEqual(["Heartbeat", "Beat"])
  }).pipe(Effect.scoped, Effect.provide(Network.layerMemory())))

it.effect("a change of the identity is stored when the disk works again", () =>
  Effect.gen(function*() {
    const written: Array<object> = []
    let failures = 3
    const writeIdentity = (stored: object) =>
      failures-- > 0 ? Effect.fail(new Error("the disk is full")) : Effect.sync(() => written.push(stored))
    const backup = { sha256: "0".repeat(64), revision: 1, members: ["a"] }
    const config = { id: "a", folder: { writeIdentity } } as never
    const identity = new Identity(config, { backup }, yield* Queue.unbounded<object>())
    yield* identity.declare(yield* Network.Network)
    identity.skipped(7)
    yield* Effect.repeat(adjust("1 second"), { times: 9 })
    expect(written).toEqual([{ backup: { ...backup, skippedTo: 7 } }])
  }).pipe(Effect.scoped, Effect.provide(Network.layerMemory())))
