/** The engine in memory satisfies the laws of shared logs, and can simulate lost connections. */
import { describe, expect, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Choice from "synod/core/Choice"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import { going } from "../../support.js"
import type { Engine } from "./laws.js"
import { laws, readAll } from "./laws.js"

const engineOf = (memory: MemoryLog.MemoryLog): Engine => {
  let client = 0
  return { connect: Effect.sync(() => memory.connect(`client ${client++}`)), name: (test) => test }
}

laws("memory", (law, test) => it.effect(law, () => going(test(engineOf(MemoryLog.make())))))

laws(
  "memory with gaps and delays",
  (law, test) =>
    it.effect(
      law,
      () => going(test(engineOf(MemoryLog.make({ step: 3, faults: { delay: 4 }, choice: Choice.random(1) }))))
    )
)

describe("MemoryLog", () => {
  const bytes = new Uint8Array([1])

  it.effect("a lost connection leaves the outcome unknown, and the entry is written at most once", () =>
    going(Effect.gen(function*() {
      const memory = MemoryLog.make({ faults: { loss: 0.5, delay: 3 }, choice: Choice.random(2) })
      const log = yield* Effect.retry(memory.connect("a").open("log"), { times: 20 })
      const outcomes: Array<number | string> = []
      for (let i = 0; i < 60; i++) {
        outcomes.push(
          yield* Effect.match(log.append([new Uint8Array([i])]), {
            onSuccess: ({ positions }) => positions[0]!,
            onFailure: ({ _tag }) => _tag
          })
        )
      }
      yield* Effect.sleep(10)
      yield* memory.setFaults({})
      const { entries } = yield* log.read(0, 100)
      const written = new Map(entries.map(({ data, position }) => [data[0], position]))
      expect(written.size).toBe(entries.length)
      outcomes.forEach((outcome, i) => {
        if (typeof outcome === "number") expect(written.get(i)).toBe(outcome)
        else expect(outcome).toBe("LogOutcomeUnknown")
      })
      expect(entries.length).toBeLessThan(60)
      expect(entries.length).toBeGreaterThan(outcomes.filter((outcome) => typeof outcome === "number").length)
    })))

  it.effect("a paused engine later executes requests that its client has abandoned", () =>
    going(Effect.gen(function*() {
      const memory = MemoryLog.make()
      const log = yield* memory.connect("a").open("log")
      yield* memory.pause
      expect((yield* Effect.flip(log.append([bytes])))._tag).toBe("LogOutcomeUnknown")
      expect((yield* Effect.flip(log.head))._tag).toBe("LogUnavailable")
      yield* memory.resume
      yield* Effect.sleep(1)
      expect(yield* log.head).toBe(1)
    })))

  it.effect("a leader that is cut off loses its leadership before another node gets it", () =>
    going(
      Effect.gen(function*() {
        const memory = MemoryLog.make()
        const [a, b] = yield* Effect.all([memory.connect("a").open("log"), memory.connect("b").open("log")])
        const first = yield* a.campaign("a")
        const next = yield* Deferred.make<number>()
        yield* Effect.forkScoped(Effect.flatMap(b.campaign("b"), ({ term }) => Deferred.succeed(next, term)))
        yield* Effect.sleep(20_000)
        expect(yield* Deferred.isDone(next)).toBe(false)
        yield* memory.cut("a")
        yield* first.lost
        expect(yield* Deferred.isDone(next)).toBe(false)
        expect(yield* Deferred.await(next)).toBeGreaterThan(first.term)
      }),
      200
    ))

  it.effect("a reader detects that the engine has lost entries, even if the log is longer again", () =>
    going(Effect.gen(function*() {
      const memory = MemoryLog.make()
      const [a, b] = yield* Effect.all([memory.connect("a").open("log"), memory.connect("b").open("log")])
      yield* a.append([bytes, bytes, bytes])
      yield* memory.goBack("log", 1)
      expect(yield* Effect.flip(a.head)).toMatchObject({ _tag: "LogWentBack", seen: 3, head: 1 })
      yield* b.append([bytes, bytes, bytes])
      expect(yield* Effect.flip(a.read(3, 10))).toMatchObject({ _tag: "LogWentBack", seen: 3, head: undefined })
      expect(yield* readAll(b)).toHaveLength(4)
    })))
})

it.effect("a slow listener hears of the latest position", () =>
  going(Effect.gen(function*() {
    const log = yield* MemoryLog.make().connect("a").open("log")
    const heard: Array<number> = []
    yield* Effect.forkScoped(
      Stream.runForEach(log.news, (one) => Effect.delay(Effect.sync(() => heard.push(one)), 500))
    )
    yield* Effect.sleep(1)
    yield* Effect.repeat(log.append([Uint8Array.of(1)]), { times: 4 })
    yield* Effect.sleep("3 seconds")
    expect(heard.at(-1)).toBe(yield* log.head)
  })))
