/** The key-value store over PBFT with four nodes, of which any may be lost: memory and TCP, Ed25519 and HMAC. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Choice from "synod/core/Choice"
import * as NodeId from "synod/core/NodeId"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Grudge from "synod/network/Grudge"
import * as Network from "synod/network/Network"
import * as KeyValue from "synod/services/KeyValue"
import * as Pbft from "synod/services/Pbft"
import * as Storage from "synod/storage/Storage"
import { freePort, tcp } from "../../../../network/support.js"
import type { Cluster } from "../../../support.js"
import { going, quiet } from "../../../support.js"
import { workload } from "../../../workload.js"

const names = ["a", "b", "c", "d"] as const
type Name = typeof names[number]

const pairs = Object.fromEntries(names.map((name) => [name, Pbft.generateKeys()])) as Record<
  Name,
  ReturnType<typeof Pbft.generateKeys>
>
const publicKeys = Object.fromEntries(names.map((name) => [name, pairs[name].publicKey]))

const authentication = (kind: "Ed25519" | "Hmac", self: Name): Pbft.Authentication => {
  const { privateKey } = pairs[self]
  const secrets = Object.fromEntries(names.map((peer) => [peer, [self, peer].sort().join(" and ")]))
  return kind === "Ed25519" ? { _tag: kind, privateKey, publicKeys } : { _tag: kind, privateKey, publicKeys, secrets }
}

type Ground = Context.Context<Network.Network | FaultInjection.FaultInjection | Storage.Storage>

const memory = Effect.map(
  Layer.build(
    Layer.merge(Layer.provide(FaultInjection.layer(), Network.layerMemory({ serialise: true })), Storage.layerMemory)
  ),
  (ground): Record<Name, Ground> => ({ a: ground, b: ground, c: ground, d: ground })
)

const overTcp = Effect.gen(function*() {
  const ports = { a: yield* freePort, b: yield* freePort, c: yield* freePort, d: yield* freePort }
  const ground = (name: Name) =>
    Layer.build(Layer.merge(Layer.provide(FaultInjection.layer(), tcp(NodeId.make(name), ports)), Storage.layerMemory))
  return { a: yield* ground("a"), b: yield* ground("b"), c: yield* ground("c"), d: yield* ground("d") }
})

const start = (kind: "Ed25519" | "Hmac", name: Name, ground: Ground, options: Partial<Pbft.Options> = {}) =>
  Layer.build(
    KeyValue.KeyValue.layer.pipe(
      Layer.provide(Pbft.layer({
        node: name,
        nodes: names,
        seed: name.charCodeAt(0),
        authentication: authentication(kind, name),
        patience: 400,
        snapshotEvery: 16,
        timeout: "5 seconds",
        ...options
      })),
      Layer.provide(Layer.succeedContext(ground))
    )
  ).pipe(Effect.map((built) => Context.get(built, KeyValue.KeyValue)))

/** For operations that must succeed. On a busy machine, a change of the primary can outlast the timeout of clients. */
const patient = { timeout: "1 minute" } as const

const story = <E, R>(kind: "Ed25519" | "Hmac", groundsOf: Effect.Effect<Record<Name, Ground>, E, R>, think: number) =>
  Effect.gen(function*() {
    const grounds = yield* groundsOf
    const stores = {
      a: yield* start(kind, "a", grounds.a),
      b: yield* start(kind, "b", grounds.b),
      c: yield* start(kind, "c", grounds.c),
      d: yield* start(kind, "d", grounds.d)
    }
    yield* stores.a.put("warm", "up", patient)
    const load = workload({ stores } as unknown as Cluster, Choice.random(7), think) // it asks only for stores
    let isOver = false
    const answered = (more: number) => {
      const enough = load.tally.ok + more
      return Effect.repeat(Effect.sleep(20), { until: () => load.tally.ok >= enough })
    }
    const controls = new Set(names.map((name) => Context.get(grounds[name], FaultInjection.FaultInjection)))
    const nemesis = Effect.gen(function*() {
      yield* answered(5)
      yield* stores.a.replica.crash(new Error("a bug in the primary"))
      yield* answered(5)
      const cut = Grudge.components([NodeId.make("a")], ["b", "c", "d"].map(NodeId.make))
      yield* Effect.forEach(controls, (control) => control.partition(cut))
      yield* answered(5) // the other replicas execute it, with another primary
      yield* Effect.forEach(controls, (control) => control.heal)
      yield* answered(5)
      isOver = true
    })
    yield* Effect.all([nemesis, ...Array.from({ length: 6 }, (_, i) => load.client(i, () => isOver))], {
      concurrency: "unbounded"
    })
    expect(load.verdict()).toMatchObject({ verdict: "consistent" })
    yield* stores.b.put("k9", "last", patient)
    const contents = yield* Effect.forEach(
      names,
      (name) => stores[name].replica.read((store) => JSON.stringify(store), patient)
    )
    expect(new Set(contents).size).toBe(1)
    expect((yield* stores.b.replica.status).term).toBeGreaterThan(0)
  })

describe("KeyValue over PBFT", () => {
  // every message is signed and verified, which is slow on a busy machine
  it.effect(
    "a linearizable history through a crash and a partition: memory, Ed25519",
    () => going(story("Ed25519", memory, 60), 25)
  )

  it.live("a linearizable history over TCP, HMAC", () => quiet(story("Hmac", overTcp, 8)))

  it("fewer than 3f + 1 nodes, and a missing key, are refused immediately", () => {
    const options = { node: "a", nodes: names, authentication: authentication("Ed25519", "a") }
    expect(() => Pbft.layer({ ...options, faults: 2 })).toThrow(/at least 7/)
    expect(() => Pbft.layer({ ...options, nodes: [...names, "e"] })).toThrow(/no public key of "e"/)
  })
})
