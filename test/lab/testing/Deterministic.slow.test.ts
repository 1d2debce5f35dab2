/* oxlint-disable eslint/no-restricted-imports, eslint/no-restricted-properties, house/no-wall-clock -- what plain JavaScript reads is the subject */
import { describe, expect, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Queue from "effect/Queue"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { readFile } from "node:fs/promises"
import * as NodeTimers from "node:timers"
import * as NodeTimersPromises from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import * as Deterministic from "synod/lab/testing/Deterministic"
import { NonDeterminism } from "synod/lab/testing/SimulationError"
import { scaled, sized } from "../../scale.js"
import * as planted from "./planted.js"

/** A reference that a module stored before the simulation started. */
const capturedTimeout = setTimeout

const failureOf = (exit: Exit.Exit<unknown, unknown>): unknown =>
  Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined

/** A program with sleeps, races, queues, streams and promises, whose order depends on the seed. */
const busy = Effect.gen(function*() {
  const order: Array<string> = []
  const queue = yield* Queue.unbounded<number>()
  const say = (text: string) => Effect.sync(() => void order.push(text))
  yield* Effect.all([
    Effect.repeat(
      Effect.flatMap(
        Random.nextIntBetween(1, 20, { halfOpen: true }),
        (n) => Effect.andThen(Effect.sleep(n), say(`slept ${n}`))
      ),
      {
        times: 5
      }
    ),
    Stream.runForEach(Stream.take(Stream.fromQueue(queue), 5), (n) => say(`took ${n}`)),
    Effect.forEach([1, 2, 3, 4, 5], (n) => Effect.andThen(Queue.offer(queue, n), Effect.yieldNow)),
    Effect.race(Effect.as(Effect.sleep(7), "slow"), Effect.as(Effect.sleep(7), "quick")).pipe(Effect.flatMap(say)),
    Effect.retry(Effect.fail("no"), Schedule.jittered(Schedule.recurs(3))).pipe(Effect.ignore),
    Effect.promise(async () => {
      await Promise.resolve()
      await new Promise((resolve) => setTimeout(resolve, 5))
      order.push(`promised at ${Date.now()}`)
    }),
    Effect.timeoutOption(Effect.never, "1 hour")
  ], { concurrency: "unbounded", discard: true })
  return order
})

describe("the deterministic runtime", () => {
  it.effect("law 55: the same seed gives the same trace, byte for byte; different seeds give different runs", () =>
    Effect.gen(function*() {
      const hashes = new Set<string>()
      for (let seed = 1; seed <= sized(8, 30); seed++) {
        const first = yield* Deterministic.run(busy, { seed, trace: true })
        const again = yield* Deterministic.run(busy, { seed, trace: true })
        expect(JSON.stringify(again)).toBe(JSON.stringify(first))
        expect(first.exit._tag).toBe("Success")
        expect(first.trace.length).toBeGreaterThan(20)
        expect(first.millis).toBe(3_600_000)
        hashes.add(first.hash)
      }
      expect(hashes.size).toBe(sized(8, 30))
    }))

  it.effect("law 55: recording a trace does not change the run", () =>
    Effect.gen(function*() {
      const [told, untold] = [
        yield* Deterministic.run(busy, { seed: 5, trace: true }),
        yield* Deterministic.run(busy, { seed: 5 })
      ]
      expect(untold).toEqual({ ...told, trace: [] })
    }))

  it.effect("law 55: a failing seed still fails after logging is added", () =>
    Effect.gen(function*() {
      for (let seed = 1, failing = 0; failing < 2; seed++) {
        expect(seed).toBeLessThan(1_000)
        const plain = yield* Deterministic.run(planted.lostUpdate, { seed })
        if (Exit.isSuccess(plain.exit) && seed > 20) continue
        const logged = yield* Deterministic.run(planted.lostUpdateLogged, { seed })
        expect(logged.exit).toEqual(plain.exit)
        if (Exit.isFailure(plain.exit)) failing++
      }
    }))

  it.effect("plain JavaScript reads the time and randomness of the simulation, and the original functions are restored afterwards", () =>
    Effect.gen(function*() {
      const read = Effect.gen(function*() {
        yield* Effect.sleep("90 seconds")
        const [seconds, nanos] = process.hrtime()
        return {
          times: [
            yield* Clock.currentTimeMillis,
            Date.now(),
            new Date().getTime(),
            performance.now(),
            seconds * 1e3 + nanos / 1e6
          ],
          date: new Date(5) instanceof Date && new Date(5).getTime(),
          drawn: [Math.random(), crypto.randomUUID(), crypto.getRandomValues(new Uint8Array(4)).join()]
        }
      })
      const begin = Date.now()
      const [first, again, other] = [
        yield* Deterministic.run(read, { seed: 1 }),
        yield* Deterministic.run(read, { seed: 1 }),
        yield* Deterministic.run(read, { seed: 2 })
      ]
      expect(first.exit).toEqual(again.exit)
      expect(first.exit).not.toEqual(other.exit)
      expect(Exit.isSuccess(first.exit) && first.exit.value.times).toEqual(Array.from({ length: 5 }, () => 90_000))
      expect(Exit.isSuccess(first.exit) && first.exit.value.date).toBe(5)
      expect(begin).toBeGreaterThan(1e12)
      expect(Date.now()).toBeGreaterThanOrEqual(begin)
    }))

  it.effect("intervals, immediates, ticks and microtasks all run within one turn of the real event loop", () =>
    Effect.gen(function*() {
      const program = Effect.callback<ReadonlyArray<string>>((resume) => {
        const order: Array<string> = []
        setTimeout(() => order.push(`timeout ${Date.now()}`), 25)
        const stopped = setTimeout(() => order.push("never"), 15)
        const interval = setInterval(() => {
          order.push(`interval ${Date.now()}`)
          if (order.length < 6) return clearTimeout(stopped)
          clearInterval(interval)
          resume(Effect.succeed(order))
        }, 10)
        setImmediate(() => order.push("immediate"))
        process.nextTick(() => order.push("tick"))
        queueMicrotask(() => order.push("microtask"))
      })
      const { exit } = yield* Deterministic.run(program)
      expect(exit).toEqual(
        Exit.succeed(["tick", "microtask", "immediate", "interval 10", "interval 20", "timeout 25", "interval 30"])
      )
    }))

  it.effect("timers of Node's modules and of abort signals fire at their virtual time", () =>
    Effect.gen(function*() {
      const waits: Record<string, () => Promise<unknown>> = {
        "AbortSignal.timeout": () =>
          new Promise((resolve) => {
            const signal = AbortSignal.timeout(1_000)
            signal.addEventListener("abort", () => resolve((signal.reason as Error).name))
          }),
        "node:timers": () => new Promise((resolve) => NodeTimers.setTimeout(resolve, 1_000, "value")),
        "node:timers/promises": () => NodeTimersPromises.setTimeout(1_000, "value"),
        "scheduler.wait": () => NodeTimersPromises.scheduler.wait(1_000),
        "util.promisify": () => promisify(setTimeout)(1_000, "value"),
        "an interval": async () => {
          for await (const value of NodeTimersPromises.setInterval(500, "value")) {
            if (performance.now() >= 1_000) return value
          }
        }
      }
      for (const [name, wait] of Object.entries(waits)) {
        const { exit, millis } = yield* Deterministic.run(Effect.promise(wait))
        const value = name === "AbortSignal.timeout" ? "TimeoutError" : name === "scheduler.wait" ? undefined : "value"
        expect([name, exit, millis]).toEqual([name, Exit.succeed(value), 1_000])
      }
    }))

  it.effect("an abort signal ends the wait of a timer that returns a promise", () =>
    Effect.gen(function*() {
      const waiting = Effect.tryPromise({
        try: () => NodeTimersPromises.setTimeout(60_000, undefined, { signal: AbortSignal.timeout(10) }),
        catch: (error) => (error as Error).name
      })
      const { exit, millis } = yield* Deterministic.run(Effect.flip(waiting))
      expect([exit, millis]).toEqual([Exit.succeed("AbortError"), 10])
    }))

  it.effect("a deadlock names the waiting fibers and what they wait for", () =>
    Effect.gen(function*() {
      const program = Effect.gen(function*() {
        const never = yield* Deferred.make<void>()
        const fiber = yield* Effect.forkChild(Effect.withSpan(Deferred.await(never), "reader"))
        yield* Effect.yieldNow
        yield* Fiber.join(fiber)
      })
      const deadlock = failureOf((yield* Deterministic.run(program, { preemption: 0 })).exit)
      expect(deadlock).toMatchObject({ _tag: "Deadlock", millis: 0 })
      expect((deadlock as Error).message).toMatch(/#1 waits for (#2 reader, either its end|the end of #2 reader)/)
      expect((deadlock as Error).message).toMatch(
        /#2 reader waits for (#1, either its end or a Deferred that it created|a Deferred that no fiber completes)/
      )
    }))

  it.effect("real I/O and timers from outside the run end it with an Escape that names them", () =>
    Effect.gen(function*() {
      const reads = Effect.promise(() => readFile(fileURLToPath(import.meta.url)))
      expect(failureOf((yield* Deterministic.run(reads)).exit)).toMatchObject({
        _tag: "Escape",
        resources: [expect.stringMatching(/^FSReq/)]
      })
      // a timeout in virtual time does not hide the escape
      const bounded = Effect.timeoutOption(reads, "1 second")
      expect(failureOf((yield* Deterministic.run(bounded)).exit)).toMatchObject({ _tag: "Escape" })
      const woken = Effect.callback<void>((resume) => {
        capturedTimeout(() => resume(Effect.void), 1)
      })
      const escape = failureOf((yield* Deterministic.run(woken)).exit)
      expect(escape).toMatchObject({ _tag: "Escape" })
      expect((escape as Error).message).toContain("Deterministic.slow.test.ts")
    }))

  it.effect("a program without an end stops at its turn limit; one that spins until a timer fires does not reach it", () =>
    Effect.gen(function*() {
      const endless = Effect.forever(Effect.yieldNow)
      expect(failureOf((yield* Deterministic.run(endless, { maxTurns: 5_000 })).exit)).toMatchObject({
        _tag: "TurnLimit",
        turns: 5_000
      })
      const spins = Effect.suspend(() => {
        let isDone = false
        setTimeout(() => {
          isDone = true
        }, 10)
        return Effect.repeat(Effect.yieldNow, { until: () => isDone })
      })
      expect((yield* Deterministic.run(spins, { maxTurns: 5_000 })).exit._tag).toBe("Success")
      expect((yield* Deterministic.run(spins, { maxTurns: 5_000, strategy: "pct" })).exit._tag).toBe("Success")
    }))

  it.effect("a defect in a callback ends the run", () =>
    Effect.gen(function*() {
      const program = Effect.callback<void>((_resume) => {
        setTimeout(() => {
          throw new Error("in a callback")
        }, 1)
      })
      expect(failureOf((yield* Deterministic.run(program)).exit)).toEqual(new Error("in a callback"))
    }))

  it.effect("state that a program keeps between runs is detected", () =>
    Effect.gen(function*() {
      let runs = 0
      const program = Effect.suspend(() => Effect.sleep(++runs))
      const found = yield* Effect.flip(Deterministic.check(program))
      expect(found).toBeInstanceOf(NonDeterminism)
    }))
})

describe("each option of a schedule finds a bug that the others miss", () => {
  /** Returns whether one of the seeds fails. */
  const finds = (program: Effect.Effect<unknown, unknown>, schedule: Deterministic.Schedule, seeds = 1_000) =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= seeds; seed++) {
        const { exit } = yield* Deterministic.run(program, { ...schedule, seed })
        if (Exit.isFailure(exit)) return true
      }
      return false
    })

  it.effect("preemption finds a lost update", () =>
    Effect.gen(function*() {
      expect(yield* finds(planted.lostUpdate, { preemption: 0 }, scaled(25, 100))).toBe(false)
      expect(yield* finds(planted.lostUpdate, {})).toBe(true)
    }))

  it.effect("timers of one instant fire together", () =>
    Effect.gen(function*() {
      expect(yield* finds(planted.sameInstant, { preemption: 0 })).toBe(true)
      expect(yield* finds(planted.sameInstant, { strategy: "pct" })).toBe(true)
    }))

  it.effect("a stall lets a late fiber catch up", () =>
    Effect.gen(function*() {
      expect(yield* finds(planted.staggered, {}, scaled(25, 100))).toBe(false)
      expect(yield* finds(planted.staggered, { stall: { chance: 0.1, upTo: "20 millis" } })).toBe(true)
    }))
})

describe("a counterexample", () => {
  it.effect("contains only the choices that the failure needs", () =>
    Effect.gen(function*() {
      const found = yield* Effect.flip(
        Deterministic.check(planted.lostUpdateLogged, { seeds: 1_000, reduceFor: Infinity })
      )
      if (found._tag !== "Counterexample") return yield* found
      expect(found.choices).toBeLessThanOrEqual(2)
      expect(found.message).toContain("a deposit is lost")
      expect(found.trace.filter(({ what }) => what === "log").map(({ text }) => text).toSorted()).toEqual(
        ["begins", "begins", "read 0", "read 0", "wrote 10", "wrote 10"]
      )
      const again = yield* Deterministic.run(planted.lostUpdateLogged, { seed: found.seed })
      expect(again.exit).toEqual(Exit.fail("a deposit is lost"))
    }))

  it.effect("two locks in opposite orders end as a deadlock that names both fibers", () =>
    Effect.gen(function*() {
      const found = yield* Effect.flip(Deterministic.check(planted.crossedLocks, { seeds: 1_000 }))
      for (const part of ["deadlock after 0 ms", "leftFirst waits for", "rightFirst waits for"]) {
        expect(found.message).toContain(part)
      }
    }))
})
