/** `ActorNode.layerCaller` in the tests of an application. */
import { Effect } from "effect"
import { ActorNode } from "synod/durable"
import { Nodes, TestCluster } from "synod/testing"
import { expect } from "vitest"
import { it } from "../../../simulated.js"
import { add, Counter, Declared, roster } from "./support.js"

const soon = (effect) => Nodes.eventually(effect, { within: "1 minute", interval: 200 })

it.sim(
  "a caller is no member, and goes on when one is killed",
  { seeds: 1 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const peers = ["a", "b", "c"]
    const host = ActorNode.layer([Counter], { peers, partitions: 2 })
    const [a] = yield* Effect.forEach(peers, (name) => cluster.start(name, host))
    const web = yield* cluster.start("web", ActorNode.layerCaller([Declared], { peers }))
    expect(yield* soon(web.run(add("ann", "first")))).toBe(1)
    expect(yield* a.run(roster)).toBe("a b c")
    yield* a.kill
    expect(yield* soon(web.run(add("ann", "second")))).toBe(2)
  })
)

it.sim(
  "a caller can be one of the nodes of a TestCluster",
  { seeds: 1 },
  Effect.gen(function*() {
    // the caller is a member here, and may be the first to record a number of partitions. It knows only the default
    const layerOf = (name) => name === "web" ? ActorNode.layerCaller([Declared]) : ActorNode.layer([Counter])
    const { nodes } = yield* TestCluster.make(layerOf, { nodes: ["a", "b", "web"] })
    expect(yield* soon(nodes.web.run(add("ann", "first")))).toBe(1)
  })
)
