/** Updates of metrics from plain code. The context of a fiber names the registry. */
import * as Context from "effect/Context"
import * as Fiber from "effect/Fiber"
import * as Metric from "effect/Metric"

export interface Recorder {
  readonly update: <Out>(metric: Metric.Metric<number, Out>, value: number) => void
  /** Adds to the value of a gauge. */
  readonly add: (gauge: Metric.Gauge<number>, value: number) => void
}

/** Takes only the registry from the fiber. The attributes of a caller would split the series of a node. */
export const recorder = (labels?: Readonly<Record<string, string>>): Recorder => {
  const registry = Fiber.getCurrent()?.getRef(Metric.MetricRegistry)
  const plain = registry === undefined ? Context.empty() : Context.make(Metric.MetricRegistry, registry)
  const context = labels === undefined ? plain : Context.add(plain, Metric.CurrentMetricAttributes, labels)
  return {
    update: (metric, value) => metric.updateUnsafe(value, context),
    add: (gauge, value) => gauge.modifyUnsafe(value, context)
  }
}

/** Shows a metric before its first update. */
export const register = <Out>(metric: Metric.Metric<number, Out>): typeof metric => {
  metric.valueUnsafe(Context.empty())
  return metric
}

/** Returns the counters, gauges and histograms in the registry of the running fiber. */
export const snapshot = () =>
  Metric.snapshotUnsafe(Fiber.getCurrent()?.context ?? Context.empty()).flatMap((found) => {
    const state = found.type === "Histogram"
      ? { type: "histogram", ...found.state } as const
      : found.type === "Gauge"
      ? { type: "gauge", value: Number(found.state.value) } as const
      : found.type === "Counter"
      ? { type: "counter", value: Number(found.state.count) } as const
      : undefined
    const { attributes: labels = {}, description: help = "", id: name } = found
    return state === undefined ? [] : [{ name, help, labels, state }]
  })
