import * as Metric from "effect/Metric"

export * from "effect/Metric"

export const histogram = (
  name: string,
  boundaries: ReadonlyArray<number>,
  description: string
): Metric.Histogram<number> => Metric.histogram(name, { boundaries, description })
