/** Metrics as text in Prometheus' exposition format 0.0.4. */
import * as Metric from "effect/Metric"
import * as MetricState from "effect/MetricState"
import * as Option from "effect/Option"
import type { Family, Sample } from "../../services/internal/replica/status/metrics.js"

export type { Family } from "../../services/internal/replica/status/metrics.js"
export { single } from "../../services/internal/replica/status/metrics.js"

/** A distribution: how many values were at most as large as each bound. */
interface Distribution {
  readonly labels: NonNullable<Sample["labels"]>
  readonly buckets: ReadonlyArray<readonly [bound: number, count: number]>
  readonly sum: number
  readonly count: number
}

/** The distributions of a name, each with its own labels. */
export interface Histogram {
  readonly name: string
  readonly help: string
  readonly type: "histogram"
  readonly samples: ReadonlyArray<Distribution>
}

/** Returns the text, without families that have no samples. */
export const render = (families: ReadonlyArray<Family | Histogram>): string =>
  families.map((family) => {
    const lines = family.type === "histogram" ? distributions(family) : samples(family)
    const head = `# HELP ${family.name} ${escapeHelp(family.help)}\n# TYPE ${family.name} ${family.type}\n`
    return lines === "" ? "" : head + lines
  }).join("")

const samples = ({ name, samples }: Family): string =>
  samples.map((sample) => `${name}${labels(sample.labels)} ${number(sample.value)}\n`).join("")

const distributions = ({ name, samples }: Histogram): string =>
  samples.map(({ buckets, count, labels: given, sum }) =>
    [...buckets.filter(([bound]) => bound < Infinity), [Infinity, count] as const].map(([bound, count]) =>
      `${name}_bucket${labels({ ...given, le: number(bound) })} ${count}\n`
    ).join("") + `${name}_sum${labels(given)} ${number(sum)}\n${name}_count${labels(given)} ${count}\n`
  ).join("")

/** Returns the metrics of Effect whose names begin with a prefix. */
export const ofEffect = (prefix: string): ReadonlyArray<Family | Histogram> => {
  const families = new Map<string, Family | Histogram>()
  for (const { metricKey, metricState } of Metric.unsafeSnapshot()) {
    const { name, tags } = metricKey
    if (!name.startsWith(prefix)) continue
    const help = Option.getOrElse(metricKey.description, () => "")
    const labels = Object.fromEntries(tags.map(({ key, value }) => [key, value]))
    const known = families.get(name)
    if (MetricState.isHistogramState(metricState)) {
      const { buckets, count, sum } = metricState
      const samples = known?.type === "histogram" ? known.samples : []
      families.set(name, { name, help, type: "histogram", samples: [...samples, { labels, buckets, count, sum }] })
    } else if (MetricState.isGaugeState(metricState) || MetricState.isCounterState(metricState)) {
      const value = MetricState.isGaugeState(metricState) ? metricState.value : metricState.count
      const samples = known === undefined || known.type === "histogram" ? [] : known.samples
      const type = MetricState.isGaugeState(metricState) ? "gauge" : "counter"
      families.set(name, { name, help, type, samples: [...samples, { labels, value: Number(value) }] })
    }
  }
  return [...families.values()]
}

const labels = (given: Sample["labels"] = {}): string => {
  const pairs = Object.entries(given).map(([name, value]) => `${name}="${escapeLabel(value)}"`)
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`
}

const escapeHelp = (text: string): string => text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n")

const escapeLabel = (text: string): string => escapeHelp(text).replaceAll("\"", "\\\"")

const number = (value: number): string =>
  Number.isFinite(value) ? String(value) : Number.isNaN(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf"
