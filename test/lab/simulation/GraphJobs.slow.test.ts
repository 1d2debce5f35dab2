import { describe, expect, it } from "@effect/vitest"
import { bugs } from "synod/lab/catalogue/checked/BreadthFirstSearchBugs"
import * as Catalog from "synod/lab/catalogue/scenarios/Catalog"
import * as GraphJobs from "synod/lab/catalogue/scenarios/GraphJobs"
import * as Simulation from "synod/lab/simulation/Simulation"
import * as Corpus from "../../protocols/graph/corpus.js"
import { inSoak } from "../../scale.js"

const times = { duration: 3_000, calm: 10_000, strategy: "random" } as const

/** Crashes in every seed. A swarm of few seeds could leave them out. */
const plan = { crash: 0.8, drop: 0.02, duplicate: 0.05, reorder: 0.1, slowLink: 0.02 }

describe("jobs on a partitioned graph in the simulator", () => {
  it.each([1, 3, ...inSoak(2, 8)])("%i nodes answer like one machine, under every fault", (nodes) => {
    const scenario = GraphJobs.make({ nodes })
    const { counters, failures, operations } = Simulation.runSeeds(scenario, 1, 2, { ...times, faults: "all", plan })
    expect(failures.map(({ seed, violations }) => ({ seed, violations }))).toEqual([])
    expect(operations).toBeGreaterThan(20)
    expect(counters.crashes).toBeGreaterThan(0)
    if (nodes > 1) expect(Math.min(counters.dropped, counters.duplicated)).toBeGreaterThan(0)
  })

  it.each(Object.keys(bugs).filter((bug) => bug !== "hasty-checkpoint"))("finds the planted bug %s", (bug) => {
    const { failures } = Simulation.runSeeds(GraphJobs.make({ nodes: 3, bug }), 1, 10, { ...times, faults: "all" })
    expect(failures[0]?.violations[0]?.property).toMatch(/^(SameResult|EveryJobEnds|HandlersAreTotal)$/)
  })

  it("rejects invalid parameters with a line that names them", () => {
    expect(Catalog.open("graph", { nodes: 0 })).toBe("parameters: nodes: must be an integer from 1 to 32, got 0")
    expect(Catalog.open("graph", { nodes: 2, size: 1 })).toBe("parameters: size: is not a parameter of graph")
    expect(Catalog.open("graph", { nodes: 2, bug: "x" })).toMatch(
      /^parameters: bug: unknown name "x"; valid names are /
    )
  })
})

describe.skipIf(!Corpus.isPresent)(
  "the Graphalytics examples (needs SYNOD_CORPORA)",
  () => {
    // test/protocols/graph compares the single-threaded kernels with the references; this test compares the distributed
    // results with the kernels
    it.each(["directed", "undirected"] as const)(
      "%s: equals the references under faults and crashes, in 1, 2, 3 and 8 parts",
      (direction) => {
        const { graph, source } = Corpus.example(direction)
        const tasks = [
          { name: "bfs", parameters: { source } },
          { name: "sssp", parameters: { source } },
          { name: "wcc", parameters: {} },
          { name: "pagerank", parameters: { rounds: 2 } },
          { name: "cdlp", parameters: { rounds: 2 } },
          { name: "lcc", parameters: {} }
        ]
        for (const nodes of [1, 2, 3, 8]) {
          const scenario = GraphJobs.make({ nodes, graph, tasks })
          const { counters, failures } = Simulation.runSeeds(scenario, 1, 2, { ...times, faults: "all", plan })
          expect(failures.map(({ seed, violations }) => ({ nodes, seed, violations }))).toEqual([])
          expect(counters.crashes).toBeGreaterThan(0)
        }
      }
    )
  }
)
