/** The default search finds textbook bugs, and passes their repairs. */
import { describe, expect, it } from "@effect/vitest"
import { Cause, Effect } from "effect"
import { Deterministic } from "synod/testing"
import { scaled } from "../../scale.js"
import { type Program, textbook } from "./textbook.js"

const failureOf = async (program: Program, options: Deterministic.CheckOptions) => {
  const found = await Effect.runPromise(Effect.flip(Deterministic.check(program, { ...options, onFailure: () => {} })))
  if (found._tag !== "Counterexample") throw found
  expect(Cause.squash(found.failure)).toMatchObject({ name: "AssertionError" })
  return found
}

describe.each(["tickets", "chain", "mirrors", "retries", "backup"] as const)("%s", (name) => {
  it.each([1, 1_001, 2_001])("the bug shows within 100 seeds from %i", async (from) => {
    await failureOf(textbook[name]("buggy"), { from, reduceFor: 0 })
  })

  it("the correct form passes", async () => {
    const seeds = scaled(100)
    expect(await Effect.runPromise(Deterministic.check(textbook[name]("correct"), { seeds }))).toBe(seeds)
  })

  it("a reduction leaves few of the choices", { timeout: 120_000 }, async () => {
    const whole = await failureOf(textbook[name]("buggy"), { reduceFor: 0 })
    const reduced = await failureOf(textbook[name]("buggy"), { from: whole.seed, reduceFor: "2 minutes" })
    expect(reduced.choices).toBeLessThan(whole.choices / 3)
  })
})
