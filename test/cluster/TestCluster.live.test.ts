/** `TestCluster` has the same behaviour in the simulator, on the real clock, and under a `TestClock`. */
import { describe, expect } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Schema, type Scope } from "effect"
import { Actor, ActorNode, ActorRef, ActorSystem, ClusterNode, Network, Storage, Supervision } from "synod/cluster"
import { it, TestCluster } from "synod/testing"
import { Counter } from "../durable/actors/actor-node/support.js"
import { actors, add, count, on, soon, Total, total, withoutActors } from "./support.js"

const everywhere = (name: string, story: Effect.Effect<unknown, unknown, Scope.Scope>) => {
  it.sim(`${name}, in the simulator`, { seeds: 1 }, story)
  it.effect(`${name}, under a TestClock`, () => Effect.scoped(story))
}

const nodes = ["a", "b", "c"] as const
const quick = { lostAfter: "1 second", replicas: { timeout: "1 second" } } as const

describe("a test cluster", () => {
  everywhere(
    "kills, cuts and restarts nodes",
    Effect.gen(function*() {
      const cluster = yield* TestCluster.make(on(Layer.merge(Total.layer, actors), quick), {
        nodes,
        links: { loss: 0.01 }
      })
      const { a, b, c } = cluster.nodes
      expect(yield* soon(a.run(add("ann", "1")))).toBe(1)
      const waiting = yield* Effect.forkChild(Effect.flip(a.run(Effect.never)))
      yield* a.kill
      expect(yield* Fiber.join(waiting)).toMatchObject({ _tag: "NodeDown", reason: "killed" })
      expect(yield* a.status).toBe("killed")
      expect(yield* soon(b.run(add("ann", "2")))).toBe(2)
      yield* cluster.cut(b, c)
      expect((yield* Effect.flip(b.run(total)))._tag).toBe("Unavailable")
      yield* cluster.heal
      yield* a.restart()
      expect(yield* soon(a.run(add("ann", "3")))).toBe(3)
      for (const node of [a, b, c]) yield* node.kill
      for (const node of [a, b, c]) yield* node.restart()
      expect(yield* soon(c.run(add("ann", "4")))).toBe(4)
    })
  )

  for (const algorithm of ["raft", "multi-paxos"] as const) {
    everywhere(
      `adds, wipes and removes members, on ${algorithm}`,
      Effect.gen(function*() {
        const cluster = yield* TestCluster.make(on(Total.layer, { algorithm }), { nodes: ["a"] })
        const { a } = cluster.nodes
        const voters = Effect.flatMap(
          Total,
          ({ status }) =>
            Effect.map(
              status,
              ({ members }) => members.flatMap(({ node, role }) => role === "voter" ? [node] : []).sort()
            )
        )
        yield* a.run(count(7))
        const [b, c] = [yield* cluster.add("b"), yield* cluster.add("c")]
        expect(yield* c.run(voters)).toEqual(["a", "b", "c"])
        expect((yield* Effect.flip(cluster.add("b"))).message).toBe("b is a member already")
        yield* cluster.wipe(a)
        expect(yield* a.run(Effect.flatMap(Total, ({ status }) => status))).toMatchObject({ incarnation: 1 })
        yield* cluster.remove(b)
        yield* cluster.remove(c)
        expect(yield* c.status).toBe("stopped")
        yield* a.restart()
        expect(yield* soon(a.run(Effect.zip(total, voters)))).toEqual([7, ["a"]])
        yield* cluster.add("b")
        expect(yield* soon(b.run(Effect.zip(total, voters)))).toEqual([7, ["a", "b"]])
      })
    )
  }

  everywhere(
    "loses a write that a killed node's finalizer makes, and a blank disk",
    Effect.gen(function*() {
      const farewell = Layer.effectDiscard(Effect.addFinalizer(() => Effect.ignore(count(100))))
      const { nodes: { a } } = yield* TestCluster.make(on(Layer.provideMerge(farewell, Total.layer), quick), {
        nodes: ["a"]
      })
      yield* a.run(count())
      yield* a.restart()
      expect(yield* soon(a.run(total))).toBe(1)
      yield* a.stop
      expect(yield* a.status).toBe("stopped")
      yield* a.restart()
      expect(yield* soon(a.run(total))).toBe(101)
      yield* a.restart({ disk: "blank" })
      expect(yield* soon(a.run(total))).toBe(0)
    })
  )

  everywhere(
    "builds each layer once for each node, also inside a program that has built it",
    Effect.gen(function*() {
      class Serial extends Context.Service<Serial, number>()("Serial") {}
      let built = 0
      const serial = Layer.sync(Serial, () => ++built)
      const inside = Effect.flatMap(
        TestCluster.make(on(serial), { nodes }),
        (cluster) => Effect.forEach(nodes, (name) => cluster.nodes[name].run(Effect.all([ClusterNode.name, Serial])))
      )
      const found = yield* Effect.provide(inside, serial)
      expect(found.map(([name]) => name)).toEqual(nodes)
      expect(found.map(([, number]) => number).toSorted()).toEqual([2, 3, 4])
    })
  )

  everywhere(
    "runs an ActorNode of its own, and fails with the error of a layer",
    Effect.gen(function*() {
      const { nodes: { a } } = yield* TestCluster.make(ActorNode.layer([Counter], { partitions: 4 }), { nodes: ["a"] })
      expect(yield* a.run(add())).toBe(1)
      const broken = on(ActorNode.layer([Counter], { data: "elsewhere" }))
      expect((yield* Effect.flip(TestCluster.make(broken, { nodes: ["b"] }))).message).toContain(
        "move data to the options"
      )
    })
  )

  everywhere(
    "lets a supervised actor crash if the test allows that",
    Effect.gen(function*() {
      class Try extends Actor.Request("Try", { payload: { text: Schema.String }, success: Schema.Int }) {}
      const Parser = Actor.make("Parser", { messages: [Try], initial: () => 0 }).on({
        Try: (count, { text }) => Actor.reply(JSON.parse(text), count + 1)
      })
      const allowsDefect = (defect: unknown) => defect instanceof SyntaxError
      const { nodes: { a } } = yield* TestCluster.make(ClusterNode.layer(), { nodes: ["a"], allowsDefect })
      const parser = yield* a.run(ActorSystem.spawn(Parser, { supervision: Supervision.restart() }))
      yield* a.run(Effect.exit(ActorRef.ask(parser, new Try({ text: "{" }))))
      expect(yield* a.run(ActorRef.ask(parser, new Try({ text: "7" })))).toBe(7)
    })
  )
})

it.effect("the Scope of a node with its services closes while the TestClock stands still", () =>
  Effect.scoped(Layer.build(on(withoutActors, { network: Network.layerMemory(), storage: Storage.layerMemory }))))
