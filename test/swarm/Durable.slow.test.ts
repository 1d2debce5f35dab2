import * as Effect from "effect/Effect"
import { describe, expect, it } from "vitest"
import { scaled } from "../scale.js"
import { rareEvents as ofInbox } from "./durable/inbox/inbox.js"
import { rareEvents as ofMistakes } from "./durable/mistakes/mistakes.js"
import { rareEvents as ofTasks } from "./durable/tasks/tasks.js"
import { rareEvents } from "./durable/work/work.js"
import { runRange } from "./run.js"

const run = (scenario, from: number, to: number, trace = false) =>
  Effect.runPromise(runRange({ from, to }, { profile: "durable", scenario, trace }))

describe("the durable profile of the swarm", () => {
  it.each(["load", "presence", "queues", "releases", "restores", "streams", "virtual"])(
    "finds no violation in the scenario %s",
    { timeout: scaled(120_000) },
    async (scenario) => {
      const outcomes = await run(scenario, 1, scaled(1, 10))
      expect(outcomes.flatMap(({ seed, violations }) => violations.map((one) => ({ seed, ...one })))).toEqual([])
    }
  )

  it.each([
    ["each kind of background work", "work", rareEvents],
    ["the SQL inbox", "inbox", ofInbox],
    ["tasks", "tasks", ofTasks],
    ["the usual mistakes", "mistakes", ofMistakes]
  ])("reaches each situation with %s", async (_, scenario, events) => {
    const missing = new Set(events)
    for (let seed = 1; seed <= 100 && missing.size > 0; seed++) {
      const [outcome] = await run(scenario, seed, seed)
      expect(outcome!.violations, `seed ${seed}`).toEqual([])
      for (const [event] of outcome!.rareEvents) missing.delete(event)
    }
    expect([...missing]).toEqual([])
  })

  it("gives the same run for a seed, with and without its story", async () => {
    const [[plain], [told]] = [await run("load", 18, 18), await run("load", 18, 18, true)]
    expect(plain).toMatchObject({ features: expect.arrayContaining(["gateways"]), violations: [] })
    expect(told!.story.length).toBeGreaterThan(100)
    expect({ ...told, story: [] }).toEqual(plain)
  })
})
