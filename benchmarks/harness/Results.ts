/** Stores the results: a file for each suite, with the latest full-size measurement of each comparison. */
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "./Checkout.js"
import type { Machine } from "./Machine.js"
import type { Line } from "./Report.js"
import type { Group } from "./Suite.js"

/** What the pages need of a line. */
export interface Comparison extends Pick<Line, "implementation" | "ratio" | "ratioMax" | "ratioMin" | "unit"> {
  readonly ours: Pick<Line["ours"], "figures" | "median">
  readonly peer?: { readonly name: string; readonly version: string } & Partial<Comparison["ours"]>
}

/** A run of one group, with the conditions on which its results depend. */
export interface Run {
  readonly suite: string
  readonly group: string
  /** The version of this package, and its commit if that is known. */
  readonly version: string
  /** What differed from the defaults of Node.js. */
  readonly condition?: string
  /** When the command started. */
  readonly started?: string
  readonly basis: Group["basis"]
  readonly settings?: Group["settings"]
  readonly moreIsBetter?: Group["moreIsBetter"]
  readonly machine: Pick<Machine, "cores" | "cpu"> & Partial<Machine>
  readonly warmups?: number
  readonly rounds?: number
  readonly before?: { readonly load: number }
  readonly after?: { readonly load: number }
  readonly lines: ReadonlyArray<Comparison>
  /** The rounds of each implementation. Only the files of other sizes keep them. */
  readonly raw?: ReadonlyArray<{ readonly name: string }>
}

/** Returns the suffix of the file name for a run of another size. Such results are neither in the pages nor in git. */
export const partOf = (
  { operations, quick }: { readonly operations?: number | undefined; readonly quick: boolean }
): "" | ".part" | ".quick" => quick ? ".quick" : operations === undefined ? "" : ".part"

export const fileOf = (name: string): string => join(root, "benchmarks", "results", `${name}.json`)

export const stored = (name: string): ReadonlyArray<Run> =>
  existsSync(fileOf(name)) ? JSON.parse(readFileSync(fileOf(name), "utf8")) : []

/** The content of a file of results: a JSON array with one run a line. */
export const textOf = (runs: ReadonlyArray<Run>): string =>
  `[\n${runs.map((run) => JSON.stringify(run)).join(",\n")}\n]\n`

/** The names of a group and of its implementations. */
export interface Known {
  readonly name: string
  readonly implementations: ReadonlyArray<{ readonly name: string }>
}

/** Whether these runs have measured each implementation of a group. */
export const covers = (runs: ReadonlyArray<Run>, group: Known): boolean => {
  const lines = runs.filter((run) => run.group === group.name).flatMap(({ lines }) => lines)
  return group.implementations.every(({ name }) =>
    lines.some(({ implementation, peer }) => implementation === name || peer?.name === name)
  )
}

const replaces = (later: Comparison, earlier: Comparison): boolean =>
  later.implementation === earlier.implementation &&
  (earlier.peer === undefined || later.peer?.name === earlier.peer.name)

/**
 * Adds a run. It replaces the comparisons that it has repeated, and those of unknown groups and implementations are
 * removed. The result has the order of the groups, and for each group the latest run last.
 */
export const merge = (groups: ReadonlyArray<Known>, kept: ReadonlyArray<Run>, added: Run): ReadonlyArray<Run> =>
  groups.flatMap(({ implementations, name }) => {
    const latest = added.group === name ? [added] : []
    const isKnown = (one: string): boolean => implementations.some(({ name }) => name === one)
    const holds = (line: Comparison): boolean =>
      isKnown(line.implementation) && (line.peer === undefined || isKnown(line.peer.name)) &&
      !latest.some(({ lines }) => lines.some((later) => replaces(later, line)))
    const earlier = kept.filter(({ group }) => group === name)
      .map((run) => ({ ...run, lines: run.lines.filter(holds) }))
    return [...earlier.filter(({ lines }) => lines.length > 0), ...latest]
  })
