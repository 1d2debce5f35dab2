/** Updates of metrics from plain code. Effect 3 has one registry. In Effect 4 the context of a fiber names it. */
import * as Metric from "effect/Metric"
import * as MetricLabel from "effect/MetricLabel"
import * as MetricState from "effect/MetricState"
import * as Option from "effect/Option"

export interface Recorder {
  readonly update: <Type, Out>(metric: Metric.Metric<Type, number, Out>, value: number) => void
  /** Adds to the value of a gauge. */
  readonly add: (gauge: Metric.Metric.Gauge<number>, value: number) => void
}

const labelled = (labels: ReadonlyArray<MetricLabel.MetricLabel>): Recorder => ({
  update: (metric, value) => metric.unsafeUpdate(value, labels),
  add: (gauge, value) => gauge.unsafeModify(value, labels)
})

const plain = labelled([])

/** Returns a recorder for the registry of the running fiber. It can be used later, and outside of any fiber. */
export const recorder = (labels?: Readonly<Record<string, string>>): Recorder =>
  labels === undefined ? plain : labelled(Object.entries(labels).map(([name, text]) => MetricLabel.make(name, text)))

/** Shows a metric before its first update. */
export const register = <Type, Out>(metric: Metric.Metric<Type, number, Out>): typeof metric => metric.register()

/** Returns the counters, gauges and histograms in the registry of the running fiber. */
export const snapshot = () =>
  Metric.unsafeSnapshot().flatMap(({ metricKey: { description, name, tags }, metricState: found }) => {
    const state = MetricState.isHistogramState(found)
      ? { type: "histogram", buckets: found.buckets, count: found.count, sum: found.sum } as const
      : MetricState.isGaugeState(found)
      ? { type: "gauge", value: Number(found.value) } as const
      : MetricState.isCounterState(found)
      ? { type: "counter", value: Number(found.count) } as const
      : undefined
    const labels = Object.fromEntries(tags.map(({ key, value }) => [key, value]))
    return state === undefined ? [] : [{ name, help: Option.getOrElse(description, () => ""), labels, state }]
  })
