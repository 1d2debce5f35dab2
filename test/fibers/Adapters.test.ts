/** What Synod needs beyond the plain forms of Effect. `Microtask.test.ts` has the waits and forks. */
import { expect, it } from "@effect/vitest"
import {
  Cause,
  Clock,
  Context,
  Duration,
  Effect,
  Equal,
  Exit,
  HashSet,
  Layer,
  Metric,
  References,
  Schedule,
  Schema
} from "effect"
import { Actor, ActorRef, ActorSystem } from "synod"
import * as Canonical from "synod/core/Canonical"
import { clampedMillis, clampedSeconds } from "synod/fibers/clamping"
import { buildFresh } from "synod/fibers/Instances"
import * as Metrics from "synod/fibers/Metrics"
import * as ObservedLog from "synod/fibers/ObservedLog"
import { makeSetting, replaceServices } from "synod/fibers/settings"
import { Deterministic } from "synod/testing"
import * as Clocks from "synod/time/Clocks"
import { driverOf } from "synod/time/ScheduleDriver"

class Get extends Actor.Request("Get", { success: Schema.Number }) {}
class Instance extends Context.Service<Instance, number>()("Instance") {}

it("a negative duration counts as 0", () => {
  expect([clampedMillis(-5), clampedSeconds("-5 seconds"), clampedMillis(Number.NaN)]).toEqual([0, 0, 0])
  expect(Duration.toMillis(-5)).toBe(-5)
})

it.live("a layer that is built afresh inside of another one is a new instance", () =>
  Effect.gen(function*() {
    const instancesOf = Effect.fnUntraced(function*(build) {
      let count = 0
      const inner = Layer.sync(Instance, () => ++count)
      yield* Effect.provide(Effect.andThen(build(inner), build(inner)), inner)
      return count
    })
    expect([yield* instancesOf(buildFresh), yield* instancesOf(Layer.build)]).toEqual([3, 1])
  }))

it.live("a simulation fails with a defect that Synod has logged, whatever the log level is", () =>
  Effect.gen(function*() {
    const endOf = (log) => {
      const program = Effect.provideService(
        log("caught", Cause.die(new TypeError("a bug"))),
        References.MinimumLogLevel,
        "None"
      )
      return Effect.map(Deterministic.run(program, { seed: 1 }), ({ exit }) => exit._tag)
    }
    expect([yield* endOf(ObservedLog.warning), yield* endOf(ObservedLog.error)]).toEqual(["Failure", "Failure"])
    expect(yield* endOf(Effect.logError)).toBe("Success")
  }))

it("other services leave a fiber its clock and its other settings", () => {
  const colour = makeSetting("test/colour", "none")
  const clock = Clocks.make(() => 0, () => 0n, () => Effect.never)
  const before = Context.make(Instance, 1).pipe(Context.add(colour, "red"), Context.add(Clock.Clock, clock))
  const after = replaceServices(before, Context.empty())
  expect(Context.getOrUndefined(after, Instance)).toBeUndefined()
  expect(Context.get(after, colour)).toBe("red")
  expect(Context.get(after, Clock.Clock)).toBe(clock)
})

it.live("a driver sleeps on the clock of each caller", () =>
  Effect.gen(function*() {
    const slept: Array<string> = []
    const driver = yield* driverOf(Schedule.spaced("1 hour"))
    for (const name of ["first", "second"]) {
      const clock = Clocks.make(() => 0, () => 0n, () => Effect.sync(() => void slept.push(name)))
      yield* Effect.provideService(driver.next(undefined), Clock.Clock, clock)
    }
    expect(slept).toEqual(["first", "second"])
  }))

it.live("an asker continues after the step that has answered it", () =>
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
  }).pipe(Effect.provide(ActorSystem.layerLocal())))

it.live("the equality of refs does not depend on the state of their actors", () =>
  Effect.gen(function*() {
    const Counter = Actor.make("Counter", { messages: [Get], initial: () => 0 }).on({
      Get: (count) => Actor.reply(count + 1, count + 1)
    })
    const one = yield* ActorSystem.spawn(Counter)
    const other = yield* ActorSystem.spawn(Counter)
    // a comparison by content would read this field
    Object.defineProperty(one, "trap", { enumerable: true, get: () => expect.unreachable() })
    const set = HashSet.make(one)
    yield* ActorRef.ask(one, new Get(), { timeout: "1 minute" })
    expect([HashSet.has(set, one), HashSet.has(set, other), Equal.equals(one, other)]).toEqual([true, false, false])
  }).pipe(Effect.provide(ActorSystem.layerLocal())))

it("an instance of a Schema's class has the canonical form of its fields", () => {
  class Point extends Schema.Class<Point>("Point")({ x: Schema.Number }) {}
  expect(Canonical.encode(new Point({ x: 1 }))).toBe(Canonical.encode({ x: 1 }))
})

it.effect("plain code updates the metrics that the fiber reads", () =>
  Effect.gen(function*() {
    const gauge = Metric.gauge("synod_test_recorder")
    const metrics = Metrics.recorder()
    yield* Effect.promise(async () => {
      await Promise.resolve()
      metrics.update(gauge, 5)
      metrics.add(gauge, 2)
    })
    expect((yield* Metric.value(gauge)).value).toBe(7)
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))
