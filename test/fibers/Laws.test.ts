/** What compiles on both versions of Effect, and would be wrong on Effect 4 without the modules of `edition`. */
import { describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as HashSet from "effect/HashSet"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import * as Queue from "effect/Queue"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Actor, ActorRef, ActorSystem } from "synod"
import * as Canonical from "synod/core/Canonical"
import * as Metrics from "../../src/fibers/Metrics.js"
import { interrupt } from "../../src/fibers/resumption.js"
import * as Clocks from "../../src/time/Clocks.js"
import * as Durations from "../../src/time/Durations.js"
import * as OldStream from "../old/Stream.js"
import { settle } from "../virtualTime.js"

class Get extends Actor.Request("Get", { success: Schema.Number }) {}
const Counter = Actor.make("Counter", { messages: [Get], initial: () => 0 }).on({
  Get: (count) => Actor.reply(count + 1, count + 1)
})

type Wait = Effect.Effect<readonly [wait: Effect.Effect<unknown>, wake: () => void]>

const waits: Record<string, Wait> = {
  "a callback": Effect.sync(() => {
    let wake = (_effect: Effect.Effect<void>) => {}
    return [Effect.callback<void>((resume) => void (wake = resume)), () => wake(Effect.void)]
  }),
  "a Deferred": Effect.map(
    Deferred.make<void>(),
    (it) => [Deferred.await(it), () => Deferred.doneUnsafe(it, Effect.void)]
  ),
  "a latch": Effect.map(Latch.make(), (it) => [it.await, () => it.openUnsafe()]),
  "a queue": Effect.map(Queue.unbounded<number>(), (it) => [Queue.take(it), () => Queue.offerUnsafe(it, 1)]),
  "the end of a stream": Effect.sync(() => {
    let end = () => {}
    return [Stream.runDrain(OldStream.asyncPush((emit) => Effect.sync(() => end = () => emit.end()))), () => end()]
  })
}

describe("no fiber runs in the middle of the step that wakes it", () => {
  for (const [name, make] of Object.entries(waits)) {
    it.live(`when it waits for ${name}`, () =>
      Effect.gen(function*() {
        const [wait, wake] = yield* make
        const events: Array<string> = []
        const waiter = yield* Effect.forkChild(Effect.map(wait, () => events.push("woken")))
        yield* settle
        wake()
        events.push("end of the step")
        yield* Fiber.join(waiter)
        expect(events).toEqual(["end of the step", "woken"])
      }))
  }

  it.live("when it waits for an answer", () =>
    Effect.gen(function*() {
      const events: Array<string> = []
      const Early = Actor.make("Early", { messages: [Get], initial: () => 0 }).on((self) => ({
        Get: (state, request) => {
          self.reply(request, Exit.succeed(1))
          events.push("end of the step")
          return Actor.later(state)
        }
      }))
      yield* ActorRef.ask(yield* ActorSystem.spawn(Early), new Get(), { timeout: "1 minute" })
      expect([...events, "woken"]).toEqual(["end of the step", "woken"])
    }).pipe(Effect.scoped, Effect.provide(ActorSystem.layerLocal())))

  it.live("when it is interrupted, and it runs nothing but its finalizers afterwards", () =>
    Effect.gen(function*() {
      const events: Array<string> = []
      const [wait, wake] = yield* waits["a callback"]!
      const fiber = yield* Effect.map(wait, () => events.push("woken")).pipe(
        Effect.ensuring(Effect.sync(() => events.push("finalizer"))),
        Effect.forkChild
      )
      yield* settle
      interrupt(fiber)
      wake()
      events.push("end of the step")
      expect(Exit.hasInterrupts(yield* Fiber.await(fiber))).toBe(true)
      expect(events).toEqual(["end of the step", "finalizer"])
    }))
})

describe("the scheduler", () => {
  it.live("resumes and starts fibers without a turn of the event loop", () =>
    Effect.gen(function*() {
      let turns = 0
      const turn = setImmediate(() => turns++)
      for (let i = 0; i < 10; i++) {
        yield* Effect.callback<void>((resume) => queueMicrotask(() => resume(Effect.void)))
        yield* Fiber.join(yield* Effect.forkChild(Effect.void))
      }
      clearImmediate(turn)
      expect(turns).toBe(0)
    }))

  it.live("lets timers fire while a fiber spins", () => Effect.raceFirst(Effect.forever(Effect.void), Effect.sleep(1)))
})

describe("time", () => {
  it.effect("is measured on a clock that nobody sets", () => {
    let [timeOfDay, elapsed] = [5_000, 0n]
    const clock = Clocks.make(() => timeOfDay, () => elapsed, () => Effect.never)
    return Effect.gen(function*() {
      const [stopwatch, before] = [yield* Durations.makeStopwatch, yield* Clock.monotonicTimeNanos]
      timeOfDay -= 3_000
      elapsed += 7_000_000n
      expect(stopwatch()).toBe(7)
      expect((yield* Clock.monotonicTimeNanos) - before).toBe(7_000_000n)
      expect(yield* Durations.steadily(Clock.currentTimeMillis)).toBe(7)
    }).pipe(Effect.provideService(Clock.Clock, clock))
  })

  it("has no negative durations", () => {
    expect([Duration.toMillis(-5), Duration.toSeconds("-5 seconds"), Duration.toMillis(Number.NaN)]).toEqual([0, 0, 0])
  })

  it.effect("need not pass for a repetition", () => {
    let runs = 0
    return Effect.repeat(Effect.sync(() => ++runs), { times: 3 }).pipe(
      Effect.provideService(Clock.Clock, Clocks.make(() => 0, () => 0n, () => Effect.die("slept"))),
      Effect.map((last) => expect(last).toBe(4))
    )
  })
})

it.effect("a random integer is below its upper limit", () =>
  Effect.map(Effect.replicateEffect(Random.nextIntBetween(0, 2, { halfOpen: true }), 200), (drawn) => {
    expect(new Set(drawn)).toEqual(new Set([0, 1]))
  }))

it.live("a child of an uninterruptible fiber runs to its end", () =>
  Effect.forEach([Effect.forkChild, Effect.forkDetach], (fork) =>
    Effect.gen(function*() {
      const child = yield* Effect.uninterruptible(fork(Effect.as(settle, "done")))
      interrupt(child)
      expect(yield* Fiber.await(child)).toEqual(Exit.succeed("done"))
    })))

it.live("a layer that is built inside of another one is a new instance", () =>
  Effect.gen(function*() {
    class Instance extends Context.Service<Instance, number>()("Instance") {}
    let count = 0
    const inner = Layer.sync(Instance, () => ++count)
    yield* Layer.build(
      Layer.effectDiscard(Effect.andThen(Layer.build(inner), Layer.build(inner))).pipe(Layer.provide(inner))
    )
    expect(count).toBe(3)
  }))

describe("equality", () => {
  it.live("of refs does not depend on the state of their actors", () =>
    Effect.gen(function*() {
      const [one, other] = [yield* ActorSystem.spawn(Counter), yield* ActorSystem.spawn(Counter)]
      // a comparison by content would read this field
      Object.defineProperty(one, "trap", { enumerable: true, get: () => expect.unreachable() })
      const set = HashSet.make(one)
      yield* ActorRef.ask(one, new Get(), { timeout: "1 minute" })
      expect([HashSet.has(set, one), HashSet.has(set, other), Equal.equals(one, other)]).toEqual([true, false, false])
    }).pipe(Effect.scoped, Effect.provide(ActorSystem.layerLocal())))

  it("of the classes of a Schema is that of their fields", () => {
    class Point extends Schema.Class<Point>("Point")({ x: Schema.Number }) {}
    expect(Canonical.encode(new Point({ x: 1 }))).toBe(Canonical.encode({ x: 1 }))
  })
})

it.effect("plain code updates the metrics that the fiber reads", () =>
  Effect.gen(function*() {
    const gauge = Metric.gauge("synod_test_edition")
    const metrics = Metrics.recorder()
    yield* Effect.promise(async () => {
      await Promise.resolve()
      metrics.update(gauge, 5)
      metrics.add(gauge, 2)
    })
    expect((yield* Metric.value(gauge)).value).toBe(7)
  }))

it.live("a concurrent flatMap keeps the values of all its streams", () =>
  Effect.gen(function*() {
    const late = (value: number) => Stream.fromEffect(Effect.delay(Effect.succeed(value), 1))
    for (const concurrency of [1, 2]) {
      const values = yield* Stream.runCollect(Stream.flatMap(Stream.make(1, 2, 3), late, { concurrency }))
      expect([...values].toSorted()).toEqual([1, 2, 3])
    }
  }))
