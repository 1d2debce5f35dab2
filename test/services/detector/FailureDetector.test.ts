import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Choice from "synod/core/Choice"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Network from "synod/network/Network"
import * as FailureDetector from "synod/services/FailureDetector"
import * as KeyValue from "synod/services/KeyValue"
import * as LeaderElection from "synod/services/LeaderElection"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { going, id, names } from "../support.js"

const layers = {
  timeout: FailureDetector.layerTimeout,
  adaptive: FailureDetector.layerAdaptive,
  "phi-accrual": FailureDetector.layerPhiAccrual,
  swim: FailureDetector.layerSwim
}

const faultyNetwork = Layer.build(
  Layer.provide(FaultInjection.layer({ choice: Choice.random(1) }), Network.layerMemory({ serialise: true }))
)

/** The service of a layer at each of three nodes, and a function that stops one of them. */
const three = <A, E, R>(layer: (node: string) => Layer.Layer<A, E, R>) =>
  Effect.gen(function*() {
    const scope = yield* Effect.scope
    const nodes = yield* Effect.forEach(names, (node) =>
      Effect.gen(function*() {
        const own = yield* Scope.fork(scope, "sequential")
        return { context: yield* Scope.provide(Layer.build(layer(node)), own), stop: Scope.close(own, Exit.void) }
      }))
    return nodes as [typeof nodes[number], typeof nodes[number], typeof nodes[number]] // there are three names
  })

describe("FailureDetector", () => {
  it.effect("its changes, and those of an election, fail when the node stops", () =>
    going(Effect.gen(function*() {
      const network = Layer.succeedContext(yield* faultyNetwork)
      const [{ context, stop }] = yield* three((node) =>
        Layer.provideMerge(
          LeaderElection.layerOmega,
          Layer.provide(FailureDetector.layerAdaptive({ node, nodes: names }), network)
        )
      )
      const ends = Effect.all([
        Effect.flip(Stream.runDrain(Context.get(context, FailureDetector.FailureDetector).changes)),
        Effect.flip(Stream.runDrain(Context.get(context, LeaderElection.LeaderElection).changes))
      ], { concurrency: 2 })
      const [errors] = yield* Effect.all([ends, Effect.delay(stop, 100)], { concurrency: 2 })
      expect([...errors, ...yield* ends].map(({ _tag }) => _tag)).toEqual(Array(4).fill("Unavailable"))
    })))

  for (const [algorithm, layerOf] of Object.entries(layers)) {
    it.effect(`${algorithm}: a stopped node is suspected by all, and trusted again when it returns without its memory`, () =>
      going(Effect.gen(function*() {
        const network = yield* faultyNetwork
        const layer = (node: string) =>
          Layer.provide(layerOf({ node, nodes: names, interval: 100, seed: 1 }), Layer.succeedContext(network))
        const [a, b, c] = yield* three(layer)
        const detector = Context.get(a.context, FailureDetector.FailureDetector)
        const edges = yield* Queue.unbounded<string>()
        yield* Effect.forkScoped(
          Stream.runForEach(detector.changes, ({ _tag, node }) => Queue.offer(edges, `${_tag} ${node}`))
        )
        yield* Effect.sleep(200)
        yield* b.stop
        expect(yield* Queue.take(edges)).toBe("Suspect b")
        expect([...yield* detector.suspected]).toEqual(["b"])
        expect(yield* Effect.forEach(["a", "b", "c", "z"], (node) => detector.opinion(id(node)))).toEqual([
          "unknown",
          "suspected",
          "trusted",
          "unknown"
        ])
        const other = Context.get(c.context, FailureDetector.FailureDetector)
        expect(Option.getOrThrow(yield* Stream.runHead(other.changes))).toEqual({ _tag: "Suspect", node: "b" })
        yield* Layer.build(layer("b"))
        expect(yield* Queue.take(edges)).toBe("Trust b")
        const knows = (count: number) =>
          Stream.runHead(Stream.filter(detector.views, ({ nodes }) => nodes.length === count))
        yield* detector.forget(id("b"))
        yield* knows(2)
        expect(yield* detector.opinion(id("b"))).toBe("unknown")
        yield* detector.watch(id("d"))
        yield* knows(3)
        expect(yield* Queue.take(edges)).toBe("Suspect d") // there is no node with that name
      })))
  }

  it("refuses invalid options at once", () => {
    expect(() => FailureDetector.layerTimeout({ node: "z", nodes: names })).toThrow("node \"z\" is not among nodes")
    expect(() => FailureDetector.layerSwim({ node: "a", nodes: ["a", "a"] })).toThrow("listed twice")
    expect(() => FailureDetector.layerAdaptive({ node: "a", nodes: names, interval: 100, timeout: 50 })).toThrow(
      "at most the shortest timeout"
    )
  })
})

/** Writes the term of each leadership into `log`, and whether it was interrupted. */
const reign = (log: Array<string>) => (term: number | undefined) =>
  Effect.onInterrupt(
    Effect.andThen(Effect.sync(() => log.push(`leads ${term}`)), Effect.never),
    () => Effect.sync(() => log.push("interrupted"))
  )

describe("LeaderElection", () => {
  it.effect("Omega: the smallest trusted node leads; in a partition each side has a leader until it heals", () =>
    going(Effect.gen(function*() {
      const network = yield* faultyNetwork
      const nodes = yield* three((node) =>
        LeaderElection.layerOmega.pipe(
          Layer.provide(FailureDetector.layerAdaptive({ node, nodes: names, interval: 100, seed: 1 })),
          Layer.provide(Layer.succeedContext(network))
        )
      )
      const [a, b, c] = nodes.map(({ context }) => Context.get(context, LeaderElection.LeaderElection)) as [
        LeaderElection.LeaderElectionService,
        LeaderElection.LeaderElectionService,
        LeaderElection.LeaderElectionService
      ]
      const follows = (node: LeaderElection.LeaderElectionService, leader: string) =>
        Stream.runHead(Stream.filter(node.changes, (one) => one.leader === leader))
      const log: Array<string> = []
      yield* Effect.forkScoped(b.whileLeading(reign(log)))
      yield* follows(c, "a")
      const control = Context.get(network, FaultInjection.FaultInjection)
      yield* control.partition(
        new Map([[id("a"), new Set([id("b"), id("c")])], [id("b"), new Set([id("a")])], [id("c"), new Set([id("a")])]])
      )
      yield* follows(c, "b")
      expect(yield* a.leader).toEqual({ leader: "a", isSelf: true, term: undefined })
      yield* Effect.sleep(50)
      expect(log).toEqual(["leads undefined"])
      yield* control.heal
      yield* follows(b, "a")
      yield* Effect.sleep(50)
      expect(log).toEqual(["leads undefined", "interrupted"])
      expect(yield* a.whileLeading(() => Effect.succeed("done"))).toBe("done")
    })))

  it.effect("consensus: terms grow, the old leader is interrupted, and a stopped node's election ends", () =>
    going(Effect.gen(function*() {
      const ground = yield* Layer.build(Layer.merge(Network.layerMemory(), Storage.layerMemory))
      const nodes = yield* three((node) =>
        LeaderElection.layerConsensus(Effect.map(KeyValue.KeyValue, ({ replica }) => replica)).pipe(
          Layer.provide(KeyValue.KeyValue.layer),
          Layer.provide(Raft.layer({ node, nodes: names, seed: node.charCodeAt(0) })),
          Layer.provide(Layer.succeedContext(ground))
        )
      )
      const elections = nodes.map(({ context }) => Context.get(context, LeaderElection.LeaderElection))
      const terms: Array<number> = []
      const first = yield* Effect.raceAll(
        elections.map((election) =>
          election.whileLeading((term) => Effect.as(Effect.sync(() => terms.push(term!)), elections.indexOf(election)))
        )
      )
      const log: Array<string> = []
      const reigning = yield* Effect.forkScoped(elections[first]!.whileLeading(reign(log)))
      yield* Effect.sleep(50)
      yield* nodes[first]!.stop
      expect(yield* Effect.flip(Fiber.join(reigning))).toBeInstanceOf(LeaderElection.ElectionEnded)
      expect(log).toEqual([`leads ${terms[0]}`, "interrupted"])
      const rest = elections.filter((_, i) => i !== first)
      yield* Effect.raceAll(
        rest.map(({ whileLeading }) => whileLeading((term) => Effect.sync(() => terms.push(term!))))
      )
      expect(terms[1]).toBeGreaterThan(terms[0]!)
    })))
})
