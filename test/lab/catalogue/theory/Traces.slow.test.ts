/** The shortest counterexamples to the naive algorithms. */
import { describe, expect, it } from "@effect/vitest"
import { find } from "synod/lab/catalogue/theory/index"
import * as Search from "synod/lab/catalogue/theory/seed/BreadthFirstSearch"
import { agreement } from "synod/lab/catalogue/theory/seed/Byzantine"
import { merge, mergeSort } from "synod/lab/catalogue/theory/seed/MergeSort"
import type { Rules } from "synod/lab/catalogue/theory/seed/Paxos"
import { asWritten, corrected, paxos } from "synod/lab/catalogue/theory/seed/Paxos"
import { system } from "synod/lab/catalogue/theory/Witness"

const steps = (rules: Rules) => system(paxos({ rules }), "agreement", { exhaustive: false })

describe("5.2.1", () => {
  it("5.2.1 the naive Paxos returns two values after 12 steps; with one missing rule after 18, 12 or 18", () => {
    expect(steps(asWritten).steps).toBe(12)
    expect(steps({ ...corrected, oneNumber: false }).steps).toBe(18)
    expect(steps({ ...corrected, promiseQuorum: false }).steps).toBe(12)
    expect(steps({ ...corrected, valueRule: false }).steps).toBe(18)
    expect(steps(corrected)).toMatchObject({ verdict: "Holds", states: 31_329 })
  })
})

describe("the other naive algorithms", () => {
  it("4.3.1 the Byzantine agreement decides two values after 18 steps, but not if a node prepares only one value in a round", () => {
    expect(system(agreement(2, false), "agreement", { exhaustive: false })).toMatchObject({
      verdict: "Violated",
      steps: 18
    })
    expect(system(agreement(2, true), "agreement")).toMatchObject({ verdict: "Holds", states: 712 })
  })

  it("6.2.1 the merge loses numbers: [1, 3] and [2, 4] become [1, 3]", () => {
    expect(merge([[1, 3], [2, 4]])).toEqual([1, 3])
    expect(mergeSort(2, [3, 1, 4, 2])).toEqual([1, 3])
    expect(mergeSort(1, [3, 1, 4, 2])).toEqual([1, 2, 3, 4])
  })

  it("6.3.1 each missing rule of the search is sufficient for a wrong distance", () => {
    const rules: ReadonlyArray<keyof typeof Search.corrected> = ["firstHop", "noDistance", "improvement", "inFlight"]
    const property = "the distances are right when the search is over"
    const verdicts = rules.map((rule) =>
      system(Search.search({ ...Search.corrected, [rule]: false }), property).verdict
    )
    expect(verdicts).toEqual(rules.map(() => "Violated"))
  })
})

describe("Paxos Commit", () => {
  it("with F = 0 a commit of two participants takes the eight messages of two-phase commit, with F = 1 fourteen", () => {
    const [row] = find("Paxos Commit")
    expect(row!.witnesses[0]!.run().finding).toContain("sends 8 messages, and Paxos Commit 8:")
    expect(row!.witnesses[1]!.run().finding).toContain("sends 8 messages, and Paxos Commit 14:")
  })
})

describe("3.2.1", () => {
  it("3.2.1 the comparison of the two runs names the property that each register has lost", () => {
    const [theorem] = find("3.2.1")
    const { finding } = theorem!.witnesses[0]!.run()
    expect(finding.split("; ").map((one) => one.split(":")[0])).toEqual([
      "quorum register loses availability",
      "local register loses consistency",
      "register with quorums of 1 loses consistency",
      "register with quorums of 3 loses availability"
    ])
  })
})

describe("4.3.1", () => {
  it("4.3.1 the hexagon names the property that each protocol has lost, and the Byzantine node", () => {
    const hexagon = find("4.3.1").flatMap(({ witnesses }) => witnesses).find(({ claim }) => claim.includes("hexagon"))
    const { finding } = hexagon!.run()
    expect(finding).toContain("FloodSet loses validity where c lies: a and b propose 1, and decide 0 and 0")
    expect(finding).toContain("majority loses agreement where b lies: c decides 0 and a decides 1")
  })
})
