/** The cells of the published tables. A ratio above 1 always means that this package is better. */
import type { Comparison, Run } from "../Results.js"

/** A comparison with its run. */
export interface Found {
  readonly run: Run
  readonly line: Comparison
}

export const foundIn = (runs: ReadonlyArray<Run>): ReadonlyArray<Found> =>
  runs.flatMap((run) => run.lines.map((line) => ({ run, line })))

export const distinct = <A>(all: ReadonlyArray<A>): ReadonlyArray<A> => [...new Set(all)]

/** Turns ours / the other into the published ratio. Undefined if one of the two was 0. */
export const advantage = (ratio: number | undefined, isLessBetter: boolean): number | undefined => {
  if (ratio === undefined || ratio === 0 || !Number.isFinite(ratio)) return undefined
  return isLessBetter ? 1 / ratio : ratio
}

export const advantageOf = ({ line, run }: Found): number | undefined => advantage(line.ratio, run.basis === "value")

export const twoDigits = (value: number): string => value >= 99.5 ? value.toFixed(0) : value.toPrecision(2)

export const isLoss = (ratio: number): boolean => Number(twoDigits(ratio)) < 1

export const ratioText = (ratio: number): string => isLoss(ratio) ? `**${twoDigits(ratio)}**` : twoDigits(ratio)

/** The least and the greatest value, or one text if both have the same. */
export const span = (values: ReadonlyArray<number>, text: (value: number) => string = String, to = "to"): string =>
  distinct([text(Math.min(...values)), text(Math.max(...values))]).join(` ${to} `)

/** The name of the other system, with its version unless that is the version of Node.js or Effect, or unknown. */
export const otherOf = ({ line: { peer }, run: { machine } }: Found): string | undefined => {
  if (peer === undefined) return undefined
  const { name, version } = peer
  if (!/\d/.test(version) || version === machine.node || version === machine.effect) return name
  return version.includes(" ") ? `${name} (${version})` : `${name} ${version}`
}

export const markdown = (head: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): string =>
  [head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n")
