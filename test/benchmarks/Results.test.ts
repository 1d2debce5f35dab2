/** The stored results of the benchmarks, and the pages that are generated from them. */
import { describe, expect, it } from "@effect/vitest"
import fs from "node:fs"
import { chartFile, chartOf, fill, pages, shown } from "../../benchmarks/harness/page/pages.js"
import { type Question, tableOf } from "../../benchmarks/harness/page/tables.js"
import { covers, merge, partOf, type Run, stored, textOf } from "../../benchmarks/harness/Results.js"
import { questions } from "../../benchmarks/questions.js"
import { alone, line, run } from "./runs.js"

const root = new URL("../../", import.meta.url)
const read = (file: string): string => fs.readFileSync(new URL(file, root), "utf8")

describe("the pages", () => {
  it.each(pages)("%s has the tables of the stored results", (page) => {
    expect(fill(read(page), stored)).toBe(read(page))
  })

  it("have the chart of the stored results", () => {
    expect(chartOf(stored)).toBe(read(chartFile))
  })

  it("have each question once", () => {
    const marks = pages.flatMap((page) => [...read(page).matchAll(/<!-- figures of (.*) -->/g)].map(([, name]) => name))
    expect(marks.toSorted()).toEqual(["hardware", "overview", "summary", ...Object.keys(questions)].toSorted())
  })

  it("show all that is stored, which has one run a line", () => {
    const names = fs.readdirSync(new URL("benchmarks/results", root))
      .flatMap((file) => /^([a-z-]+)\.json$/.exec(file)?.[1] ?? [])
    for (const name of names) {
      const text = read(`benchmarks/results/${name}.json`)
      expect(text === textOf(shown(stored(name))), name).toBe(true)
      expect(text.trim().split("\n").slice(1, -1), name).toHaveLength(stored(name).length)
    }
  })

  it("name the usual machine once, and any other below its table", () => {
    const page = ["hardware", "overview"].map((name) => `<!-- figures of ${name} --><!-- end of figures -->`).join("\n")
    const moved = (suite: string) =>
      stored(suite).map((one) => ({ ...one, machine: { ...one.machine, cpu: suite === "lock" ? "rare" : "usual" } }))
    expect(fill(page, moved).match(/cores of \w+/g)).toEqual(["cores of usual", "cores of rare"])
  })

  it("keep their text, and say that a table has no results", () => {
    const page = (name: string, table: string) => `a\n<!-- figures of ${name} -->${table}<!-- end of figures -->\nb`
    expect(fill(page("overview", "old"), () => [])).toContain("| not measured |")
    expect(fill(page("lock", "old"), () => [])).toBe(page("lock", "\n\nNot measured.\n\n"))
    expect(() => fill(page("nosuch", ""), () => [])).toThrow(`no table "nosuch"`)
  })
})

describe("a table", () => {
  const rows = (runs: ReadonlyArray<Run>, question: Partial<Question> = {}) =>
    tableOf({ suite: "any", cases: {}, ...question }, runs).split("\n").filter((row) =>
      row !== "" && !row.startsWith("| ---")
    )

  it("has a ratio above 1 where we are better, also if less is better, and bold losses", () => {
    const spread = { ratioMin: 0.25, ratioMax: 0.8 }
    expect(rows([
      run("slow", [line(0.5, "other", spread)]),
      run("small", [line(0.5, "other", spread)], { basis: "value" }),
      run("large", [line(4)], { basis: "value" }),
      run("equal", [line(0.999)]),
      run("nothing", [line(0)], { basis: "value" })
    ])).toEqual([
      "| case | puts per second | ratio to other 1.2 |",
      "| slow | 1.00 k | **0.50** (0.25 .. 0.80) |",
      "| small | 1.00 k | 2.0 (1.3 .. 4.0) |",
      "| large | 1.00 k | **0.25** |",
      "| equal | 1.00 k | 1.0 |",
      "| nothing | 1.00 k |  |",
      "Synod 1.0, 2 cores of one, Node.js 20, Effect 3, 5 rounds, load 1.0 to 3.0."
    ])
  })

  it("has one row for a case, with our latest figure, and marks each figure of another origin", () => {
    const later = { version: "2.0", condition: "a flag", machine: { cores: 4, cpu: "two" }, rounds: 1 }
    expect(rows([
      run("put", [line(2, "old")]),
      run("put", [line(3, "new", { ours: { median: 7 } })], later),
      run("get", [line(4, "old")])
    ], { layout: "list" })).toEqual([
      "| case | puts per second | ratios |",
      "| put | 7.00ᵃ | old 1.2: 2.0; new 1.2: 3.0ᵃ |",
      "| get | 1.00 k | old 1.2: 4.0 |",
      "Synod 1.0, 2 cores of one, Node.js 20, Effect 3, 5 rounds, load 1.0 to 3.0. " +
      "ᵃ Synod 2.0 with a flag, 4 cores of two, 1 round, load 1.0 to 3.0."
    ])
  })

  it("of virtual time names its version, and no machine", () => {
    expect(rows([run("put", [line(2)])], { isSimulated: true }).at(-1)).toBe("Synod 1.0, in virtual time.")
  })

  it("leaves out the implementations that its question excludes", () => {
    const lines = [line(2), line(3, "floor"), line(4, "other", { implementation: "variant" })]
    expect(rows([run("put", lines)], { only: ["ours", "other"] }).slice(1, -1)).toEqual([
      "| put | 1.00 k | 2.0 |"
    ])
  })

  it("of further figures has the same direction for each of them", () => {
    const figures = (slow: number, part: number) => ({ median: 1_000, figures: { slow, part, same: 0 } })
    const lines = [
      line(2, "other", { ours: figures(30, 0.5), peer: { name: "other", version: "", ...figures(10, 1) } })
    ]
    expect(rows([run("large", lines, { moreIsBetter: ["part"] })], { layout: "figures" }).slice(0, -1)).toEqual([
      "| Synod (ratio to other) | large |",
      "| puts per second | 1.00 k (2.0) |",
      "| slow | 30.0 (**0.33**) |",
      "| part | 0.50 (**0.50**) |",
      "| same | 0.00 |"
    ])
  })
})

describe("the stored results", () => {
  const implementations = ["ours", "a", "b"].map((name) => ({ name }))
  const groups = ["get", "put"].map((name) => ({ name, implementations }))
  const summary = (runs: ReadonlyArray<Run>) =>
    runs.flatMap(({ group, lines }) => lines.map(({ ours, peer, ratio }) => [group, peer?.name, ratio ?? ours.median]))

  it("contain only runs of the full size", () => {
    expect(partOf({ quick: false })).toBe("")
    expect(partOf({ operations: 10, quick: false })).toBe(".part")
    expect(partOf({ operations: 10, quick: true })).toBe(".quick")
  })

  it("keep only the comparisons that a table shows, and no single rounds", () => {
    const [suite, ours] = [{ suite: "replicated" }, { implementation: "synod/client" }]
    const lines = [line(2, "etcd over gRPC", ours), line(3, "gone", ours), line(4, "etcd over gRPC")]
    expect(shown([run("put by fibers", lines, { ...suite, raw: [{ name: "ours" }] }), run("gone", lines, suite)]))
      .toEqual([run("put by fibers", lines.slice(0, 1), suite)])
  })

  it("cover a case only with all of its implementations", () => {
    const runs = [run("get", [line(1, "a"), line(1, "b")]), run("put", [line(1, "a")])]
    expect(groups.map((group) => covers(runs, group))).toEqual([true, false])
  })

  it("replace only the repeated comparisons, in the order of the suite", () => {
    const kept = [run("put", [line(1, "a")]), run("get", [line(1, "a"), line(1, "b")])]
    expect(summary(merge(groups, kept, run("get", [line(7, "a")])))).toEqual([
      ["get", "b", 1],
      ["get", "a", 7],
      ["put", "a", 1]
    ])
  })

  it("keep a ratio if its peer is missing, and only the latest figure without a peer", () => {
    const kept = [run("get", [line(1, "a")]), run("get", [alone(5)])]
    expect(summary(merge(groups, kept, run("get", [alone(6)])))).toEqual([["get", "a", 1], ["get", undefined, 6]])
  })

  it("lose the cases and implementations that the suite no longer has", () => {
    const kept = [run("gone", [line(1, "a")]), run("put", [line(1, "gone"), line(1, "a", { implementation: "gone" })])]
    expect(summary(merge(groups, kept, run("get", [line(7, "a")])))).toEqual([["get", "a", 7]])
  })
})
