import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"

export * from "../../src/old/Metric.js"

const pairOf = ({ attributes, id, state }) => ({
  metricKey: { name: id, tags: Object.entries(attributes ?? {}).map(([key, value]) => ({ key, value })) },
  metricState: state
})

export const snapshot = Effect.map(Metric.snapshot, (all) => all.map(pairOf))

export const unsafeSnapshot = () => Metric.snapshotUnsafe(Context.empty()).map(pairOf)
