/** Turns the counters of two overviews into one point of the charts. */
import type { Histogram, HostReport, Overview } from "../../contract/actors/data.js"

type Hosts = ReadonlyArray<Pick<Overview["hosts"][number], "node" | "report">>
type Pair = readonly [before: HostReport, after: HostReport]

export const sum = (numbers: ReadonlyArray<number>): number => numbers.reduce((a, b) => a + b, 0)

/** Interpolates within a bucket, as Prometheus does. Returns null without durations. */
export const quantile = ({ bounds, counts }: Omit<Histogram, "sum">, fraction: number): number | null => {
  let rank = fraction * sum(counts)
  for (const [i, count] of counts.entries()) {
    const low = bounds[i - 1] ?? 0
    if (count > 0 && rank <= count) return low + ((bounds[i] ?? low) - low) * rank / count
    rank -= count
  }
  return null
}

const isSameRun = ([before, after]: Pair): boolean =>
  after.uptime > before.uptime && (after.figures["steps"] ?? 0) >= (before.figures["steps"] ?? 0)

/** A host that has joined, left or restarted between the two does not count. A figure without any host is null. */
export const sampleOf = (earlier: Hosts, later: Hosts) => {
  const pairs = later.flatMap(({ node, report }): ReadonlyArray<Pair> => {
    const before = earlier.find((host) => host.node === node)?.report
    return before && report ? [[before, report]] : []
  }).filter(isSameRun)
  const growth = ([before, after]: Pair, of: (report: HostReport) => number | undefined) =>
    Math.max(0, (of(after) ?? 0) - (of(before) ?? 0))
  const rate = (name: string) =>
    pairs.length === 0
      ? null
      : sum(pairs.map((pair) => growth(pair, ({ figures }) => figures[name]) / growth(pair, ({ uptime }) => uptime)))
  const latency = (name: "callSeconds" | "stepSeconds", fraction: number) => {
    const { bounds = [], counts = [] } = pairs[0]?.[1][name] ?? {}
    const added = counts.map((_, i) => sum(pairs.map((pair) => growth(pair, (report) => report[name].counts[i]))))
    return quantile({ bounds, counts: added }, fraction)
  }
  return {
    steps: rate("steps"),
    commits: rate("commits"),
    callMedian: latency("callSeconds", 0.5),
    callTail: latency("callSeconds", 0.99),
    stepTail: latency("stepSeconds", 0.99),
    crashes: rate("crashes"),
    failedCalls: rate("failedCalls"),
    jobFailures: rate("jobFailures")
  }
}

/** `time` is in seconds since 1970. */
export type Sample = ReturnType<typeof sampleOf> & { readonly time: number }
