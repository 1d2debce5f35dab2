/** The telemetry of locks: the metrics of a node, and a span for each hold whose caller is traced. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Metric from "effect/Metric"
import * as TestClock from "effect/testing/TestClock"
import * as Tracer from "effect/Tracer"
import type { LockOptions } from "synod/services/DistributedLock"
import { DistributedLock } from "synod/services/DistributedLock"

/** Returns the number and the sum of seconds of each histogram, and the value of the gauge. */
const measured = Effect.map(Metric.snapshot, (all) => {
  const of = (name: string) => all.find(({ id }) => id === `synod_lock_${name}`)
  const histogram = (name: string) => {
    const found = of(name)
    return found?.type === "Histogram" ? [found.state.count, found.state.sum] : [0, 0]
  }
  const waiting = of("waiting")
  return {
    waiting: waiting?.type === "Gauge" ? Number(waiting.state.value) : 0,
    waits: histogram("wait_seconds"),
    holds: histogram("hold_seconds")
  }
})

const ways: ReadonlyArray<readonly [string, LockOptions]> = [["the log", {}], ["a cohort", { fairness: { cohort: 9 } }]]

describe("the metrics of locks", () => {
  for (const [name, options] of ways) {
    it.effect(`law: with grants by ${name}, they have the number of waiting clients, and the waiting and holding time of each grant`, () =>
      Effect.gen(function*() {
        const locks = yield* DistributedLock
        const before = yield* measured
        const enter = (more: LockOptions) =>
          Effect.forkChild(locks.withLock("x", more)(() => Effect.sleep("2 seconds")))
        const first = yield* enter(options)
        yield* TestClock.adjust("1 second")
        const second = yield* enter(options)
        const third = yield* enter({ ...options, timeout: "500 millis" })
        const fourth = yield* enter(options)
        yield* TestClock.adjust("100 millis")
        expect((yield* measured).waiting - before.waiting).toBe(3)
        yield* Fiber.interrupt(fourth)
        yield* TestClock.adjust("5 seconds")
        yield* Fiber.joinAll([first, second])
        expect(yield* Effect.flip(Fiber.join(third))).toMatchObject({ _tag: "LockTimeout" })
        const after = yield* measured
        expect(after.waiting).toBe(before.waiting)
        const more = (key: "waits" | "holds") => after[key].map((value, i) => Math.round(value - before[key][i]!))
        expect([more("waits"), more("holds")]).toEqual([[2, 1], [2, 4]])
      }).pipe(Effect.provide(DistributedLock.layerMemory)))
  }
})

describe("the spans of locks", () => {
  /** The attributes of the spans that a program opens under a parent. */
  const spansOf = <A, E, R>(program: Effect.Effect<A, E, R>, isSampled: boolean | undefined) =>
    Effect.gen(function*() {
      const own = yield* Effect.tracer
      const spans: Array<Tracer.Span> = []
      const tracer = Tracer.make({
        span: (options) => {
          const span = own.span(options)
          spans.push(span)
          return span
        }
      })
      const parent = Tracer.externalSpan({ traceId: "t", spanId: "s", sampled: isSampled === true })
      const inside = isSampled === undefined ? program : Effect.withParentSpan(program, parent)
      yield* Effect.withTracer(inside, tracer)
      return spans.map(({ attributes, name, status }) => [name, ...attributes.values(), status._tag])
    })

  it.effect("law: a hold has a span with its name and token, if the caller's span is sampled, and otherwise no span", () =>
    Effect.gen(function*() {
      const locks = yield* DistributedLock
      const uses = Effect.gen(function*() {
        const { token } = yield* locks.withLock("x")(Effect.succeed)
        const local = yield* locks.withLock("y", { fairness: { cohort: 9 } })(Effect.succeed)
        const both = yield* Effect.scoped(locks.acquireAll(["z", "w"]))
        return [["x", token], ["y", local.token], ["z,w", both.map((one) => one.token).join()]]
      })
      let told: ReadonlyArray<ReadonlyArray<unknown>> = []
      const program = Effect.map(uses, (all) => {
        told = all
      })
      expect(yield* spansOf(program, undefined)).toEqual([])
      expect(yield* spansOf(program, false)).toEqual([])
      const seen = yield* spansOf(program, true)
      expect(seen).toEqual(told.map(([name, token]) => ["synod.lock", name, String(token), "Ended"]))
    }).pipe(Effect.provide(DistributedLock.layerMemory)))
})
