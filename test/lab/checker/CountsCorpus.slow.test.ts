/** Searches that check properties visit the published numbers of states. */
import { describe, expect, it } from "@effect/vitest"
import { singleDecreePaxos } from "synod/lab/catalogue/published/SingleDecreePaxos"
import { twoPhaseCommit } from "synod/lab/catalogue/published/TwoPhaseCommit"
import { check, checkSystem } from "synod/lab/checker/Checker"
import { openCounts } from "../catalogue/models/corpus.js"
import { networks } from "./networks.js"

const rowsOf = (model: string) =>
  openCounts.filter((count) => count.model === model && !("symmetry" in count.parameters))

describe.skipIf(openCounts.length === 0)("the corpus of state counts (needs SYNOD_CORPORA)", () => {
  it("has counts of both models", () => {
    expect(rowsOf("two-phase-commit").length).toBeGreaterThanOrEqual(6)
    expect(rowsOf("single-decree-paxos").length).toBe(4)
  })

  for (const { depth, distinct, generated, parameters } of rowsOf("two-phase-commit")) {
    it(`two-phase-commit ${JSON.stringify(parameters)} has the published counts`, () => {
      const report = check(twoPhaseCommit(Number(parameters["resourceManagers"])))
      expect(report.complete).toBe(true)
      expect([report.distinctStates, report.generatedStates, report.depth]).toEqual([
        distinct,
        generated ?? report.generatedStates,
        depth ?? report.depth
      ])
      expect(report.properties.map(({ verdict }) => verdict)).toEqual(["holds", "holds", "holds"])
    })
  }

  for (const { depth, distinct, generated, parameters } of rowsOf("single-decree-paxos")) {
    it(`paxos ${JSON.stringify(parameters)} has the published counts`, () => {
      const report = checkSystem(singleDecreePaxos({
        servers: Number(parameters["servers"]),
        clients: Number(parameters["clients"]),
        network: networks[String(parameters["network"])]!
      }))
      expect([report.distinctStates, report.generatedStates, report.depth, report.complete]).toEqual([
        distinct,
        generated ?? report.generatedStates,
        depth ?? report.depth,
        true
      ])
      expect(report.properties.map(({ name, verdict }) => `${name} ${verdict}`)).toEqual([
        "linearizable holds",
        "value chosen holds"
      ])
    })
  }
})
