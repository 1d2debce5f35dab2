/** The sum of the runs of a range of seeds. */
import { Digest } from "../../src/core/Canonical.js"
import { cellName, type Violation } from "./Observations.js"
import { type Cell, type Options, type Outcome, type ProfileName, profiles } from "./run.js"

type Counts = { readonly [name: string]: number }

export interface Report {
  readonly seeds: number
  readonly events: number
  readonly virtualMillis: number
  readonly failedSeeds: number
  /** The number of failed seeds, by the first law that each has violated. */
  readonly failures: Counts
  /** Those of the first failed seeds. */
  readonly violations: ReadonlyArray<Violation & { readonly seed: number; readonly replay: string }>
  readonly traceHash: string
  /** How often each rare event has happened, including those that never did. */
  readonly rareEvents: Counts
  /** The number of runs in which each feature took effect. */
  readonly features: Counts
  /** The number of runs in which two features took effect together. */
  readonly pairs: Counts
  /** Each cell of the table of laws, with the number of runs that have reached it. Only the durable profile has one. */
  readonly cells?: ReadonlyArray<Cell & { readonly seeds: number }>
}

const maxListedSeeds = 20

const add = (counts: Map<string, number>, name: string, count = 1): void =>
  void counts.set(name, (counts.get(name) ?? 0) + count)

const sorted = (counts: ReadonlyMap<string, number>): Counts =>
  Object.fromEntries([...counts].sort(([a], [b]) => a < b ? -1 : 1))

export class Summary {
  private readonly totals = { seeds: 0, events: 0, virtualMillis: 0, failedSeeds: 0 }
  private readonly digest = new Digest()
  private readonly violations: Array<Report["violations"][number]> = []
  private readonly features = new Map<string, number>()
  private readonly pairs = new Map<string, number>()
  private readonly cells = new Map<string, number>()
  private readonly failures = new Map<string, number>()
  private readonly rareEvents: Map<string, number>

  constructor(
    private readonly profile: ProfileName,
    private readonly choice: Pick<Options, "feature" | "scenario" | "strategy"> = {}
  ) {
    this.rareEvents = new Map(profiles[profile].rareEvents().map((name) => [name, 0]))
  }

  /** Call it in the order of the seeds. */
  add({ cells, events, features, rareEvents, seed, traceHash, violations, virtualMillis }: Outcome): void {
    const { totals } = this
    totals.seeds++
    totals.events += events
    totals.virtualMillis += virtualMillis
    this.digest.string(traceHash)
    for (const [name, count] of rareEvents) add(this.rareEvents, name, count)
    for (const cell of cells) add(this.cells, cell)
    for (const one of features) {
      add(this.features, one)
      for (const other of features) if (one < other) add(this.pairs, `${one} + ${other}`)
    }
    if (violations[0] !== undefined) add(this.failures, violations[0].property)
    if (violations.length === 0 || ++totals.failedSeeds > maxListedSeeds) return
    const flags = Object.entries(this.choice).map(([name, value]) => value === undefined ? "" : ` --${name} ${value}`)
    const replay = `npm run swarm -- ${this.profile}${flags.join("")} --seeds ${seed} --trace`
    for (const violation of violations) this.violations.push({ seed, ...violation, replay })
  }

  report(): Report {
    const { digest, failures, features, pairs, rareEvents, totals, violations } = this
    const counts = { rareEvents: sorted(rareEvents), features: sorted(features), pairs: sorted(pairs) }
    const cells = profiles[this.profile].cells?.map((cell) => ({
      ...cell,
      seeds: this.cells.get(cellName(cell.feature, cell.disturbance)) ?? 0
    }))
    return {
      ...totals,
      failures: sorted(failures),
      violations,
      traceHash: digest.toString(),
      ...counts,
      ...cells && { cells }
    }
  }
}
