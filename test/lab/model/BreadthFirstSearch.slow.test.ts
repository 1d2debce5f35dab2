/** The search of a partitioned graph, to exhaustion. Its planted bugs are found by `test/lab/catalogue/mutants`. */
import { describe, expect, it } from "@effect/vitest"
import { checkSystem } from "synod/lab/checker/Checker"
import { breadthFirstSearch } from "../../../src/lab/catalogue/checked/BreadthFirstSearch.js"
import { isSoak } from "../../scale.js"

const bounds = {
  partitions: 2,
  every: 0,
  network: "set",
  durability: "atomic",
  duplicates: 0,
  drops: 0,
  crashes: 0,
  asks: 0
} as const

/** Only a soak completes the search of a larger space. */
const maxStates = 21_000

describe("breadth-first search over partitions", () => {
  const spaces = [
    ["2 partitions, whatever was said may be heard again", {}, 20_053],
    ["3 partitions, a message comes twice", { partitions: 3, network: "unordered", duplicates: 1 }, 14_513],
    ["a message gets lost", { network: "unordered", drops: 1, asks: 1 }, 1_221],
    ["a node crashes and begins again", { network: "unordered", crashes: 1, asks: 1 }, 163_675],
    [
      "a node crashes and goes on from its checkpoint",
      { network: "unordered", crashes: 1, asks: 1, every: 1, durability: "delayed" },
      109_155
    ]
  ] as const
  for (const [says, other, states] of spaces) {
    it(`keeps every claim: ${says}`, () => {
      const model = breadthFirstSearch({ ...bounds, ...other })
      if (!isSoak && states > maxStates) {
        const { end, properties } = checkSystem(model, { maxStates })
        return expect([end, properties.filter(({ verdict }) => verdict === "violated")]).toEqual(["states", []])
      }
      const report = checkSystem(model)
      expect(report.properties.filter(({ verdict }) => verdict !== "holds").map(({ name }) => name)).toEqual([])
      expect([report.end, report.distinctStates]).toEqual(["exhausted", states])
    })
  }
})
