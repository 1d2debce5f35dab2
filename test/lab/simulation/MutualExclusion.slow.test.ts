import { describe, expect, it } from "@effect/vitest"
import { use } from "synod/lab/catalogue/checked/ExclusionBugs"
import * as Catalog from "synod/lab/catalogue/scenarios/Catalog"
import * as MutualExclusion from "synod/lab/catalogue/scenarios/MutualExclusion"
import type * as Faults from "synod/lab/simulation/Faults"
import * as Simulation from "synod/lab/simulation/Simulation"
import { scaled } from "../../scale.js"

const times = { duration: 1_500, calm: 6_000, strategy: "random" } as const

/** Returns the properties that the first failing seeds violate. */
const violated = (
  name: typeof MutualExclusion.names[number],
  shape: MutualExclusion.Shape,
  plan: Partial<Faults.FaultPlan>,
  seeds = 20
): string | undefined =>
  MutualExclusion.make(name, shape, (scenario) => {
    for (let seed = 1; seed <= seeds; seed++) {
      const { violations } = Simulation.run(scenario, { ...times, faults: "none", plan, seed })
      if (violations.length > 0) return violations[0]!.property
    }
    return undefined
  })

describe.each(MutualExclusion.names)("%s in the simulator", (name) => {
  it("on reliable links and a disk it tolerates every fault, including crashes", () => {
    const { counters, failures, operations } = MutualExclusion.make(
      name,
      { nodes: 4 },
      (scenario) => Simulation.runSeeds(scenario, 1, scaled(8), { ...times, faults: "all" })
    )
    expect(failures.map(({ seed, violations }) => ({ seed, violations }))).toEqual([])
    expect(operations).toBeGreaterThan(1_000)
    expect(counters.crashes).toBeGreaterThan(0)
    expect(Math.min(counters.dropped, counters.duplicated)).toBeGreaterThan(0)
  })

  it("alone it tolerates delays, and reordering if it declares this; lost messages block it, and reliable links repair this", () => {
    const reorder = name === "lamport-mutex" ? 0 : 0.5
    expect(violated(name, { nodes: 3, below: "nothing" }, { slowLink: 0.05, reorder }, scaled(4, 20))).toBeUndefined()
    const harm = { drop: 0.05, duplicate: 0.05, reorder: 0.1 }
    expect(violated(name, { nodes: 3, below: "nothing" }, harm)).toBeDefined()
    expect(violated(name, { nodes: 3, below: "links" }, harm, scaled(2, 5))).toBeUndefined()
  })

  it.each(use(name, ({ bugs }) => Object.keys(bugs)))("finds the planted bug %s", (bug) => {
    // with three nodes a vote has two candidates, and overtaking the first waiting one needs a third
    const nodes = bug === "first-untold" ? 5 : 3
    expect(violated(name, { nodes, bug }, {})).toMatch(/^(Exclusion|EverybodyGetsIn)$/)
  })
})

describe("the scenarios of mutual exclusion", () => {
  it("Lamport's algorithm needs links that keep the order", () => {
    const plan = { slowLink: 0.05, reorder: 0.5 }
    expect(violated("lamport-mutex", { nodes: 3, below: "nothing" }, plan)).toBe("Exclusion")
  })

  it("reject invalid parameters with a line that names them", () => {
    const refused = (parameters: { readonly [name: string]: number | string }) => Catalog.open("maekawa", parameters)
    expect(refused({ nodes: 0 })).toBe("parameters: nodes: must be an integer from 1 to 100, got 0")
    expect(refused({ nodes: 3, below: "air" })).toBe("parameters: below: must be nothing, links or disk, got \"air\"")
    expect(refused({ nodes: 3, bug: "x" })).toBe(
      "parameters: bug: unknown name \"x\"; valid names are never-yield, first-untold, vote-for-all"
    )
    expect(refused({ nodes: 3, size: 1 })).toBe("parameters: size: is not a parameter of maekawa")
  })
})
