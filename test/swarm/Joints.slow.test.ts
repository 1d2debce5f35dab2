import * as Effect from "effect/Effect"
import { describe, expect, it } from "vitest"
import { isSoak, scaled } from "../scale.js"
import { designOf } from "./durable/joints/setting.js"
import { drawsOf, profiles, runRange } from "./run.js"
import { Summary } from "./Summary.js"

const run = async (seed: number, options = {}) => {
  const all = runRange({ from: seed, to: seed }, { profile: "durable", scenario: "joints", ...options })
  const [outcome] = await Effect.runPromise(all)
  expect(outcome!.violations, JSON.stringify({ seed, ...options })).toEqual([])
  return outcome!
}

describe("the joints of durable actors", () => {
  // Each run aims at a cell that is still missing. In a soak, only the seeds choose the disturbances.
  it("reach each cell of the table of features against disturbances", { timeout: scaled(240_000) }, async () => {
    const summary = new Summary("durable")
    const missing = () => summary.report().cells!.filter(({ seeds }) => seeds === 0)
    for (let seed = 1; seed <= scaled(150) && missing().length > 0; seed++) {
      const { disturbance, feature } = missing().at(-1)!
      summary.add(await run(seed, isSoak ? { feature } : { disturbance, feature }))
    }
    expect(summary.report().cells).toHaveLength(profiles.durable.cells!.length)
    expect(missing()).toEqual([])
  })

  // The second run finds the declarations of the first one, which must not change it.
  it("give the same run for a seed, with and without its story", async () => {
    const [plain, told] = [await run(1_000), await run(1_000, { trace: true })]
    expect(told.story.length).toBeGreaterThan(100)
    expect({ ...told, story: [] }).toEqual(plain)
  })

  it.each(["isReplicated", "isRepeated"])("find no violation in a design with %s", async (flag) => {
    const seed = Array.from({ length: 200 }, (_, i) => i + 1).find((one) => designOf(drawsOf(one))[flag])!
    const feature = flag === "isReplicated" ? "joints: replicated store" : "joints: the same script twice"
    expect((await run(seed)).features).toContain(feature)
  })
})
