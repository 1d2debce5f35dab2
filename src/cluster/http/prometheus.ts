/** Metrics as text in Prometheus' exposition format 0.0.4. */
import process from "node:process"
import * as Metrics from "../../fibers/Metrics.js"
import type { Family, Sample } from "../../services/consensus/internal/replica/status/metrics.js"
import { single } from "../../services/consensus/internal/replica/status/metrics.js"

export type { Family } from "../../services/consensus/internal/replica/status/metrics.js"
export { networkFamilies, single, statusFamilies } from "../../services/consensus/internal/replica/status/metrics.js"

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
  for (const { help, labels, name, state } of Metrics.snapshot()) {
    if (!name.startsWith(prefix)) continue
    const known = families.get(name)
    if (state.type === "histogram") {
      const samples = known?.type === "histogram" ? known.samples : []
      families.set(name, { name, help, type: "histogram", samples: [...samples, { labels, ...state }] })
    } else {
      const samples = known === undefined || known.type === "histogram" ? [] : known.samples
      families.set(name, { name, help, type: state.type, samples: [...samples, { labels, value: state.value }] })
    }
  }
  return [...families.values()]
}

/** Adds the other metrics of Synod, and those of the process. */
export const withProcess = (own: ReadonlyArray<Family | Histogram>): ReadonlyArray<Family | Histogram> => {
  const { external, heapUsed, rss } = process.memoryUsage()
  const cpu = process.cpuUsage()
  const names = new Set(own.map(({ name }) => name))
  return [
    ...own,
    ...ofEffect("synod_").filter(({ name }) => !names.has(name)),
    single("gauge", "process_resident_memory_bytes", "Resident memory.", rss),
    single("gauge", "nodejs_heap_used_bytes", "Heap in use.", heapUsed),
    single("gauge", "nodejs_external_memory_bytes", "Memory outside of the heap.", external),
    single("counter", "process_cpu_seconds_total", "CPU time.", (cpu.user + cpu.system) / 1e6)
  ]
}

const labels = (given: Sample["labels"] = {}): string => {
  const pairs = Object.entries(given).map(([name, value]) => `${name}="${escapeLabel(value)}"`)
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`
}

const escapeHelp = (text: string): string => text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n")

const escapeLabel = (text: string): string => escapeHelp(text).replaceAll("\"", "\\\"")

const number = (value: number): string =>
  Number.isFinite(value) ? String(value) : Number.isNaN(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf"
