import { describe, expect, it } from "@effect/vitest"
import * as Catalog from "synod/lab/catalogue/scenarios/Catalog"
import type { FaultKind, Strategy } from "synod/lab/simulation/Faults"
import { ofSystem } from "synod/lab/simulation/ModelScenario"
import * as Simulation from "synod/lab/simulation/Simulation"
import { scaled } from "../../scale.js"
import * as Textbook from "./textbook.js"

describe("under the strategy mixed", { timeout: 180_000 }, () => {
  it.each(Catalog.names)("the scenario %s violates no property", (name) => {
    const opened = Catalog.open(name, { nodes: Catalog.entries[name]!.nodes })
    if (typeof opened === "string") throw new Error(opened)
    // this broadcast repeats no message, so it needs links that lose none
    const faults = name === "consistent-broadcast" ? "byzantine" : "all"
    const { counters, failures } = opened.use((scenario) =>
      Simulation.runSeeds(scenario, 1, scaled(5, 20), { faults, strategy: "mixed", duration: 2_000, calm: 6_000 })
    )
    expect(failures.map(({ seed, violations }) => ({ seed, violations }))).toEqual([])
    expect(counters.holds).toBeGreaterThan(0)
  })
})

describe("the runs of a strategy stay the same", () => {
  const hashes = (strategy: Strategy) => {
    const times = { duration: 2_000, calm: 500, strategy }
    const of = (name: string, nodes: number, faults: FaultKind) => {
      const opened = Catalog.open(name, { nodes })
      if (typeof opened === "string") throw new Error(opened)
      return opened.use((scenario) => Simulation.runSeeds(scenario, 1, 4, { ...times, faults }).traceHash)
    }
    return [
      of("raft", 3, "all"),
      of("two-phase-commit", 3, "crash"),
      of("lock", 3, "gray"),
      of("consistent-broadcast", 4, "byzantine"),
      Simulation.runSeeds(ofSystem({ ...Textbook.paxos("correct"), durability: "atomic" }), 1, 50, {
        ...times,
        faults: "all"
      }).traceHash
    ]
  }

  it("random has those of version 0.7.0", () => {
    expect(hashes("random")).toEqual([
      "d15cf050031c4a70",
      "30b527549cc8ad74",
      "3dba820d24c8d78f",
      "8169205ded5ec8dd",
      "c2e7be2cf404783c"
    ])
  })

  it("mixed has those of version 0.8.0", () => {
    expect(hashes("mixed")).toEqual([
      "ed56d9cdbb752043",
      "43cc75b2f56f3976",
      "d3ca6148ac84fbb8",
      "a97d563f79fb0c11",
      "5e65f5f94e7e34eb"
    ])
  })
})
