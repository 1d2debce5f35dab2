/**
 * The smaller algorithms, each checked to exhaustion with the bounds of `synod check NAME`. Every claim holds.
 */
import { describe, expect, it } from "@effect/vitest"
import * as Catalog from "synod/lab/catalogue/Catalog"
import type { Report } from "synod/lab/checker/Checker"
import { check, checkSystem } from "synod/lab/checker/Checker"
import { inSoak, sized } from "../../scale.js"

type Parameters = NonNullable<Catalog.Request["parameters"]>

const run = (name: string, parameters: Parameters) => {
  const { distinctStates, end, properties } = Catalog.build<Report<unknown>>(
    Catalog.find(name)!,
    { parameters },
    {
      actions: (model) => check(model),
      system: (model) => checkSystem(model)
    }
  )
  return {
    end,
    isEmpty: distinctStates < 5,
    wrong: properties.flatMap((one) => one.verdict === "holds" ? [] : [one.name])
  }
}

const holds: ReadonlyArray<readonly [name: string, parameters?: Parameters]> = [
  ["ring-election"],
  ["hirschberg-sinclair"],
  ["failure-detector"],
  ...inSoak(["failure-detector", { crashes: 2 }] as const),
  ["failure-detector", { nodes: 2, time: "stable" }],
  ["failure-detector", { nodes: 2, time: "nothing" }],
  ["bully"],
  ["lamport-clock"],
  ["vector-clock"],
  ["hybrid-clock"],
  ["hybrid-clock", { broken: 1 }],
  ["uniform-broadcast"],
  ["fifo-broadcast"],
  ["causal-broadcast"],
  ["total-order-broadcast"],
  ["anti-entropy"],
  ["replicated-counter"],
  ["observed-remove-set"],
  ["last-writer-wins"],
  ["snapshot"],
  ["dijkstra-scholten"],
  ["safra"],
  ["echo-wave"],
  ["echo-wave", { graph: "line" }],
  ["echo-wave", { graph: "mesh" }]
]

describe("the other algorithms of the catalogue", () => {
  for (const [name, parameters = {}] of holds) {
    it(`${name} ${JSON.stringify(parameters)}`, () => {
      expect(run(name, parameters)).toEqual({ end: "exhausted", isEmpty: false, wrong: [] })
    })
  }

  it("the ring elections hold on every ring of 3 nodes, and on rings of 4 if one node starts", () => {
    for (const name of ["ring-election", "hirschberg-sinclair"]) {
      expect(run(name, { ring: 1 }).wrong).toEqual([])
      for (let ring = 0; ring < sized(2, 6); ring++) expect(run(name, { nodes: 4, asked: 1, ring }).wrong).toEqual([])
    }
  })

  it("each assumption of an algorithm is necessary", () => {
    expect(run("bully", { time: "nothing", crashes: 0, restarts: 0 }).wrong).toContain(
      "one leader while nobody comes back"
    )
    expect(run("failure-detector", { nodes: 2, time: "stable", timeout: 1 }).wrong).toEqual([
      "eventual strong accuracy"
    ])
    expect(run("snapshot", { network: "unordered" }).wrong).toContain("money is conserved")
    expect(run("uniform-broadcast", { crashes: 2 }).wrong).toContain("uniform agreement")
  })
})
