/** The metrics of actors by type. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Logger, Metric, Schema, type Scope } from "effect"
import { Actor, ActorMetrics, ActorRef, ActorSystem, Mailbox, Supervision } from "synod"
import type { Cell } from "synod/actor/internal/Cell"
import { local, pass, settle } from "./instances.js"

class Quick extends Actor.Message("Quick") {}
class Boom extends Actor.Message("Boom") {}
class Slow extends Actor.Message("Slow", { seconds: Schema.Int }) {}
class Get extends Actor.Request("Get", { success: Schema.Int }) {}

const worker = (name: string) =>
  Actor.make(name, { messages: [Quick, Boom, Slow, Get], initial: () => 0 }).on({
    Quick: (count) => count + 1,
    Boom: () => Effect.die("boom"),
    *Slow(count, { seconds }) {
      yield* Effect.sleep(seconds * 1_000)
      return count + 1
    },
    Get: (count) => Actor.reply(count, count)
  })

const measured = Layer.build(Layer.fresh(ActorMetrics.layer("10 seconds")))

/** Returns the states of a metric by type. */
const read = (name: string) =>
  Effect.map(Metric.snapshot, (all) =>
    Object.fromEntries(
      all.filter(({ id }) => id === `synod_actor_${name}`).map(({ attributes, state }) => [attributes?.["type"], state])
    ))

const test = <E>(name: string, body: () => Effect.Effect<void, E, ActorSystem.ActorSystem | Scope.Scope>) =>
  it.effect(name, () =>
    Effect.scoped(body()).pipe(
      local,
      Effect.provideService(Metric.MetricRegistry, new Map()),
      Effect.provide(Logger.layer([]))
    ))

test(
  "the handling time includes waits and crashes, and a message counts once",
  Effect.fnUntraced(function*() {
    const earlier = yield* ActorSystem.spawn(worker("Worker"), { supervision: Supervision.restart() })
    yield* measured
    yield* measured
    const later = yield* ActorSystem.spawn(worker("Worker"))
    for (const message of [new Quick(), new Boom(), new Slow({ seconds: 2 })]) yield* ActorRef.tell(earlier, message)
    expect(yield* ActorRef.ask(later, new Get())).toBe(0)
    yield* ActorRef.tell(later, new Slow({ seconds: 3 }))
    yield* settle
    yield* pass("10 seconds")

    expect(yield* read("messages_total")).toMatchObject({ Worker: { count: 5 } })
    expect(yield* read("handling_seconds")).toMatchObject({ Worker: { count: 5, min: 0, max: 3, sum: 5 } })
    expect(yield* read("crashes_total")).toMatchObject({ undefined: { count: 1 } })
  })
)

test(
  "the mailboxes of a type add up, also those of children, and return to 0",
  Effect.fnUntraced(function*() {
    yield* measured
    const { children } = yield* ActorSystem.spawnGroup(
      Supervision.group({ strategy: "one-for-one", children: [{ id: "child", behavior: worker("Worker") }] })
    )
    for (const [ref, count] of [[children.child, 3], [yield* ActorSystem.spawn(worker("Worker")), 4]] as const) {
      yield* ActorRef.tell(ref, new Slow({ seconds: 15 }))
      for (let sent = 0; sent < count; sent++) yield* ActorRef.tell(ref, new Quick())
    }
    yield* settle
    yield* pass("10 seconds")
    expect(Object.keys(yield* read("mailbox_messages"))).toEqual(["Worker"])
    expect(yield* read("mailbox_messages")).toMatchObject({ Worker: { value: 7 } })
    expect(yield* read("longest_mailbox")).toMatchObject({ Worker: { value: 4 } })

    yield* pass("5 seconds")
    yield* pass("5 seconds")
    expect(yield* read("mailbox_messages")).toMatchObject({ Worker: { value: 0 } })
  })
)

test(
  "a flood is counted, and only a sample of it is timed",
  Effect.fnUntraced(function*() {
    yield* measured
    const ref = yield* ActorSystem.spawn(worker("Worker"), { mailbox: Mailbox.unbounded })
    const samples: Array<number> = []
    for (let round = 0; round < 2; round++) {
      for (let sent = 1; sent < 20_000; sent++) ActorRef.unsafeTell(ref, new Quick())
      yield* ActorRef.ask(ref, new Get())
      yield* pass("10 seconds")
      samples.push((yield* read("handling_seconds"))["Worker"].count)
    }
    expect(yield* read("messages_total")).toMatchObject({ Worker: { count: 40_000 } })
    expect(samples[0]).toBeLessThan(2_000)
    expect((samples[1]! - samples[0]!) / 256).toBeCloseTo(1, 0)
  })
)

test(
  "types beyond the first 100 share a label",
  Effect.fnUntraced(function*() {
    yield* measured
    for (let type = 0; type < 120; type++) {
      yield* ActorRef.ask(yield* ActorSystem.spawn(worker(`Worker ${type}`)), new Get())
    }
    yield* pass("10 seconds")
    const counts = yield* read("messages_total")
    expect(Object.keys(counts)).toHaveLength(101)
    expect(counts).toMatchObject({ "(other)": { count: 20 } })
  })
)

test(
  "the handlers are no longer wrapped when the layer has closed",
  Effect.fnUntraced(function*() {
    const behavior = worker("Worker")
    const spawn = Effect.map(ActorSystem.spawn(behavior), (ref) => ref as unknown as Cell)
    const before = yield* spawn
    const { table } = before
    const during = yield* Effect.scoped(Effect.andThen(measured, spawn))
    for (const cell of [before, during, yield* spawn]) expect(cell.table).toBe(table)
  })
)
