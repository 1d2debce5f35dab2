/** Hosts whose lists have different types of virtual actors. */
import { Effect, Schema } from "effect"
import { Actor, ActorNode, DurableActor, DurableActors, VirtualActor } from "synod"
import { TestCluster } from "synod/testing"
import { describe, expect } from "vitest"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"
import { idsUpTo, makeWorld } from "./world.js"

class Touch extends Actor.Message("Touch") {}
const Counter = DurableActor.make("Counter", { messages: [Touch], state: Schema.Int, initial: () => 0 }).on({
  Touch: (count) => count + 1
})
const Room = VirtualActor.make("Room", { messages: [Touch], initial: () => 0 }).on({ Touch: (state) => state })

const story = (name, body) => it.sim(name, { seeds: scaled(1), timeout: "3 minutes" }, Effect.scoped(Effect.gen(body)))
const hosting = (...types) => ActorNode.layer(types, { partitions: 8 })
const ids = idsUpTo(16)
const problems = Effect.map(DurableActors.health, ({ problems }) => problems.join("\n"))
const start = (layer) =>
  Effect.tap(TestCluster.make(layer, { nodes: ["a", "b", "c"] }), () => Effect.sleep("4 seconds"))
const deploy = (node, layer) => Effect.all([node.stop, node.restart({ layer }), Effect.sleep("3 seconds")])

describe("releases with different virtual actors", () => {
  story("a host that lacks a type stands by, and a rollback of all hosts ends that", function*() {
    const world = makeWorld()
    const { nodes: { a, b, c } } = yield* start(hosting(Counter, world.Player))
    yield* deploy(c, hosting(Counter))
    expect(yield* c.run(problems)).toContain(`stands by, and takes no actors, because it lacks "Player"`)
    expect(new Set(yield* a.run(world.whereAll(ids)))).toEqual(new Set(["a", "b"]))

    for (const node of [a, b]) yield* deploy(node, hosting(Counter))
    for (const node of [a, b, c]) expect(yield* node.run(problems)).toBe("")
    yield* c.run(
      Effect.forEach(ids, (id) => Effect.flatMap(DurableActor.ref(Counter, id), DurableActor.tell(new Touch())))
    )
  })

  for (const [name, before] of Object.entries({ "the first type": Counter, "a further type": Room })) {
    story(`a rolling deploy that adds ${name} loses none of its messages`, function*() {
      const world = makeWorld()
      const { nodes: { a, b, c } } = yield* start(hosting(before))
      const noteAll = a.run(Effect.forEach(ids, (id) => world.note("a", id)))
      yield* deploy(a, hosting(before, world.Player))
      yield* Effect.andThen(noteAll, Effect.sleep("10 seconds"))
      expect(world.notes.size).toBeGreaterThan(0)
      expect(world.notes.size).toBeLessThan(ids.length)

      for (const node of [b, c]) yield* Effect.andThen(deploy(node, hosting(before, world.Player)), noteAll)
      yield* Effect.sleep("1 second")
      world.expectAllInOrder()
    })
  }

  story("a singleton that waits for the end of a deploy is reported", function*() {
    const singletons = Array.from(
      "ABCDEF",
      (name) => VirtualActor.singleton(name, { messages: [], initial: () => 0 }).on({})
    )
    const { nodes: { a } } = yield* start(hosting(Room))
    yield* deploy(a, hosting(Room, ...singletons))
    yield* Effect.sleep("35 seconds")
    expect(yield* a.run(problems)).toMatch(/the singleton "\w" does not run, because its host [bc] lacks it/)
  })

  story("a host that is cut off says that its lease has run out, until it has a new one", function*() {
    const cluster = yield* start(hosting(Room))
    const { a, b, c } = cluster.nodes
    yield* Effect.andThen(cluster.cut(c, [a, b]), Effect.sleep("4 seconds"))
    expect(yield* c.run(problems)).toContain("the lease of this node has run out")
    yield* Effect.andThen(cluster.heal, Effect.sleep("10 seconds"))
    expect(yield* c.run(problems)).toBe("")
  })
})
