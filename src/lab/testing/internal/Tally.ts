/** Counts what the runs of one search have tried, for the line that a search prints when it passes. */

/** The faults of processes, disks and links, by their names in a nemesis, and those of single messages. */
const faultKinds = [
  "kill",
  "stop",
  "pause",
  "wipe",
  "damage",
  "skew",
  "failing-disk",
  "slow-disk",
  "partition",
  "slow-link",
  "loss",
  "duplication",
  "reordering",
  "lie"
] as const

export type FaultKind = typeof faultKinds[number]

export const isFaultKind = (name: string): name is FaultKind => faultKinds.some((kind) => kind === name)

export interface Run {
  /** The member of the strategy `mixed`. Undefined for `random`. */
  readonly member: string | undefined
  readonly turns: number
  readonly hasNodes: boolean
  readonly faults: ReadonlySet<FaultKind>
}

const increase = <K>(counts: Map<K, number>, key: K): void => {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}

const listOf = (counts: ReadonlyMap<string, number>): string =>
  [...counts].sort(([, a], [, b]) => b - a).map(([name, count]) => `${name} ${count}`).join(", ")

export class Tally {
  private runs = 0
  private turns = 0
  private hasNodes = false
  private readonly members = new Map<string, number>()
  /** The number of runs in which each kind has happened. */
  private readonly faults = new Map<FaultKind, number>()

  add({ faults, hasNodes, member = "random", turns }: Run): void {
    this.runs++
    this.turns += turns
    this.hasNodes ||= hasNodes
    increase(this.members, member)
    for (const kind of faults) increase(this.faults, kind)
  }

  line(from: number, strategy: string): string {
    const { members, runs, turns } = this
    const seeds = runs === 1 ? `seed ${from}` : `seeds ${from} to ${from + runs - 1}`
    const shares = strategy === "mixed" ? ` (${listOf(members)})` : ""
    return `passes under ${seeds}, in ${turns} turns of the strategy ${strategy}${shares}; ${this.faultText()}`
  }

  private faultText(): string {
    const { faults, hasNodes } = this
    if (!hasNodes) return "no faults, because it has no nodes"
    const missing = faultKinds.filter((kind) => !faults.has(kind))
    const seen = faults.size === 0 ? "no seed had a fault" : `seeds with faults: ${listOf(faults)}`
    return missing.length === 0 ? seen : `${seen}; never happened: ${missing.join(", ")}`
  }
}
