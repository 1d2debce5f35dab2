/** What the inspector computes from the answers of a node. */
import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { quantile, sampleOf } from "synod/cluster/inspector/data/samples"
import { idText, indented } from "synod/cluster/inspector/data/text"

const host = (node: string, uptime: number, steps: number, counts = [0, 0, 0]) => {
  const seconds = { bounds: [1, 3], counts, sum: 0 }
  const lists = { busiest: [], stuck: [], paused: [] }
  return { node, report: { uptime, figures: { steps }, stepSeconds: seconds, callSeconds: seconds, ...lists } }
}

describe("the charts", () => {
  it("add the rates of the hosts, each on its own clock", () => {
    expect(sampleOf([host("a", 10, 100), host("b", 50, 0)], [host("b", 54, 4), host("a", 12, 120)]).steps).toBe(11)
  })

  it("show no peak for a host that joins, restarts or reports again", () => {
    const before = [host("a", 10, 100), host("b", 50, 7), { node: "c", report: null }]
    const after = [host("a", 12, 120), host("b", 1, 500), host("c", 99, 9_000), host("d", 5, 800)]
    expect(sampleOf(before, after).steps).toBe(10)
  })

  it("tell an idle host from a silent one", () => {
    expect(sampleOf([host("a", 1, 5)], [host("a", 2, 5)])).toMatchObject({ steps: 0, callMedian: null })
    expect(sampleOf([host("a", 1, 5)], [{ node: "a", report: null }]).steps).toBeNull()
  })

  it("take latencies only from the last interval", () => {
    expect(sampleOf([host("a", 1, 0, [900, 0, 0])], [host("a", 2, 0, [900, 4, 0])]).callMedian).toBe(2)
    expect(quantile({ bounds: [1, 3], counts: [1, 0, 9] }, 0.99)).toBe(3)
  })
})

describe("text", () => {
  it("keeps the value of the JSON that it lays out for an edit", async () => {
    const json = FastCheck.json({ stringUnit: "binary" })
    const examples: Array<[string]> = [[JSON.stringify({ "a\\": ["\",:{ }", "\u202e\u{e0001}", {}, []] })]]
    const keepsValue = (text: string) => void expect(JSON.parse(indented(text))).toEqual(JSON.parse(text))
    await FastCheck.assert(FastCheck.property(json, keepsValue), { seed: 1, examples })
    expect(indented(`{"b":9007199254740993,"1":[]}`)).toBe(`{\n  "b": 9007199254740993,\n  "1": []\n}`)
  })

  it("shows the difference between ids that would look the same", () => {
    expect(["ann", "ann ", "a\u200bnn", "\u202enna", "", `""`].map(idText))
      .toEqual(["ann", `"ann "`, `"a\\u200bnn"`, `"\\u202enna"`, `""`, `"\\"\\""`])
  })
})
