/** The test function `it.sim`. */
import { describe, expect } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import { fromEnvironment, replayLine } from "synod/lab/testing/Vitest"
import { it } from "synod/testing"

describe("it.sim", () => {
  it.sim(
    "runs a program under each of its seeds, with an hour of virtual time each",
    { seeds: 50 },
    Effect.gen(function*() {
      const queue = yield* Queue.bounded<number>(1)
      yield* Effect.forkScoped(
        Effect.forEach([1, 2, 3], (n) => Effect.andThen(Effect.sleep("20 minutes"), Queue.offer(queue, n)))
      )
      expect(yield* Effect.replicateEffect(Queue.take(queue), 3)).toEqual([1, 2, 3])
    })
  )

  it.sim(
    "needs no options",
    Effect.map(Effect.andThen(Effect.sleep("1 hour"), Clock.currentTimeMillis), (now) => expect(now).toBe(3_600_000))
  )

  it("prints a replay command that the shell and vitest understand", () => {
    expect(replayLine(14, "test/a.test.ts", "law 1: it's \"there\" (again) $HOME")).toBe(
      "SYNOD_SEED=14 npx vitest run test/a.test.ts -t \"law 1: it.s .there. .again. .HOME\""
    )
  })

  it("a replay command has no name that looks like a flag, and no file that the shell splits", () => {
    expect(replayLine(1, "ann's (old)/a.test.ts", "-1 is not-valid")).toBe(
      String.raw`SYNOD_SEED=1 npx vitest run 'ann'\''s (old)/a.test.ts' -t ".1 is not-valid"`
    )
  })

  it("a replay command names its strategy, which then overrides that of the test", () => {
    expect(replayLine(3, "a.test.ts", "law", "random")).toBe(
      "SYNOD_SEED=3 SYNOD_STRATEGY=random npx vitest run a.test.ts -t \"law\""
    )
    expect(fromEnvironment({ strategy: "pct" }, { SYNOD_SEED: "3", SYNOD_STRATEGY: "random" })).toEqual({
      from: 3,
      seeds: 1,
      strategy: "random"
    })
    expect(() => fromEnvironment({}, { SYNOD_STRATEGY: "best" })).toThrow("must be one of mixed, random, pct, got best")
  })

  it("the seeds from the environment override those of the test", () => {
    const options = { seeds: 7, preemption: 0 }
    expect(fromEnvironment(options, { SYNOD_SEEDS: "" })).toBe(options)
    expect(fromEnvironment(options, { SYNOD_SEEDS: "1000" })).toEqual({ seeds: 1_000, preemption: 0 })
    expect(fromEnvironment(options, { SYNOD_SEEDS: "1000", SYNOD_SEED: "14" })).toEqual({
      from: 14,
      seeds: 1,
      preemption: 0
    })
    expect(() => fromEnvironment(options, { SYNOD_SEED: "one" })).toThrow("SYNOD_SEED must be an integer, got one")
  })
})
