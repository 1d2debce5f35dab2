/** A service that is rolled back keeps its members and its data, or the operator learns why not. */
import { describe, expect } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { ActorNode, ClusterNode } from "synod/cluster"
import { SimulatedNode } from "synod/cluster/internal/simulated"
import * as NodeId from "synod/core/NodeId"
import { ActorStore } from "synod/durable"
import { share } from "synod/services/consensus/internal/replica/history/declarations"
import * as MachineChange from "synod/services/MachineChange"
import { StorageFailed } from "synod/storage/StorageError"
import { Nodes } from "synod/testing"
import { vi } from "vitest"
import { add, Counter, rosterIs } from "../durable/actors/actor-node/support.js"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"
import { actors, count, isReady, on, soon, Total, total } from "./support.js"

const sim = () => ({ seeds: scaled(1), timeout: 170_000 })
const abc = ["a", "b", "c"]
const both = Layer.merge(actors, Total.layer)

const started = <A, E, R>(names: ReadonlyArray<string>, layerOf: (name: string) => Layer.Layer<A, E, R>) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const nodes = yield* Effect.forEach(names, (name) => cluster.start(name, layerOf(name)))
    for (const node of nodes) yield* soon(node.run(isReady))
    return nodes
  })

const refusalOf = (member: string) =>
  Effect.map(Effect.flip(ActorStore.removeMember(member)), ({ message, reason }) => `${reason}: ${message}`)

describe("a removal", () => {
  it.sim(
    "is refused while the declaration of a member cannot be read",
    sim(),
    Effect.gen(function*() {
      const [a, b] = yield* started(abc, () => on(actors, { peers: abc }))
      const declare = (change: (own: Map<string, ReadonlyArray<number>>) => void) =>
        b!.run(Effect.scoped(Effect.gen(function*() {
          const { channel, publish } = yield* share((yield* SimulatedNode).network, yield* ClusterNode.name)
          // the node would replace a changed entry with its next declaration
          const entries = channel.own[Symbol.iterator].bind(channel.own)
          channel.own[Symbol.iterator] = () => {
            const own = new Map(entries())
            change(own)
            return own.entries()
          }
          publish()
        })))
      const cause = /^Refused: this node cannot read what b declares.*Run the same release at both nodes/
      yield* declare((own) => {
        for (const key of own.keys()) if (key.startsWith("synod/node/")) own.delete(key)
        own.set(`synod/node/{"machines":"of another form"}`, [])
      })
      expect(yield* a!.run(refusalOf("c"))).toMatch(cause)
      yield* declare((own) => own.set("a history", "of another form" as never))
      expect(yield* a!.run(refusalOf("c"))).toMatch(cause)
      yield* b!.stop
      expect(yield* soon(a!.run(ActorStore.removeMember("b")))).toBe(true)
    })
  )

  it.sim(
    "is refused at each node while one of them cannot read its folder",
    sim(),
    Effect.gen(function*() {
      let isBroken = false
      const failure = new StorageFailed({ operation: "the opening", file: "data", code: "EIO", cause: undefined })
      const faulty = Layer.effect(
        SimulatedNode,
        Effect.map(SimulatedNode, (node) => ({
          ...node,
          storage: {
            ...node.storage,
            journals: (id, except) => isBroken && id === "b" ? Effect.fail(failure) : node.storage.journals!(id, except)
          }
        }))
      )
      const [a, b] = yield* started(abc, () => Layer.provide(on(actors, { peers: abc }), faulty))
      isBroken = true
      expect(yield* b!.run(refusalOf("c"))).toMatch(/^Refused: the folder of this node cannot be read \(.*EIO/)
      expect(yield* a!.run(refusalOf("c"))).toMatch(/^Refused: the folder of b cannot be read \(.*EIO.*Repair/)
      isBroken = false
      expect(yield* a!.run(ActorStore.removeMember("c"))).toBe(true)
    })
  )

  it.sim(
    "of a running member waits for the silent ones, and two dead members of five can be removed",
    sim(),
    Effect.gen(function*() {
      const five = [..."abcde"]
      const [a, , , d, e] = yield* started(five, () => on(actors, { peers: five }))
      yield* Effect.zip(d!.kill, e!.kill)
      for (const running of ["a", "c"]) {
        yield* soon(
          Effect.map(
            a!.run(refusalOf(running)),
            (text) => expect(text).toMatch(/^Refused: this node is not connected to d, e.*Start d, e, or first remove/)
          )
        )
      }
      expect(yield* a!.run(ActorStore.removeMember("d"))).toBe(true)
      expect(yield* a!.run(refusalOf("c"))).toContain("not connected to e,")
      expect(yield* a!.run(ActorStore.removeMember("c", { force: true }))).toBe(true)
      expect(yield* soon(a!.run(ActorStore.removeMember("e")))).toBe(true)
      yield* soon(a!.run(rosterIs("a b")))
    })
  )

  it.sim(
    "does not take the kept states of a running machine for another service",
    sim(),
    Effect.gen(function*() {
      const [a] = yield* started(abc, () => on(both, { peers: abc }))
      yield* a!.run(Effect.flatMap(Total, MachineChange.keptStates))
      expect(yield* a!.run(ActorStore.removeMember("c"))).toBe(true)
    })
  )
})

const problems = Effect.map(ClusterNode.health, (health) => health.problems.join("\n"))

const standAlone = (options: ActorNode.Options) => ActorNode.layer([Counter], { partitions: 4, ...options })

describe("a service whose disks are all replaced while it is rolled back", () => {
  const joining = { peers: abc, join: true }
  const earlier = { "a ClusterNode": on(actors, joining), "a stand-alone ActorNode": standAlone(joining) }
  for (const [name, layer] of Object.entries(earlier)) {
    it.sim(
      `to ${name} does not return empty until an operator accepts that one loss`,
      sim(),
      Effect.gen(function*() {
        yield* Effect.addFinalizer(() => Effect.sync(() => vi.unstubAllEnvs()))
        const nodes = yield* started(abc, () => on(both, { peers: abc }))
        const a = nodes[0]!
        const loseAll = Effect.gen(function*() {
          yield* a.run(count(7))
          for (const node of nodes) yield* node.restart({ layer })
          for (const node of nodes) {
            yield* node.restart({ disk: "blank", layer })
            yield* soon(node.run(Effect.zip(add("ann"), rosterIs("a b c"))))
            yield* Effect.sleep("1 second")
          }
          // only the disks can carry the knowledge over this stop
          for (const node of nodes) yield* node.kill
          for (const node of nodes) yield* node.restart({ layer: on(both, joining) })
          expect((yield* Effect.flip(a.run(total)))._tag).toBe("Unavailable")
          yield* a.run(add("ann"))
          expect((yield* a.run(ClusterNode.health)).isReady).toBe(true)
          return /has had data, but no member.*SYNOD_ACCEPT_DISK=(\S+)/.exec(yield* a.run(problems))![1]!
        })
        const token = yield* loseAll
        vi.stubEnv("SYNOD_ACCEPT_DISK", token)
        expect(yield* soon(a.run(total))).toBe(0)
        for (const node of nodes) yield* soon(node.run(isReady))
        if (name === "a ClusterNode") expect(yield* loseAll).not.toBe(token)
      }).pipe(Effect.scoped)
    )
  }

  it.sim(
    "does not return empty on nodes that begin with it and with new disks",
    sim(),
    Effect.gen(function*() {
      const nodes = yield* started(abc, () => on(Total.layer, { peers: abc }))
      yield* nodes[0]!.run(count(7))
      for (const layer of [on(Layer.empty, { peers: abc }), on(Total.layer, { peers: abc })]) {
        for (const node of nodes) {
          yield* node.restart({ disk: "blank", layer })
          yield* Effect.sleep("1 second")
        }
      }
      expect((yield* Effect.flip(nodes[0]!.run(total)))._tag).toBe("Unavailable")
      expect(yield* nodes[0]!.run(problems)).toContain("has had data, but no member that answers has a copy")
    })
  )
})

describe("a stand-alone ActorNode", () => {
  it.sim(
    "keeps the members of a service that is rolled back",
    sim(),
    Effect.gen(function*() {
      const nodes = yield* started(abc, () => on(both, { peers: abc }))
      for (const node of nodes) yield* node.restart({ layer: standAlone({ peers: abc }) })
      expect(yield* nodes[0]!.run(refusalOf("c"))).toMatch(/^Refused: .* a service that does not run \(Total\)/)
    })
  )

  it.sim(
    "removes members if the application keeps journals of its own in the folder",
    sim(),
    Effect.gen(function*() {
      const five = [..."abcde"]
      const byHand = Layer.effectDiscard(
        Effect.flatMap(
          SimulatedNode,
          ({ name, storage }) => storage.open({ node: NodeId.make(name), cluster: "own", journal: "own" })
        )
      )
      const cluster = yield* Nodes.make()
      const layer = Layer.provide(standAlone({ peers: five }), byHand)
      const nodes = yield* Effect.forEach(five, (name) => cluster.start(name, layer))
      yield* soon(nodes[0]!.run(Effect.zip(add("ann"), rosterIs("a b c d e"))))
      yield* nodes[4]!.kill
      expect(yield* soon(nodes[0]!.run(ActorStore.removeMember("d")))).toBe(true)
    })
  )
})
