/** A member that returns with a blank disk, and what the others and its own status say meanwhile. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as NodeId from "synod/core/NodeId"
import * as Network from "synod/network/Network"
import { KeyValue } from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { isSoak } from "../../../scale.js"
import { going } from "../../support.js"

const id = NodeId.make

/** Each start has a blank disk. */
const cluster = Effect.map(
  Layer.build(Network.layerMemory({ serialise: true })),
  (network) => (consensus: ReturnType<typeof Raft.layer>) =>
    Effect.gen(function*() {
      const scope = yield* Effect.acquireRelease(Scope.make(), Scope.close)
      const ground = Layer.merge(Layer.succeedContext(network), Storage.layerMemory)
      const built = yield* Layer.buildWithScope(
        KeyValue.layer.pipe(Layer.provide(consensus), Layer.provide(ground)),
        scope
      )
      return { ...Context.get(built, KeyValue), stop: Scope.close(scope, Exit.void) }
    })
)

describe.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)("%s", (name, layer) => {
  const first = ["a", "b", "c"]

  it.effect.each([
    { who: "joined", options: { node: "d", nodes: ["a"], joins: true }, added: ["d"], removed: ["a"] },
    { who: "began the cluster", options: { node: "c", nodes: first }, added: ["d", "e"], removed: ["a", "b"] }
  ].filter(({ who }) => isSoak || (who === "joined") === (name === "Raft")))(
    "a member that $who is admitted again although all others in its list were removed",
    ({ added, options, removed }) =>
      going(Effect.gen(function*() {
        const start = yield* cluster
        const members = new Map<string, Effect.Success<ReturnType<typeof start>>>()
        for (const node of first) members.set(node, yield* start(layer({ node, nodes: first })))
        const { put, replica } = members.get("c")!
        yield* put("x", "1")
        for (const node of added) {
          members.set(node, yield* start(layer({ node, nodes: ["a"], joins: true })))
          yield* replica.changeMembership([{ _tag: "AddLearner", id: id(node), promote: true }])
          yield* Effect.sleep("3 seconds")
        }
        yield* replica.changeMembership(removed.map((node) => ({ _tag: "Remove", id: id(node) })))
        for (const node of [...removed, options.node]) yield* members.get(node)!.stop
        const blank = yield* start(layer(options))
        yield* Effect.sleep("10 seconds")
        const status = yield* blank.replica.status
        expect(status.problem).toBeUndefined()
        expect(status.members.find(({ node }) => node === options.node)?.role).toBe("voter")
        expect(yield* blank.get("x")).toEqual(Option.some("1"))
      }))
  )

  it.effect("an idle leader does not report that it replicates to a member that has stopped", () =>
    going(Effect.gen(function*() {
      const start = yield* cluster
      const [a, , c] = yield* Effect.forEach(first, (node) => start(layer({ node, nodes: first })))
      yield* a!.replica.transferLeadership({ to: id("a") })
      yield* a!.put("x", "1")
      yield* Effect.sleep("1 second")
      yield* c!.stop
      const { peers } = yield* a!.replica.status
      expect(peers.map(({ mode, node }) => `${node} ${mode}`)).toEqual(["b replicate", "c probe"])
    })))

  it.effect("a member that has removed itself does not blame the election", () =>
    going(Effect.gen(function*() {
      const start = yield* cluster
      const [a] = yield* Effect.forEach(first, (node) => start(layer({ node, nodes: first })))
      yield* a!.replica.transferLeadership({ to: id("a") })
      yield* a!.replica.changeMembership([{ _tag: "Remove", id: id("a") }])
      yield* Effect.sleep("5 seconds")
      expect((yield* a!.replica.status).problem).toContain("it was removed")
    })))
})

it.effect.each([3, 20])(
  "a blank member of PBFT has a problem until it has the %i writes of the others",
  (writes) =>
    going(Effect.gen(function*() {
      const nodes = ["a", "b", "c", "d"]
      const keys = Object.fromEntries(nodes.map((node) => [node, Pbft.generateKeys()]))
      const publicKeys = Object.fromEntries(nodes.map((node) => [node, keys[node]!.publicKey]))
      const layer = (node: string) =>
        Pbft.layer({
          node,
          nodes,
          snapshotEvery: 8,
          authentication: { _tag: "Ed25519", privateKey: keys[node]!.privateKey, publicKeys }
        })
      const start = yield* cluster
      const [a, , , d] = yield* Effect.forEach(nodes, (node) => start(layer(node)))
      for (let i = 1; i <= writes; i++) yield* a!.put("x", String(i))
      yield* Effect.sleep("1 second")
      yield* d!.stop
      const blank = yield* start(layer("d"))
      for (let look = 0; look < 2_000 && (yield* blank.replica.status).problem !== undefined; look++) {
        yield* Effect.sleep(5)
      }
      expect((yield* blank.replica.status).problem).toBeUndefined()
      expect(yield* blank.get("x", { level: "stale" })).toEqual(Option.some(String(writes)))
    }))
)
