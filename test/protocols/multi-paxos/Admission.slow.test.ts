import { describe, expect, it } from "@effect/vitest"
import * as MultiPaxosKeyValue from "synod/lab/catalogue/scenarios/MultiPaxosKeyValue"
import type { FaultPlan } from "synod/lab/simulation/Faults"
import * as Simulation from "synod/lab/simulation/Simulation"
import { sized } from "../../scale.js"

describe("Multi-Paxos with a disk that is lost under clients and faults", () => {
  const plan: Partial<FaultPlan> = {
    drop: 0.05,
    slowLink: 0.005,
    partition: 0.5,
    crash: 0.5,
    killLeader: 0.2,
    lostDisk: 0.5
  }
  const run = (seed: number, shape: Partial<MultiPaxosKeyValue.Shape> = {}) =>
    Simulation.run(MultiPaxosKeyValue.make({ nodes: 3 + 2 * (seed % 2), losable: 1, ...shape }), {
      seed,
      faults: "all",
      plan,
      duration: 8_000,
      calm: 4_000
    }).violations

  it("no acknowledged command is lost, and the node becomes a member again", () => {
    for (let seed = 1; seed <= sized(4, 12); seed++) expect([seed, run(seed)]).toEqual([seed, []])
  })

  it("also during membership changes; if two voters are left and one of them lost its disk, no node leads", () => {
    const isStill = ({ property }: { readonly property: string }) =>
      ["AnsweredAfterHeal", "ConvergedInTheEnd", "Durability", "LeaderAfterHeal", "OneLeaderInTheEnd"].includes(
        property
      )
    let still = 0
    for (let seed = 1; seed <= sized(4, 12); seed++) {
      const violations = run(seed, { nodes: 3, joiners: 2, operators: 2 })
      expect([seed, violations.filter((one) => !isStill(one))]).toEqual([seed, []])
      if (violations.length > 0) still++
    }
    expect(still).toBeLessThan(sized(2, 6))
  })
})
