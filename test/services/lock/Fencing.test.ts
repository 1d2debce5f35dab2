/** A lock protects Synod's own services: the write of a former holder never passes the reads or writes of a later one. */
import { Cause, Effect, Exit, Fiber, Layer, Schema } from "effect"
import { Actor, ActorNode, ClusterNode, DistributedLock, DurableActor, KeyValue, Task } from "synod"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import { TestCluster } from "synod/testing"
import { describe, expect } from "vitest"
import { afterLateWrite, exclusive, key, note, Notes, notes, refused, soon, start, story, visit } from "./fencing.js"

story("a put that is delayed beyond the lease is refused", function*() {
  expect(yield* afterLateWrite(yield* start(), exclusive, exclusive, key)).toEqual(refused)
})

story("a write after the loss fails with LockLost", function*() {
  const { cluster, nodes: [a, b, c] } = yield* start()
  const body = ({ lost }) => Effect.andThen(lost, Effect.flip(Effect.delay(note("late"), "10 seconds")))
  const holder = yield* Effect.forkChild(a.run(DistributedLock.withLock("x", { onSessionLost: "signal" })(body)))
  yield* Effect.all([Effect.delay(cluster.cut(a, [b, c]), "3 seconds"), Effect.delay(cluster.heal, "5 seconds")])
  expect(yield* Fiber.join(holder)).toMatchObject({ reason: "LockLost", message: expect.stringContaining("\"x\"") })
})

describe("a lock stays held until a write has ended", () => {
  const impatient = {
    "that has timed out": note("first", { timeout: 1 }),
    "that was interrupted": Effect.timeout(note("first"), 1)
  }
  for (const [how, write] of Object.entries(impatient)) {
    story(how, function*() {
      const { cluster, nodes: [a, b, c] } = yield* start()
      yield* soon(a.run(note("warm")))
      yield* cluster.slow(a, [b, c], 100)
      const count = () => Effect.flatMap(Notes, (all) => all.read((state) => state.length, { level: "sequential" }))
      const exit = yield* a.run(Effect.exit(exclusive(Effect.andThen(notes, write))))
      expect([Exit.isFailure(exit), yield* a.run(count())]).toEqual([true, 2])
    })
  }
})

story("a read under a lock adds no entry to the log while no session ends", function*() {
  const { nodes } = yield* start()
  const entries = Effect.flatMap(KeyValue.KeyValue, ({ replica }) => Effect.map(replica.stats, (all) => all.entries))
  for (const node of nodes) yield* soon(node.run(visit()))
  for (const node of nodes) {
    const before = yield* node.run(entries)
    yield* node.run(Effect.replicateEffect(visit(), 5))
    expect((yield* node.run(entries)) - before).toBe(5)
  }
})

story("a fence does not outlast the log of its locks", function*() {
  const { nodes: { a } } = yield* TestCluster.make(Layer.provideMerge(Notes.layer, ClusterNode.layer()), {
    nodes: ["a"]
  })
  const through = (log) =>
    Layer.provide(
      Layer.fresh(DistributedLock.layer({ name: "same" })),
      Layer.effect(
        Consensus,
        Effect.map(Consensus, (own) => ({ ...own, replicate: (machine) => own.replicate({ ...machine, name: log }) }))
      )
    )
  const many = Effect.replicateEffect(exclusive(Effect.void), 9)
  for (const body of [many, exclusive(note("first"))]) yield* soon(a.run(Effect.provide(body, through("first"))))
  expect(yield* soon(a.run(Effect.provide(exclusive(note("second")), through("second"))))).toBe(1)
})

story("under a lock, durable actors are read, and changed only by an unfenced call", function*() {
  class Add extends Actor.Request("Add", { success: Schema.Int, payload: { by: Schema.Int } }) {}
  const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
    Add: (count, { by }) => Actor.reply(count + by, count + by)
  })
  const Mail = Task.make("Mail", { payload: {} })
  const layer = Layer.merge(ActorNode.layer([Counter, Mail.on(() => Effect.void)]), DistributedLock.layerMemory)
  const { nodes: { a } } = yield* TestCluster.make(layer, { nodes: ["a"], allowsDefect: () => true })
  const call = (how, by) => Effect.flatMap(DurableActor.ref(Counter, "c"), (ref) => how(ref, new Add({ by })))
  const transaction = DurableActor.transaction([DurableActor.part(Counter, "c", new Add({ by: 1 }))])
  for (const write of [call(DurableActor.ask, 1), call(DurableActor.tell, 1), transaction, Task.add(Mail, {})]) {
    expect(Cause.pretty(yield* a.run(Effect.flip(Effect.sandbox(exclusive(write)))))).toContain(
      "DistributedLock.unfenced"
    )
  }
  expect(yield* a.run(exclusive(call(DurableActor.ask, 0)))).toBe(0)
  expect(yield* a.run(exclusive(DistributedLock.unfenced(call(DurableActor.ask, 1))))).toBe(1)
})
