/** On generated applications with transactions, the model has all that the real runtime does, and nothing else. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ActorCheck } from "synod/lab"
import { inSoak, scaled } from "../../scale.js"
import { missingIn, realEnding } from "./endings.js"
import { applicationOfPlan, endingOf, transactionPlanOf } from "./generator.js"
import { accepting } from "./toys.js"
import { walkerOf } from "./walks.js"

const seeds = Array.from({ length: scaled(4, 4) }, (_, seed) => seed)

it.for(seeds)("the real runtime repeats random runs with two faults: application %i", (seed) => {
  const application = applicationOfPlan(transactionPlanOf(seed))
  for (const settings of [{}, { keptEvents: [], queriedTypes: ["A"] }]) {
    const { replay, walk } = walkerOf(application, settings)
    for (const number of [0, 1]) expect(replay(walk(number)), `walk ${number}`).toBeUndefined()
  }
})

it.for(seeds)("the check has seen each real ending: application %i", async (seed) => {
  const application = applicationOfPlan(transactionPlanOf(seed))
  const seen = new Set<string>()
  const atEnd = { noted: (view) => seen.add(endingOf(application, view)).size > 0 }
  const report = await Effect.runPromise(ActorCheck.run(accepting({ ...application, atEnd, maxFaults: 0 })))
  expect(report.verdict, report.text).toBe("holds")
  for (const run of [0, 1]) {
    expect([...seen]).toContain(await Effect.runPromise(realEnding(application, "lone", 101 * seed + run)))
  }
})

it.for(inSoak(...seeds))(
  "the model has each real ending after a fault: application %i",
  { timeout: 0 },
  async (seed) => {
    const application = applicationOfPlan(transactionPlanOf(seed))
    const trouble = (["kill", "pause", "isolation"] as const)[seed % 3]
    const ending = await Effect.runPromise(realEnding(application, trouble, seed))
    const { missing, report } = await Effect.runPromise(missingIn(application, [ending], 6))
    expect(missing, report.text).toEqual([])
  }
)
