/** The page of the benchmarks, which is generated from the stored results. */
import { describe, expect, it } from "@effect/vitest"
import fs from "node:fs"
import { short } from "../../benchmarks/harness/Report.js"
import { fill, merge, partOf, tableOf } from "../../benchmarks/harness/Results.js"
import type { Run } from "../../benchmarks/harness/Results.js"

const folder = new URL("../../benchmarks/", import.meta.url)
const read = (file: string): string => fs.readFileSync(new URL(file, folder), "utf8")

const figures = { median: 1000, min: 900, max: 1100, operations: 10, cpuSeconds: 1, wallSeconds: 1 }

const run = (group: string, ratio: number, more: Partial<Run> = {}): Run => ({
  group,
  against: [],
  basis: "wall",
  settings: {},
  machine: { node: "v20", effect: "3", kernel: "linux", cores: 2, cpu: "one", memoryGiB: 1 },
  warmups: 2,
  rounds: 5,
  before: { load: 1 },
  after: { load: 3 },
  raw: [{ name: "ours" }],
  lines: [{
    suite: "any",
    case: group,
    unit: "puts per second",
    ours: figures,
    peer: { name: "other", version: "1.2", ...figures },
    ratio,
    ratioMin: ratio,
    ratioMax: ratio,
    rounds: 5
  }],
  ...more
})

describe("the page of the benchmarks", () => {
  it("has the tables of the stored results", () => {
    const page = read("README.md")
    const suites = fs.readdirSync(new URL("results", folder)).filter((file) => /^[a-z-]+\.json$/.test(file))
    expect(suites.length).toBeGreaterThan(5)
    for (const file of suites) {
      const suite = file.slice(0, -".json".length)
      expect(page, suite).toContain(`<!-- figures of ${suite} -->`)
      expect(fill(page, suite, JSON.parse(read(`results/${file}`)))).toBe(page)
    }
  })

  it("is the source of the figures in the README, where losses are bold too", () => {
    const stored = fs.readdirSync(new URL("results", folder)).filter((file) => /^[a-z-]+\.json$/.test(file))
      .flatMap((file): ReadonlyArray<Run> => JSON.parse(read(`results/${file}`)))
      .flatMap(({ lines }) => lines)
      .flatMap(({ ours, ratio }) =>
        ratio === undefined
          ? []
          : `${short(ours.median)} | ${ratio < 1 ? `**${ratio.toPrecision(2)}**` : ratio.toPrecision(2)}`
      )
    const rows = read("../README.md").split("## Speed")[1]!.split("\n").filter((line) => line.startsWith("| ")).slice(1)
    expect(rows.length).toBeGreaterThan(5)
    for (const [, name, figure, other, ratio] of rows.map((row) => row.split("|").map((cell) => cell.trim()))) {
      // the table of redlock is not generated
      if (other === "npm redlock") expect(read("README.md"), name).toContain(`| ${figure} | ${ratio} (`)
      else expect(stored, name).toContain(`${figure} | ${ratio}`)
    }
  })

  it("contains only complete runs", () => {
    expect(partOf({ cases: [], quick: false })).toBe("")
    expect(partOf({ cases: ["1 M"], quick: false })).toBe(".part")
    expect(partOf({ cases: [], operations: 10, quick: false })).toBe(".part")
    expect(partOf({ cases: ["1 M"], operations: 10, quick: true })).toBe(".quick")
  })

  it("marks worse results: a lower rate, or a higher value if lower ones are better", () => {
    expect(tableOf([run("put", 0.5)])).toContain("| other 1.2 | 1.00 k | 900 .. 1.10 k | **0.50** (0.50 .. 0.50) |")
    expect(tableOf([run("put", 2)])).not.toContain("**2.0**")
    expect(tableOf([run("put", 2, { basis: "value" })])).toContain("**2.0**")
    expect(tableOf([run("put", 0.5, { basis: "value" })])).not.toContain("**0.50**")
  })

  it("lists many figures one per line, each with its ratio", () => {
    const names = ["slow", "fast", "part", "same", "none"]
    const having = (...values: ReadonlyArray<number>) => ({
      ...figures,
      figures: Object.fromEntries(names.flatMap((name, i) => values[i] === undefined ? [] : [[name, values[i]]]))
    })
    const [line] = run("large", 2).lines
    const lines = [{ ...line!, ours: having(30, 5, 0.5, 0, 7), peer: { ...line!.peer!, ...having(10, 10, 1, 0) } }]
    expect(tableOf([run("large", 2, { lines, moreIsBetter: ["part"], rounds: 1 })]).split("\n")).toEqual([
      "| large | **ours** | other 1.2 | ours / it |",
      "| --- | --- | --- | --- |",
      "| puts per second | 1.00 k | 1.00 k | 2.0 (2.0 .. 2.0) |",
      "| slow | 30.0 | 10.0 | **3.0** |",
      "| fast | 5.00 | 10.0 | 0.50 |",
      "| part | 0.50 | 1.00 | **0.50** |",
      "| same | 0.00 | 0.00 |  |",
      "| none | 7.00 |  |  |",
      "",
      expect.stringMatching(/^Medians of 1 round on 2 cores/)
    ])
  })

  it("names the groups that ran on another processor", () => {
    const first = run("get", 2)
    const other = run("put", 2, { against: ["etcd"], machine: { ...first.machine, cpu: "two" } })
    expect(tableOf([first, other])).toContain(`on 2 cores (one), but on 2 cores (two) for "put" against etcd, Node.js`)
  })

  it("has the latest run of each case in the order of the suite, and omits removed cases", () => {
    const kept = [run("put", 1), run("gone", 1), run("get", 1), run("get", 1, { against: ["etcd"] })]
    const merged = merge(["get", "put"], kept, [run("get", 7)])
    expect(merged.map(({ against, group, lines }) => [group, against, lines[0]!.ratio])).toEqual([
      ["get", [], 7],
      ["get", ["etcd"], 1],
      ["put", [], 1]
    ])
  })
})
