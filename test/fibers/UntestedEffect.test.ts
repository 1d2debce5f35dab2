/** The check of a minor version of Effect that Synod was not tested with. `verify.mjs versions` runs it in the package. */
import { expect, it, onTestFinished, vi } from "@effect/vitest"
import { Effect, Exit, Logger } from "effect"
import { findDifferences, questions } from "synod/actor/internal/knownAnswers"
import { makeCheck } from "synod/actor/internal/untestedEffect"
import { executionIdOf } from "synod/durable/workflows/internal/execution/ids"
import { installCommand, testedMinor } from "synod/fibers/effectParts"

/** Runs one check for three stores at once, and then for a fourth. */
const open = async (version: string, find: () => Promise<ReadonlyArray<string>>) => {
  const lines: Array<string> = []
  const counted = vi.fn(find)
  const check = Effect.exit(makeCheck(version, counted))
  const exits = await Effect.zip(Effect.all([check, check, check], { concurrency: 3 }), check).pipe(
    Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])),
    Effect.runPromise
  )
  const refusals = exits.flat().filter(Exit.isFailure).map(({ cause }) => String(cause))
  return { lines, refusals, runs: counted.mock.calls.length }
}

it("the installed version gives the known answers", async () => {
  expect(await findDifferences()).toEqual([])
})

it("the known id of an execution is the one that Synod derives by itself", () => {
  expect(questions.map(({ answer }) => answer)).toContain(executionIdOf("Payout", "café-7"))
})

it("another answer, an exception and no answer are differences", async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const found = findDifferences([
    { subject: "same", ask: () => "1", answer: "1" },
    { subject: "other", ask: () => "2", answer: "1" },
    { subject: "throws", ask: () => String(BigInt("x")), answer: "1" },
    { subject: "hangs", ask: () => new Promise(() => {}), answer: "1" }
  ])
  await vi.runAllTimersAsync()
  expect(await found).toEqual([
    "other (expected 1, got 2)",
    expect.stringContaining("throws (expected 1, got SyntaxError"),
    "hangs (expected 1, got no answer)"
  ])
})

it("the tested minor version runs no check, and logs nothing", async () => {
  expect(await open(`${testedMinor}.9`, async () => ["x"])).toEqual({ lines: [], refusals: [], runs: 0 })
})

it("another minor version is checked once, and logs one line", async () => {
  const version = `${testedMinor}0.0`
  expect(await open(version, async () => [])).toEqual({
    lines: [expect.stringContaining(`effect ${version} has passed`)],
    refusals: [],
    runs: 1
  })
})

it.each([
  ["a difference", async () => ["the id"], "in the id."],
  ["a check that cannot be loaded", () => Promise.reject(new Error("no such module")), "no such module"]
])("%s refuses every store, with the command that installs a tested version", async (_, find, cause) => {
  const { lines, refusals } = await open("4.99.0", find)
  expect(lines).toEqual([])
  expect(refusals).toHaveLength(4)
  for (const refusal of refusals) {
    expect(refusal).toContain(cause)
    expect(refusal).toContain(installCommand)
  }
})
