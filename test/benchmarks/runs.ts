/** Stored runs for the tests of the pages. */
import type { Comparison, Run } from "../../benchmarks/harness/Results.js"

export const line = (ratio: number, peer = "other", more: Partial<Comparison> = {}): Comparison => ({
  implementation: "ours",
  unit: "puts per second",
  ours: { median: 1_000 },
  peer: { name: peer, version: "1.2", median: 1_000 / ratio },
  ratio,
  ...more
})

export const alone = (median: number): Comparison => ({ implementation: "ours", unit: "puts", ours: { median } })

export const run = (group: string, lines: ReadonlyArray<Comparison>, more: Partial<Run> = {}): Run => ({
  suite: "any",
  group,
  version: "1.0",
  basis: "wall",
  machine: { node: "v20", effect: "3", cores: 2, cpu: "one" },
  rounds: 5,
  before: { load: 1 },
  after: { load: 3 },
  lines,
  ...more
})
