/** All services of a node have one timeout and one health. */
import { describe, expect } from "@effect/vitest"
import { Effect, Fiber, Layer, Schema } from "effect"
import { ClusterNode, DistributedLock, FailureDetector, MutualExclusion, ReplicatedStateMachine } from "synod/cluster"
import { NodeHalted } from "synod/node/NodeError"
import { Nodes, TestCluster } from "synod/testing"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"
import { count, isReady, on, soon, Total, total } from "./support.js"

const sim = () => ({ seeds: scaled(1), timeout: 170_000 })
const nodes = ["a", "b", "c"] as const
const allowsDefect = (defect: unknown) => defect instanceof NodeHalted

const reports = (flags: { readonly isLive: boolean; readonly isReady: boolean }, problem: RegExp) =>
  Effect.map(
    ClusterNode.health,
    (health) => expect(health).toEqual({ ...flags, problems: [expect.stringMatching(problem)] })
  )

const onlyLive = { isLive: true, isReady: false }

describe("a pause of five seconds", () => {
  const following = Layer.merge(DistributedLock.layer(), FailureDetector.layerAdaptive())
  const set = Layer.merge(
    DistributedLock.layer({ lease: "4 seconds" }),
    FailureDetector.layerAdaptive({ timeout: "2 seconds" })
  )
  const cases = [
    ["loses a node at the default lostAfter", on(following, { peers: nodes }), true],
    ["loses no node if lostAfter is longer", on(following, { peers: nodes, lostAfter: "15 seconds" }), false],
    ["loses a node whose services have their own times", on(set, { peers: nodes, lostAfter: "15 seconds" }), true]
  ] as const
  for (const [name, layer, isLost] of cases) {
    it.sim(
      name,
      sim(),
      Effect.gen(function*() {
        const cluster = yield* Nodes.make()
        const [a, b] = yield* Effect.forEach(nodes, (node) => cluster.start(node, layer))
        yield* soon(a!.run(isReady))
        let isHeld = false
        const work = DistributedLock.withLock("x")(() => (isHeld = true, Effect.sleep("8 seconds")))
        const holder = yield* Effect.forkChild(Effect.isFailure(a!.run(work)))
        yield* soon(Effect.sync(() => isHeld))
        yield* Effect.andThen(a!.pause, Effect.sleep("5 seconds"))
        const isSuspected = (yield* b!.run(FailureDetector.suspected)).size > 0
        yield* a!.resume
        expect([isSuspected, yield* Fiber.join(holder)]).toEqual([isLost, isLost])
      })
    )
  }
})

/** `Total` with an `apply` that takes a value from its own process. */
const impure = (own: number, version = 1) =>
  on(Layer.effect(
    Total,
    Effect.flatMap(
      ReplicatedStateMachine.Consensus,
      ({ replicate }) =>
        replicate(ReplicatedStateMachine.machine("Total", {
          version,
          command: Schema.Int,
          result: Schema.Int,
          state: Schema.Int,
          initial: 0,
          apply: (sum, by) => [sum + by + own, by]
        }))
    )
  ))

describe("a state that no restart can mend is live and not ready", () => {
  it.sim(
    "if the replicas have diverged, and no majority agrees",
    sim(),
    Effect.gen(function*() {
      const cluster = yield* TestCluster.make((name) => impure(nodes.indexOf(name)), { nodes, allowsDefect })
      yield* soon(cluster.nodes.a.run(count()))
      // the last node to learn of it has already lost the others
      const problem = /give another state than at|no majority/
      for (const name of nodes) yield* soon(cluster.nodes[name].run(reports(onlyLive, problem)))
    })
  )

  it.sim(
    "if one replica differs from the majority, until it has a blank disk",
    sim(),
    Effect.gen(function*() {
      const { nodes: { a, c } } = yield* TestCluster.make((name) => impure(Number(name === "c")), {
        nodes,
        allowsDefect
      })
      yield* soon(a.run(count()))
      yield* soon(c.run(reports(onlyLive, /give another state than at a, b/)))
      yield* c.restart({ disk: "blank", layer: impure(0) })
      for (const node of [a, c]) yield* soon(node.run(isReady))
      expect(yield* c.run(total)).toBe(1)
    })
  )

  it.sim(
    "if its release does not know the version of a machine",
    sim(),
    Effect.gen(function*() {
      const { nodes: { a, c } } = yield* TestCluster.make(impure(0, 2), { nodes, allowsDefect })
      yield* soon(a.run(Effect.flatMap(Total, ({ status }) => Effect.map(status, ({ version }) => version === 2))))
      yield* c.restart({ disk: "blank", layer: impure(0) })
      yield* soon(c.run(reports(onlyLive, /start it with a release that has version 2/)))
    })
  )

  it.sim(
    "if a mutual exclusion has lost its disk",
    sim(),
    Effect.gen(function*() {
      const { nodes: { c } } = yield* TestCluster.make(on(MutualExclusion.layerRicartAgrawala()), {
        nodes,
        allowsDefect
      })
      yield* c.run(MutualExclusion.withLock(() => Effect.void))
      yield* c.restart({ disk: "blank" })
      yield* soon(c.run(reports(onlyLive, /its disk is blank/)))
    })
  )
})

it.sim(
  "a state near its limit is a problem of a ready node, until it has shrunk",
  sim(),
  Effect.gen(function*() {
    class Text extends ReplicatedStateMachine.Tag<Text>()("Text", {
      command: Schema.String,
      result: Schema.Void,
      state: Schema.String,
      initial: "",
      apply: (_, text) => [text, undefined]
    }) {}
    const layer = on(Text.layer, { replicas: { maxStateBytes: 10_000, snapshotEvery: 1 } })
    const { nodes: { a } } = yield* TestCluster.make(layer, { nodes: ["a"] })
    const write = (length: number) => Effect.flatMap(Text, (text) => text.propose("x".repeat(length)))
    yield* a.run(write(8_500))
    yield* soon(a.run(reports({ isLive: true, isReady: true }, /85 % of the limit of 10000/)))
    yield* soon(a.run(Effect.andThen(write(100), isReady)))
  })
)
