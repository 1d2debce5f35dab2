/** What `synod bench headline` measures, and the table that it writes. */
import { describe, expect, it } from "@effect/vitest"
import { type Row, select } from "../../benchmarks/harness/Headline.js"
import { briefTable, speedTable } from "../../benchmarks/harness/page/speed.js"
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

  it("has each case once, with only the implementations of its rows, and their sizes", () => {
    const first: Row = { ...row, cases: [{ group: "put", size: 0.2, shares: { a: 0.5 } }], others: ["a"] }
    const selected = select([first, { ...row, others: ["b"] }], suites).map(({ group, isFullSize }) => [
      group.name,
      group.operations,
      isFullSize,
      group.implementations.map(({ name, share }) => `${name} ${share}`)
    ])
    expect(selected).toEqual([
      ["put", 20, false, ["ours 0.5", "a 0.25", "b 0.5"]],
      ["get", 100, true, ["ours 0.5", "b 0.5"]]
    ])
  })

  it("refuses an unknown name", () => {
    expect(() => select([{ ...row, others: ["z"] }], suites)).toThrow(`the case "put" has no "z"`)
    expect(() => select([{ ...row, cases: [{ group: "z" }] }], suites)).toThrow(`the suite any has no "z"`)
  })
})

describe("the table", () => {
  const rows = (...runs: ReadonlyArray<Run>) => speedTable([row], runs).split("\n").slice(2, 4)
  const put = run("put", [line(0.5, "a"), line(2, "b")])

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

  it("of the README has a line for each brief row, with its losses, and names the versions of only these", () => {
    const lines = briefTable([{ ...row, cases: [{ group: "list" }] }, { ...row, brief: "short" }], [
      run("list", [line(1, "a")], { version: "3.0" }),
      put,
      run("get", [line(12, "a")], { version: "2.0" })
    ]).split("\n")
    expect(lines.slice(2, -2)).toEqual(["| short | 1.00 k | a: **0.50** to 12; b: not measured |"])
    expect(lines.at(-1)?.match(/Synod \d\.0/g)).toEqual(["Synod 1.0", "Synod 2.0"])
  })

  it("names the machine and the number of runs", () => {
    expect(speedTable([row], [put, run("get", [alone(1)])])).toMatch(/One run of .*: Synod 1.0, 2 cores of one/)
    expect(speedTable([row], [put, run("get", [alone(1)], { started: "later" })])).toContain("2 runs of")
  })
})
