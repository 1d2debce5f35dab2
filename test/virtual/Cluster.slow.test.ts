/** Virtual actors through joins, stops, crashes and partitions. */
import { Clock, Effect, Fiber, Layer, Schedule, Schema, Stream } from "effect"
import { Actor, ActorNode, ActorRef, ActorSystem, ClusterNode, KeyValue, Mailbox, Topic, VirtualActor } from "synod"
import { TestCluster } from "synod/testing"
import { describe, expect } from "vitest"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"
import { idsUpTo, makeWorld, Note, Where } from "./world.js"

const story = (name: string, body) =>
  it.sim(name, { seeds: scaled(2), timeout: "3 minutes" }, Effect.scoped(Effect.gen(body)))
const ids = idsUpTo(24)

/** Tells all ids in turn until it is interrupted. */
const traffic = (world, node, millis = 100) =>
  Effect.forkScoped(node.run(Effect.forever(
    Effect.delay(Effect.uninterruptible(Effect.forEach(ids, (id) => world.note(node.name, id))), millis)
  )))

describe("virtual actors in a cluster", () => {
  story("a join moves some ids to the new node, and loses no message", function*() {
    const world = makeWorld({ note: () => 20, stopping: () => 150 })
    const cluster = yield* world.cluster(["a", "b", "c"])
    const { a, b } = cluster.nodes
    const before = yield* a.run(world.whereAll(ids))
    const senders = [yield* traffic(world, a), yield* traffic(world, b)]
    yield* cluster.add("d")
    yield* Effect.sleep("4 seconds")
    yield* Fiber.interruptAll(senders)
    yield* Effect.sleep("1 second")
    const moved = (yield* b.run(world.whereAll(ids))).filter((node, i) => node !== before[i])
    world.expectAllInOrder()
    expect(new Set(before).size).toBe(3)
    expect(new Set(moved)).toEqual(new Set(["d"]))
    expect(moved.length).toBeLessThan(ids.length / 2)
  })

  story("a rolling restart loses no message", function*() {
    const world = makeWorld({ note: () => 20, stopping: () => 150 })
    const { nodes: { a, b, c } } = yield* world.cluster(["a", "b", "c"])
    const sender = yield* traffic(world, a)
    for (const node of [b, c]) yield* Effect.all([Effect.sleep(500), node.stop, node.restart(), Effect.sleep(3_000)])
    yield* Fiber.interrupt(sender)
    yield* a.run(Effect.forEach(ids, (id) => world.note("a", id)))
    yield* a.stop
    yield* Effect.sleep("2 seconds")
    world.expectAllInOrder()
  })

  story("an id with a long backlog moves when it is done, and the others of its partition do not wait", function*() {
    const world = makeWorld({ note: (id) => id.startsWith("p") ? 0 : 1_000 }, { mailbox: Mailbox.bounded(4) })
    const cluster = yield* world.cluster(["a"])
    const slow = Array.from({ length: 48 }, (_, i) => `slow${i}`)
    const c = yield* Effect.andThen(cluster.add("b"), cluster.add("c"))
    yield* Effect.sleep("2 seconds")
    const flood = yield* Effect.forkScoped(
      c.run(
        Effect.forEach(slow, (id) => Effect.replicateEffect(world.note("c", id), 140), { concurrency: "unbounded" })
      )
    )
    yield* cluster.add("d")
    yield* Effect.sleep("3 seconds")
    expect(yield* c.run(world.whereAll(ids, 500))).toContain("d")
    yield* Effect.andThen(Fiber.join(flood), Effect.sleep("145 seconds"))
    world.expectAllInOrder()
  })

  story("an id moves although its stash fills its mailbox, and its waiting senders go on", function*() {
    const handled = []
    const Hoarder = VirtualActor.make("Hoarder", {
      messages: [Note],
      mailbox: Mailbox.bounded(2),
      initial: () => Effect.map(ActorSystem.ActorSystem, ({ node }) => node)
    }).on((self) => ({
      Note: (node, note) => {
        if (node !== "b" || !self.unsafeStash(note)) handled.push(note.number)
        return node
      }
    }))
    const layer = ActorNode.layer([Hoarder], { partitions: 8 })
    const { nodes: { a, b } } = yield* TestCluster.make(layer, { nodes: ["a", "b", "c"] })
    yield* Effect.sleep("4 seconds")
    let number = 0
    const tell = (ref) => Effect.suspend(() => ActorRef.tell(ref, new Note({ from: "a", number: number++ })))
    const fill = (id) =>
      Effect.flatMap(VirtualActor.ref(Hoarder, id), (ref) => Effect.replicateEffect(Effect.delay(tell(ref), 10), 5))
    yield* a.run(Effect.forEach(ids, fill))
    expect(handled.length).toBeLessThan(number)
    yield* Effect.andThen(b.stop, Effect.sleep("2 seconds"))
    expect(handled.toSorted((x, y) => x - y)).toEqual(Array.from({ length: number }, (_, i) => i))
  })

  story("an id has one activation after its `initial` has failed while senders of two nodes waited", function*() {
    const attempts = new Map<string, number>()
    const Flaky = VirtualActor.make("Flaky", {
      messages: [Note, Where],
      mailbox: Mailbox.bounded(1),
      *initial({ id }) {
        const attempt = attempts.getOrInsert(id, 0) + 1
        attempts.set(id, attempt)
        if (attempt === 1) yield* Effect.delay(Effect.fail("no profile"), 500)
        return attempt
      }
    }).on({ Note: (attempt) => attempt, Where: (attempt) => Actor.reply(`attempt ${attempt}`, attempt) })
    const { nodes } = yield* TestCluster.make(ActorNode.layer([Flaky], { partitions: 4 }), {
      nodes: ["a", "b", "c"],
      allowsDefect: () => true
    })
    yield* Effect.sleep("4 seconds")
    const ref = VirtualActor.ref(Flaky, "x")
    const tell = Effect.flatMap(ref, ActorRef.tell(new Note({ from: "", number: 0 })))
    const all = Object.values(nodes)
    yield* Effect.forEach(all, (node) => node.run(Effect.replicateEffect(tell, 4)), { concurrency: "unbounded" })
    yield* Effect.sleep("1 second")
    for (const node of all) expect(yield* node.run(Effect.flatMap(ref, ActorRef.ask(new Where())))).toBe("attempt 2")
  })

  story("the last hosts stop together, and none waits for its deadline", function*() {
    const { Player, layer } = makeWorld()
    const layerOf = (name) => name < "x" ? layer({ partitions: 64 }) : ActorNode.layerCaller([Player])
    const cluster = yield* TestCluster.make(layerOf, { nodes: ["a", "b", "x", "y", "z"] })
    const { a, b, x, y, z } = cluster.nodes
    yield* cluster.slow(a, [b, x, y, z], 20)
    for (const delay of [0, 10, 30, 50, 80, 120]) {
      yield* Effect.sleep("4 seconds")
      const stops = Effect.all([a.stop, Effect.delay(b.stop, delay)], { concurrency: "unbounded" })
      // the shortest deadline is `lostAfter`
      expect((yield* Effect.timeoutOption(stops, "2.5 seconds"))._tag, `after ${delay} ms`).toBe("Some")
      yield* Effect.all([a.restart(), b.restart()])
    }
  })

  for (const victim of ["a", "b", "c"]) {
    story(`all ids answer within 4 seconds of the death of ${victim}, and the others are not disturbed`, function*() {
      const world = makeWorld()
      const { nodes } = yield* world.cluster(["a", "b", "c"])
      const asker = victim === "a" ? nodes.b : nodes.a
      const before = yield* asker.run(world.whereAll(ids))
      yield* nodes[victim].kill
      yield* Effect.sleep(100)
      const others = ids.filter((_, i) => before[i] !== victim)
      yield* asker.run(world.whereAll(others, 100))
      const began = yield* Clock.currentTimeMillis
      yield* asker.run(Effect.forEach(ids, (id) => world.note("x", id)))
      expect((yield* Clock.currentTimeMillis) - began).toBeLessThan(100)
      yield* asker.run(
        Effect.forEach(ids, (id) => Effect.eventually(world.where(id, 500)), { concurrency: "unbounded" })
      )
      expect((yield* Clock.currentTimeMillis) - began).toBeLessThan(3_900)
      expect(world.starts.filter((id) => others.includes(id))).toHaveLength(others.length)
    })
  }

  story("a host that is cut off ends its activations before others begin", function*() {
    const world = makeWorld({ stopping: (id) => id.endsWith("1") ? 60_000 : 100 })
    const cluster = yield* world.cluster(["a", "b", "c"])
    const { a, b, c } = cluster.nodes
    const before = yield* a.run(world.whereAll(ids))
    for (const node of [a, c]) yield* traffic(world, node)
    yield* cluster.cut(c, [a, b])
    yield* Effect.sleep("6 seconds")
    expect(yield* a.run(world.whereAll(ids))).not.toContain("c")
    const quick = ids.filter((id, i) => before[i] === "c" && !id.endsWith("1"))
    expect(world.saved.filter((line) => line.endsWith("NodeLost"))).toHaveLength(quick.length)
    yield* cluster.heal
    yield* Effect.sleep("10 seconds")
    expect(world.overlaps).toEqual([])
    for (const numbers of world.notes.values()) expect(numbers).toEqual([...new Set(numbers)].toSorted((x, y) => x - y))
  })

  story("a publisher does not wait for a subscriber whose host has gone silent", function*() {
    const world = makeWorld()
    const cluster = yield* world.cluster(["a", "b", "c"])
    const { a, b, c } = cluster.nodes
    const id = ids[(yield* a.run(world.whereAll(ids))).indexOf("c")]
    const topic = Topic.make("notes", [Note])
    const millis = yield* a.run(Effect.scoped(Effect.gen(function*() {
      yield* Topic.subscribe(topic, yield* VirtualActor.ref(world.Player, id))
      yield* cluster.slow(c, [a, b], "1 minute")
      const began = yield* Clock.currentTimeMillis
      yield* Effect.replicateEffect(Topic.publish(topic, new Note({ from: "a", number: 0 })), 300)
      return (yield* Clock.currentTimeMillis) - began
    })))
    expect(millis).toBeLessThan(500)
  })

  story("a singleton runs once without a message, and again after the death of its host", function*() {
    const running = []
    const Boss = VirtualActor.singleton("Boss", {
      messages: [Where],
      initial: () => Effect.map(ActorSystem.ActorSystem, ({ node }) => (running.push(node), node))
    }).on({ Where: (node) => Actor.reply(node, node) })
    const { nodes } = yield* TestCluster.make(ActorNode.layer([Boss], { partitions: 4 }), { nodes: ["a", "b", "c"] })
    yield* Effect.sleep("5 seconds")
    const [first] = running.splice(0).toReversed()
    yield* Effect.sleep("2 minutes")
    expect(running).toEqual([])
    yield* nodes[first].kill
    yield* Effect.sleep("4 seconds")
    expect(running).toHaveLength(1)
    expect(yield* nodes[running[0]].run(Effect.flatMap(VirtualActor.ref(Boss), ActorRef.ask(new Where())))).toBe(
      running[0]
    )
  })

  story("refs cross nodes in messages, and a stream answers from another node", function*() {
    class Find extends Actor.Request("Find", { payload: { other: ActorRef.schema() }, success: Schema.String }) {}
    class Count extends Actor.StreamRequest("Count", { success: Schema.Int }) {}
    const world = makeWorld()
    const Finder = VirtualActor.make("Finder", { messages: [Find, Count], initial: () => 0 }).on({
      Find: (_, { other }) =>
        Effect.map(Effect.orDie(ActorRef.ask(other, new Where())), (node) => Actor.reply(node, 0)),
      Count: () => Actor.reply(Stream.range(1, 3), 0)
    })
    const { nodes: { a } } = yield* TestCluster.make(ActorNode.layer([Finder, world.Player], { partitions: 8 }), {
      nodes: ["a", "b", "c"]
    })
    yield* Effect.sleep("4 seconds")
    yield* a.run(Effect.forEach(idsUpTo(8), (id) =>
      Effect.gen(function*() {
        const [finder, other] = [yield* VirtualActor.ref(Finder, id), yield* VirtualActor.ref(world.Player, id)]
        expect(yield* ActorRef.ask(finder, new Find({ other }))).toBe(yield* world.where(id))
        expect(yield* Stream.runCollect(ActorRef.stream(finder, new Count()))).toEqual([1, 2, 3])
      })))
  })

  story("the writes of an activation that outlives its lease are refused", function*() {
    const [activations, written] = [[], []]
    const Writer = VirtualActor.singleton("Writer", {
      messages: [],
      *initial() {
        const node = yield* ClusterNode.name
        const activation = { node }
        activations.push(activation)
        const write = Effect.tap(KeyValue.put("owner", node), () => Effect.sync(() => written.push(activation)))
        // it stands for a write that was under way when its process froze
        yield* Effect.forkDetach(Effect.repeat(Effect.ignore(write), Schedule.spaced(200)))
        return 0
      }
    }).on({})
    const layer = ActorNode.layer([Writer], { partitions: 1 }).pipe(
      Layer.provideMerge(KeyValue.layer),
      Layer.provideMerge(ClusterNode.layer())
    )
    const cluster = yield* TestCluster.make(layer, { nodes: ["a", "b", "c"] })
    yield* Effect.sleep("6 seconds")
    const first = activations.at(-1)
    yield* cluster.cut(
      cluster.nodes[first.node],
      Object.values(cluster.nodes).filter(({ name }) => name !== first.node)
    )
    yield* Effect.sleep("5 seconds")
    written.length = 0
    yield* cluster.heal
    yield* Effect.sleep("8 seconds")
    expect(written.length).toBeGreaterThan(0)
    expect(written).not.toContain(first)
  })
})
