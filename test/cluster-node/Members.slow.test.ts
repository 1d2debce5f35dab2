/** The members of a `ClusterNode` are those of all its services, also when a release adds one. */
import { describe, expect } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { ActorNode, ClusterNode, FailureDetector, MutualExclusion } from "synod/cluster"
import { ActorStore } from "synod/durable"
import { NodeHalted } from "synod/node/NodeError"
import { it, Nodes } from "synod/testing"
import { Counter, rosterIs } from "../actor-node/support.js"
import { scaled } from "../scale.js"
import { actors, add, count, greeter, greetings, isReady, on, soon, Total, total } from "./support.js"

const sim = (seeds = 1) => ({ seeds: scaled(seeds), timeout: 170_000 })
const abc = ["a", "b", "c"]

const startAll = <A, E, R>(cluster: Nodes.Cluster, names: ReadonlyArray<string>, layer: Layer.Layer<A, E, R>) =>
  Effect.forEach(names, (name) => cluster.start(name, layer))

const problems = Effect.map(ClusterNode.health, (health) => health.problems.join("\n"))

describe("a machine that a release adds", () => {
  for (const algorithm of ["raft", "multi-paxos"] as const) {
    it.sim(
      `begins although every node has the option join, on ${algorithm}`,
      sim(2),
      Effect.gen(function*() {
        const cluster = yield* Nodes.make({ links: { loss: 0.05, delay: { _tag: "Uniform", min: 1, max: 30 } } })
        const first = yield* startAll(cluster, abc, on(actors, { algorithm, peers: abc }))
        yield* soon(first[0]!.run(add("ann", "1")))
        const layer = on(Layer.merge(actors, Total.layer), { algorithm, peers: abc, join: true })
        const nodes = []
        // a rolling deploy waits for each node to be ready
        for (const node of first) {
          nodes.push(yield* node.restart({ layer }))
          yield* soon(nodes.at(-1)!.run(Effect.map(ClusterNode.health, ({ isReady }) => isReady)))
          if (nodes.length === 1) expect(yield* nodes[0]!.run(problems)).toContain("begins when every member runs it")
        }
        for (const node of nodes) yield* soon(node.run(isReady))
        expect(yield* nodes[0]!.run(count())).toBe(1)
        yield* soon(nodes[1]!.run(rosterIs("a b c")))
        for (const node of nodes) yield* node.restart()
        for (const node of nodes) expect(yield* soon(node.run(total))).toBe(1)
      })
    )
  }

  it.sim(
    "begins once, through kills and cuts",
    sim(3),
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const first = yield* startAll(cluster, abc, ActorNode.layer([Counter], { partitions: 4, peers: abc }))
      yield* soon(first[0]!.run(add("ann", "1")))
      const layer = on(Layer.merge(actors, Total.layer), { peers: abc, join: true })
      const nodes = yield* Effect.forEach(first, (node) => node.restart({ layer }))
      yield* cluster.nemesis({ duration: "5 seconds", faults: ["kill", "partition", "pause", "lossy-link"] })
      for (const node of nodes) yield* soon(node.run(isReady))
      for (const [i, node] of nodes.entries()) expect(yield* node.run(count())).toBe(i + 1)
    })
  )

  it.sim(
    "never begins empty while a voter that may have its data is silent",
    sim(),
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const peers = [..."abcde"]
      const a = yield* cluster.start("a", on(Layer.merge(actors, Total.layer)))
      yield* a.run(Effect.zip(count(7), add()))
      // the cluster grows while a release without the machine runs
      const without = on(actors, { peers, join: true })
      const grown = [yield* a.restart({ layer: without }), ...yield* startAll(cluster, peers.slice(1), without)]
      yield* soon(a.run(rosterIs("a b c d e")))
      yield* a.kill
      const layer = on(Layer.merge(actors, Total.layer), { peers, join: true })
      const [b] = yield* Effect.forEach(grown.slice(1), (node) => node.restart({ layer }))
      yield* soon(b!.run(add("ann", "2")))
      yield* Effect.sleep("3 seconds")
      expect((yield* Effect.flip(b!.run(total)))._tag).toBe("Unavailable")
      yield* a.restart({ layer })
      expect(yield* soon(b!.run(total))).toBe(7)
    })
  )

  it.sim(
    "does not begin on nodes that have all lost their disks",
    sim(),
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const nodes = yield* startAll(cluster, abc, on(Layer.merge(actors, Total.layer), { peers: abc, join: true }))
      expect((yield* Effect.flip(nodes[0]!.run(count())))._tag).toBe("Unavailable")
      expect((yield* nodes[0]!.run(ClusterNode.health)).isReady).toBe(false)
    })
  )
})

describe("a change of the members", () => {
  const app = Layer.mergeAll(actors, Total.layer, greeter, FailureDetector.layerAdaptive())
  const watched = Effect.map(FailureDetector.view, ({ nodes }) => nodes.toSorted().join())
  const is = <E, R>(effect: Effect.Effect<string, E, R>, text: string) =>
    Effect.map(effect, (found) => expect(found).toBe(text))

  it.sim(
    "reaches machines, plain actors and detectors",
    sim(),
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const [a, , c] = yield* startAll(cluster, abc, on(app, { peers: abc }))
      yield* soon(a!.run(isReady))
      yield* a!.run(count())
      // neither new node names the other
      const d = yield* cluster.start("d", on(app, { peers: [...abc, "d"], join: true }))
      const e = yield* cluster.start("e", on(app, { peers: [...abc, "e"], join: true }))
      yield* soon(a!.run(rosterIs("a b c d e")))
      for (const node of [a!, d, e]) {
        yield* soon(node.run(Effect.zip(is(greetings, "a,b,c,d,e"), is(watched, "a,b,c,d,e"))))
      }
      yield* a!.run(ActorStore.removeMember("c"))
      yield* soon(c!.run(Effect.map(problems, (text) => expect(text).toMatch(/Total: this node was removed/))))
      yield* c!.stop
      yield* soon(e.run(Effect.zip(is(greetings, "a,b,d,e"), is(watched, "a,b,d,e"))))
      expect(yield* e.run(total)).toBe(1)
    })
  )

  it.sim(
    "is refused while a service with fixed members runs",
    sim(),
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const fixed = Layer.mergeAll(actors, Total.layer, MutualExclusion.layerRicartAgrawala())
      const [a] = yield* startAll(cluster, abc, on(fixed, { peers: abc }))
      yield* soon(a!.run(isReady))
      expect((yield* Effect.flip(a!.run(ActorStore.addMember("d")))).message).toMatch(
        /mutual exclusion "lock" can never/
      )
      const d = yield* cluster.start("d", on(fixed, { peers: [...abc, "d"], join: true }))
      const entered = yield* Effect.timeoutOption(d.run(MutualExclusion.withLock(() => Effect.void)), "6 seconds")
      expect(entered._tag).toBe("None") // a would not ask d for its consent
      yield* a!.run(Effect.zip(rosterIs("a b c"), MutualExclusion.withLock(() => Effect.void)))
    })
  )
})

describe("folders that each began alone", () => {
  const alone = Effect.gen(function*() {
    const nodes = yield* startAll(yield* Nodes.make({ allowsDefect: (defect) => defect instanceof NodeHalted }), [
      "a",
      "b"
    ], on(Total.layer))
    for (const node of nodes) yield* node.run(count())
    return nodes
  })

  it.sim(
    "do not start as a cluster",
    sim(),
    Effect.gen(function*() {
      const a = yield* (yield* alone)[0]!.restart({ layer: on(Total.layer, { peers: ["a", "b"] }) })
      expect((yield* Effect.flip(a.run(total))).message).toMatch(/is that of a single node.*SYNOD_JOIN=true/)
    })
  )

  it.sim(
    "stop when they meet, if both are told to join",
    sim(),
    Effect.gen(function*() {
      const layer = on(Total.layer, { peers: ["a", "b"], join: true })
      const nodes = yield* Effect.forEach(yield* alone, (node) => node.restart({ layer }))
      yield* Effect.sleep("2 seconds")
      for (const node of nodes) {
        expect(yield* node.run(problems)).toMatch(/belong to another cluster of the same name/)
        expect((yield* Effect.flip(node.run(count())))._tag).toBe("Unavailable")
      }
    })
  )
})
