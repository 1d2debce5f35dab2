import { Deferred, Effect, Layer, Schema } from "effect"
import { Actor, ActorRef, ActorSystem, Choice, Codec, Mailbox, Network, NodeId } from "synod"
import * as ActorTest from "synod/lab/testing/ActorTest"
import { Deterministic, Nodes, Systematic } from "synod/testing"
import { describe, expect, it } from "vitest"
import { seedsTo } from "../../scale.js"

class Item extends Actor.Message("Item", { id: Schema.String }) {}

/** Returns all merges of sequences that keep the order within each. */
const merges = (sequences: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> =>
  sequences.every(({ length }) => length === 0) ?
    [""] :
    sequences.flatMap(([first, ...rest], i) =>
      first === undefined ? [] : merges(sequences.with(i, rest)).map((tail) => `${first} ${tail}`)
    )

const sequencesOf = (lengths: ReadonlyArray<number>) =>
  lengths.map((length, sender) => Array.from({ length }, (_, i) => `${"abc"[sender]}${i}`))

/** Senders that run at once. The program adds the order in which one actor has received their messages to `seen`. */
const gathering = (lengths: ReadonlyArray<number>, seen: Set<string>, from: "fibers" | "actors", capacity = 1_024) =>
  Effect.gen(function*() {
    let order = ""
    const Sink = Actor.make("Sink", { messages: [Item], initial: () => 0 }).on({
      Item: (_, { id }) => (order += `${id} `, 0)
    })
    const sink = yield* ActorSystem.spawn(Sink, { mailbox: Mailbox.bounded(capacity) })
    const senders = sequencesOf(lengths).map((ids) =>
      Effect.forEach(ids, (id) => ActorRef.tell(sink, new Item({ id })))
    )
    if (from === "fibers") yield* Effect.all(senders, { concurrency: "unbounded" })
    else {
      const spawn = (send: Effect.Effect<unknown>) =>
        ActorSystem.spawn(
          Actor.make("Sender", { messages: [Item], initial: () => 0 }).on({ Item: () => Effect.as(send, 0) })
        )
      const actors = yield* Effect.forEach(senders, spawn)
      yield* Effect.sync(() => actors.forEach((actor) => ActorRef.unsafeTell(actor, new Item({ id: "go" }))))
    }
    yield* ActorTest.settle
    seen.add(order)
  }).pipe(Effect.provide(ActorSystem.layerLocal()))

/** A payment passes one actor, and an order to ship passes nine. The warehouse relies on getting the payment first. */
const shop = Effect.gen(function*() {
  const first = yield* Deferred.make<string>()
  const Warehouse = Actor.make("Warehouse", { messages: [Item], initial: () => 0 })
    .on({ Item: (_, { id }) => Effect.as(Deferred.succeed(first, id), 0) })
  const relay = (next: ActorRef.ActorRef<Item>, name: string) =>
    ActorSystem.spawn(
      Actor.make("Relay", { messages: [Item], initial: () => 0 }).on({
        Item: (_, item) => (ActorRef.unsafeTell(next, item), 0)
      }),
      { name }
    )
  const warehouse = yield* ActorSystem.spawn(Warehouse, { name: "warehouse" })
  const billing = yield* relay(warehouse, "billing")
  let slow = warehouse
  for (let i = 0; i < 9; i++) slow = yield* relay(slow, `check-${i}`)
  yield* Effect.sync(() => {
    ActorRef.unsafeTell(billing, new Item({ id: "paid" }))
    ActorRef.unsafeTell(slow, new Item({ id: "ship" }))
  })
  if ((yield* Deferred.await(first)) !== "paid") return yield* Effect.fail("shipped before it was paid")
}).pipe(Effect.provide(ActorSystem.layerLocal()))

describe("a systematic search", () => {
  it("delivers in every order that keeps the order of each sender, and in no other", async () => {
    for (const seed of seedsTo(4)) {
      const choice = Choice.random(seed)
      const from = seed % 2 === 0 ? "actors" : "fibers"
      const lengths = [2, 1 + choice.below(2, "length"), ...from === "fibers" ? [1] : []]
      const seen = new Set<string>()
      const capacity = seed % 4 === 0 ? 1 : 1_024
      const coverage = await Effect.runPromise(Systematic.explore(gathering(lengths, seen, from, capacity)))
      expect([...seen].sort()).toEqual([...merges(sequencesOf(lengths))].sort())
      expect(coverage).toMatchObject({ isComplete: true, ...(from === "fibers" && { orders: seen.size }) })
    }
  })

  it("says what it has covered when a bound ends it", async () => {
    const explore = (options: Systematic.Options) =>
      Effect.runPromise(Effect.flip(Systematic.explore(gathering([2, 2], new Set(), "fibers"), options))).then((
        error
      ) => error.coverage)
    expect((await explore({ maxDelays: 0 })).summary)
      .toBe("1 order of up to 4 deliveries in 1 run; incomplete, but all with up to 0 delays are among them")
    const one = await explore({ maxDelays: 1 })
    expect(await explore({ maxRuns: one.runs + 1 })).toMatchObject({ isComplete: false, delays: 1, runs: one.runs + 1 })
    expect(await explore({ maxRuns: one.runs - 1 })).toMatchObject({ isComplete: false, delays: 0 })
  })

  it("finds a race that random seeds miss, and shows its deliveries", async () => {
    // about one seed in 80 finds it
    expect(await Effect.runPromise(Deterministic.check(shop, { from: 7, seeds: 50, strategy: "random" }))).toBe(50)
    const found = await Effect.runPromise(Effect.flip(Systematic.explore(shop)))
    if (found._tag !== "FailingOrder") throw found
    expect(found.message).toMatch(/warehouse handles Item \{ id: "ship" \}.*"paid".*shipped before it was paid/s)
    expect(Deterministic.toHtml(found)).toContain("title=\"billing\"")
  })

  it("orders the messages between nodes", async () => {
    const seen = new Set<string>()
    const program = Effect.gen(function*() {
      let order = ""
      const cluster = yield* Nodes.make()
      const node = (name: string, ids: ReadonlyArray<string>) =>
        cluster.start(
          name,
          Layer.effectDiscard(Effect.gen(function*() {
            const receive = (_: string, id: string) => void (order += `${id} `)
            const { send } = yield* (yield* Network.Network).join({
              node: NodeId.make(name),
              codec: Codec.fromSchema(Schema.String),
              receive
            })
            yield* Effect.sleep(1)
            for (const id of ids) send(NodeId.make("sink"), id)
          }))
        )
      yield* Effect.all([node("sink", []), node("a", ["a0", "a1"]), node("b", ["b0", "b1"]), Effect.sleep(2)])
      seen.add(order)
    })
    expect(await Effect.runPromise(Systematic.explore(program))).toMatchObject({ isComplete: true, orders: 6 })
    expect([...seen].sort()).toEqual([...merges(sequencesOf([2, 2]))].sort())
  })

  it("refuses a program that keeps state between runs", async () => {
    let runs = 0
    const program = Effect.andThen(Effect.suspend(() => Effect.sleep(runs++)), gathering([1, 1], new Set(), "fibers"))
    expect(await Effect.runPromise(Effect.flip(Systematic.explore(program)))).toMatchObject({ _tag: "NonDeterminism" })
  })
})
