/** Prints the results: one JSON object for each comparison, or a table for each group. */
import { pairedRatio, quantile, type Spread, spread } from "../../src/lab/benchmark/internal/statistics.js"
import type { Outcome } from "./Measure.js"
import type { Group, Latency } from "./Suite.js"

/** The documented fields of `synod bench --json`, and the conditions of the measurement. */
export interface Line {
  readonly suite: string
  readonly case: string
  /** The name of our implementation. */
  readonly implementation: string
  readonly unit: string
  readonly ours: Spread & Details
  readonly peer?: { readonly name: string; readonly version: string } & Spread & Details
  /** ours / peer: the median over pairs of neighbouring rounds. */
  readonly ratio?: number
  readonly ratioMin?: number
  readonly ratioMax?: number
  readonly rounds: number
}

interface Details {
  readonly operations: number
  /** The medians over the rounds. */
  readonly cpuSeconds: number
  readonly wallSeconds: number
  readonly latency?: Latency
  readonly figures?: { readonly [name: string]: number }
}

const round = (value: number): number => Number(value.toPrecision(4))

const roundSpread = ({ max, median, min }: Spread): Spread => ({
  median: round(median),
  min: round(min),
  max: round(max)
})

const median = (sample: ReadonlyArray<number>): number => round(quantile(sample, 0.5))

const latencyOf = (outcome: Outcome): { readonly latency?: Latency } => {
  const latencies = outcome.rounds.flatMap((round) => round.latency === undefined ? [] : [round.latency])
  if (latencies.length === 0) return {}
  return { latency: { p50: median(latencies.map(({ p50 }) => p50)), p99: median(latencies.map(({ p99 }) => p99)) } }
}

const furtherOf = (outcome: Outcome): { readonly figures?: { readonly [name: string]: number } } => {
  const names = Object.keys(outcome.rounds[0]?.figures ?? {})
  if (names.length === 0) return {}
  const figures = names.map((name) =>
    [name, median(outcome.rounds.map((round) => round.figures?.[name] ?? 0))] as const
  )
  return { figures: Object.fromEntries(figures) }
}

const figures = (outcome: Outcome): Spread & Details => ({
  ...roundSpread(spread(outcome.values)),
  operations: outcome.operations,
  cpuSeconds: median(outcome.rounds.map((round) => round.cpuSeconds)),
  wallSeconds: median(outcome.rounds.map((round) => round.wallSeconds)),
  ...latencyOf(outcome),
  ...furtherOf(outcome)
})

/** The first implementation of this package has the name of the group. For variants, their own name follows. */
const caseOf = (group: Group, ours: ReadonlyArray<Outcome>, outcome: Outcome): string =>
  outcome === ours[0] ? group.name : `${group.name}, ${outcome.implementation.name}`

/**
 * Returns a line for each pair of an implementation of this package and another one, or a single line if there is no
 * other.
 */
export const lines = (suite: string, group: Group, outcomes: ReadonlyArray<Outcome>): ReadonlyArray<Line> => {
  const ours = outcomes.filter(({ implementation }) => implementation.role === "ours")
  const others = outcomes.filter(({ implementation }) => implementation.role !== "ours")
  return ours.flatMap((own) => {
    const head = {
      suite,
      case: caseOf(group, ours, own),
      implementation: own.implementation.name,
      unit: group.unit,
      ours: figures(own),
      rounds: own.rounds.length
    }
    if (others.length === 0) return [head]
    return others.map((other) => {
      const ratio = pairedRatio(own.values, other.values)
      const { name, version } = other.implementation
      return {
        ...head,
        peer: { name, version, ...figures(other) },
        // 0 / 0 is not a ratio
        ...(Number.isFinite(ratio.median) && {
          ratio: round(ratio.median),
          ratioMin: round(ratio.min),
          ratioMax: round(ratio.max)
        })
      }
    })
  })
}

/** Returns a number with three digits, because the measurements are not more precise: 12,345,678 as 12.3 M. */
export const short = (value: number): string => {
  const scales = [[1e9, " G"], [1e6, " M"], [1e3, " k"]] as const
  const [scale, letter] = scales.find(([scale]) => value >= scale) ?? [1, ""]
  const scaled = value / scale
  return `${scaled.toFixed(scaled >= 100 ? 0 : scaled >= 10 ? 1 : 2)}${letter}`
}

const range = ({ max, min }: Spread): string => `${short(min)} .. ${short(max)}`

/** Returns a Markdown table for a group, with a row for each implementation and the ratio of ours to it. */
export const table = (group: Group, outcomes: ReadonlyArray<Outcome>): string => {
  const ours = outcomes.filter(({ implementation }) => implementation.role === "ours")
  const ratioHeads = ours.map((own, i) => i === 0 ? "ratio to ours" : `ratio to ${own.implementation.name}`)
  const hasLatency = outcomes.some((outcome) => latencyOf(outcome).latency !== undefined)
  const further = [...new Set(outcomes.flatMap((outcome) => Object.keys(furtherOf(outcome).figures ?? {})))]
  const head = [
    "implementation",
    group.unit,
    "min .. max",
    ...ratioHeads,
    "operations a round",
    ...(hasLatency ? ["p50 / p99 ms"] : []),
    ...further
  ]
  const rows = outcomes.map((outcome) => {
    const { implementation } = outcome
    const all = figures(outcome)
    const name = implementation.role === "ours"
      ? `**${implementation.name}**`
      : `${implementation.name} ${implementation.version}${implementation.role === "floor" ? " (floor)" : ""}`
    const ratios = ours.map((own) => {
      if (own === outcome) return "1"
      const ratio = pairedRatio(own.values, outcome.values)
      return `${round2(ratio.median)} (${round2(ratio.min)} .. ${round2(ratio.max)})`
    })
    const cells = [name, short(all.median), range(all), ...ratios, outcome.operations.toLocaleString("en")]
    if (hasLatency) {
      cells.push(all.latency === undefined ? "" : `${round2(all.latency.p50)} / ${round2(all.latency.p99)}`)
    }
    const known = all.figures ?? {}
    return [...cells, ...further.map((name) => known[name] === undefined ? "" : short(known[name]))]
  })
  const settings = Object.entries(group.settings).map(([name, value]) => `${name} ${value}`).join(", ")
  return [
    `### ${group.name}${settings === "" ? "" : ` (${settings})`}`,
    "",
    ...[head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`),
    ""
  ].join("\n")
}

/** 0 / 0 gives no ratio. */
const round2 = (value: number): string =>
  !Number.isFinite(value) ? "-" : value >= 100 ? value.toFixed(0) : value.toPrecision(2)
