/** What `synod bench pages` measures, and the overview and the chart that it writes. */
import { describe, expect, it } from "@effect/vitest"
import { chart } from "../../benchmarks/harness/page/chart.js"
import { type Row, speedTable } from "../../benchmarks/harness/page/speed.js"
import { summaryOf } from "../../benchmarks/harness/page/summary.js"
import { select } from "../../benchmarks/harness/Published.js"
import type { Run } from "../../benchmarks/harness/Results.js"
import type { Group, Implementation, Suite } from "../../benchmarks/harness/Suite.js"
import { alone, line, run } from "./runs.js"

const row: Row = {
  text: "calls",
  suite: "any",
  cases: [{ group: "put", label: "writes" }, { group: "get" }],
  ours: "ours",
  others: ["a", "b"]
}

describe("the selection", () => {
  const implementation = (name: string): Implementation => ({
    name,
    role: name.length > 1 ? "ours" : "external",
    version: "1",
    share: 0.5,
    start: () => Promise.reject(new Error("not started"))
  })
  const group = (name: string): Group => ({
    name,
    unit: "calls per second",
    basis: "wall",
    operations: 100,
    quickOperations: 10,
    expected: String,
    settings: {},
    implementations: ["kernel", "ours", "a", "b", "c"].map(implementation)
  })
  const suites: ReadonlyArray<Suite> = [{ name: "any", usesDisk: false, groups: ["get", "put", "list"].map(group) }]

  it("has the cases of a table, with only its implementations, and their sizes", () => {
    const cases = { put: { operations: 20, shares: { a: 0.25 } }, get: { isOnce: true } } as const
    const selected = select({ suite: "any", cases, only: ["ours", "a"] }, suites).map(({ group }) => [
      group.name,
      group.operations,
      group.atMost?.rounds,
      group.implementations.map(({ name, share }) => `${name} ${share}`)
    ])
    expect(selected).toEqual([["put", 20, undefined, ["ours 0.5", "a 0.25"]], ["get", 100, 1, ["ours 0.5", "a 0.5"]]])
  })

  it.each([{ cases: { z: {} } }, { cases: { put: { shares: { z: 1 } } } }, { cases: { put: {} }, only: ["z"] }])(
    "refuses the unknown name in %j",
    (question) => expect(() => select({ suite: "any", ...question }, suites)).toThrow(`has no "z"`)
  )
})

describe("the table", () => {
  const rows = (...runs: ReadonlyArray<Run>) => speedTable([row], runs).split("\n").slice(2, 4)
  const put = run("put", [line(0.5, "a"), line(2, "b")])

  it("marks the ratio of a peer that was measured only on another version of Effect", () => {
    const onEffect4 = { machine: { ...put.machine, effect: "4" } }
    const runs = [run("put", [line(2, "b")]), run("put", [line(3, "a")], onEffect4)]
    const table = speedTable([{ ...row, cases: [{ group: "put" }] }], runs).split("\n")
    expect(table.slice(2, 4)).toEqual(["| calls | 1.00 k | a 1.2 | 3.0 |", "|  |  | b 1.2 | 2.0ᵃ |"])
    expect(table.at(-1)).toMatch(/Effect 4.* ᵃ .*Effect 3/)
  })

  it("gives ranges over the cases, and names those that lose", () => {
    const ours = { median: 3_000 }
    expect(rows(put, run("get", [line(12, "a", { ours }), line(2, "b", { ours })]))).toEqual([
      "| calls | 1.00 k to 3.00 k | a 1.2 | **0.50** to 12; **slower: writes** |",
      "|  |  | b 1.2 | 2.0 |"
    ])
  })

  it("has no figure unless all cases of the row were measured", () => {
    expect(rows(put, run("get", [alone(1_000)]))).toEqual([
      "| calls | 1.00 k | a | not measured |",
      "|  |  | b | not measured |"
    ])
    expect(rows(put)[0]).toBe("| calls | not measured | a | not measured |")
  })

  it("names the origin of only its own cases", () => {
    const runs = [put, run("get", [alone(1)]), run("list", [alone(1)], { version: "3.0" })]
    expect(speedTable([row], runs).match(/Synod \d\.0/g)).toEqual(["Synod 1.0"])
  })
})

it("the summary tells the measured rows that have a sentence, and names only their conditions", () => {
  const of = (group: string): Row => ({ ...row, cases: [{ group }] })
  const told = (group: string): Row => ({ ...of(group), sentence: (rate) => `It does ${rate} of ${group}.` })
  const onEffect4 = { machine: { effect: "4.2.1", cores: 2, cpu: "one" } }
  const runs = [run("put", [alone(3_449)], onEffect4), run("get", [alone(1)])]
  expect(summaryOf([told("put"), of("get"), told("list")], runs))
    .toBe("These speeds were measured on Effect 4, on 2 cores of one. It does 3,400 of put.")
  expect(summaryOf([told("put"), told("get")], runs)).toContain("on Effect 3 and 4,")
})

it("the chart draws a loss to the left, as long as the same win to the right, and says what is missing", () => {
  const svg = chart([{ ...row, brief: "a < b" }], [run("put", [line(0.25, "a")]), run("get", [line(4, "a")])])
  const [loss, win] = [...svg.matchAll(/<rect x="(\d+)".* width="(\d+)".* class="(\w+)"/g)]
    .map(([, x, width, kind]) => ({ x: Number(x), width: Number(width), kind }))
  expect(loss).toEqual({ x: win!.x - win!.width, width: win!.width, kind: "loss" })
  for (const text of ["a &lt; b", "0.25 to 4.0", "not measured"]) expect(svg).toContain(`>${text}<`)
})
