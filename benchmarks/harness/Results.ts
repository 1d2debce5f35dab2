/** Stores the results: a file for each suite, with the latest complete run of each group. */
import type { Machine } from "./Machine.js"
import type { Line } from "./Report.js"
import { short } from "./Report.js"
import type { Group } from "./Suite.js"

/** A complete run of one group, with the conditions on which its results depend. */
export interface Run {
  readonly group: string
  /**
   * The external peers of the run. Runs with different peers are not comparable, because all processes share the
   * machine.
   */
  readonly against: ReadonlyArray<string>
  readonly basis: Group["basis"]
  readonly settings: Group["settings"]
  readonly moreIsBetter?: Group["moreIsBetter"]
  readonly machine: Machine
  readonly warmups: number
  readonly rounds: number
  readonly before: { readonly load: number }
  readonly after: { readonly load: number }
  readonly lines: ReadonlyArray<Line>
  /** The rounds of each implementation, first those of this package. */
  readonly raw: ReadonlyArray<{ readonly name: string }>
}

/** Returns the suffix of the file name for an incomplete run. Such results are neither in the page nor in git. */
export const partOf = (
  { cases, operations, quick }: {
    readonly cases: ReadonlyArray<string>
    readonly operations?: number | undefined
    readonly quick: boolean
  }
): "" | ".part" | ".quick" => quick ? ".quick" : cases.length > 0 || operations !== undefined ? ".part" : ""

const keyOf = ({ against, group }: Run): string => JSON.stringify([group, against])

/** Replaces the runs that were repeated and keeps the others, in the order of the suite's groups. */
export const merge = (
  groups: ReadonlyArray<string>,
  kept: ReadonlyArray<Run>,
  repeated: ReadonlyArray<Run>
): ReadonlyArray<Run> => {
  const runs = new Map([...kept, ...repeated].map((run) => [keyOf(run), run]))
  return [...runs.values()].filter(({ group }) => groups.includes(group)).toSorted((a, b) =>
    groups.indexOf(a.group) - groups.indexOf(b.group) || a.against.length - b.against.length
  )
}

type Figures = Line["ours"]

interface Row {
  readonly name: string
  readonly figures: Figures
  /** The ratio of our first implementation to this one. */
  readonly ratio?: string
}

const twoDigits = (value: number): string => value >= 100 ? value.toFixed(0) : value.toPrecision(2)

/** A worse result than that of the peer is bold: a lower rate, or a higher value if lower ones are better. */
const ratioOf = ({ basis }: Run, { ratio, ratioMax, ratioMin }: Line): string => {
  if (ratio === undefined) return ""
  const isLoss = basis === "value" ? ratio > 1 : ratio < 1
  const text = twoDigits(ratio)
  return `${isLoss ? `**${text}**` : text} (${twoDigits(ratioMin ?? ratio)} .. ${twoDigits(ratioMax ?? ratio)})`
}

/** The machine's line has the versions of Node.js and Effect. */
const nameOf = ({ machine }: Run, { name, version }: NonNullable<Line["peer"]>): string =>
  ["", machine.node, machine.effect].includes(version) ? name : `${name} ${version}`

const rowsOf = (run: Run): ReadonlyArray<Row> => {
  const ours = new Map(run.lines.map((line) => [line.case, line.ours]))
  const first = run.lines.filter((line) => line.case === run.group)
  return [
    ...[...ours].map(([name, figures]) => ({
      name: `**${name === run.group ? run.raw[0]!.name : name.slice(run.group.length + 2)}**`,
      figures
    })),
    ...first.flatMap((line) =>
      line.peer === undefined ? [] : [{ name: nameOf(run, line.peer), figures: line.peer, ratio: ratioOf(run, line) }]
    )
  ]
}

const span = (values: ReadonlyArray<number>): string => {
  const [least, most] = [Math.min(...values), Math.max(...values)]
  return least === most ? String(least) : `${least} to ${most}`
}

/** One table for all runs: a row for each implementation. */
const wideTable = (runs: ReadonlyArray<Run>): string => {
  const rows = runs.flatMap((run) => rowsOf(run).map((row, i) => ({ ...row, run, isFirst: i === 0 })))
  const hasLatency = rows.some(({ figures }) => figures.latency !== undefined)
  const further = figureNames(rows)
  const head = [
    "case",
    "implementation",
    "median",
    "min .. max",
    "ours / it",
    ...(hasLatency ? ["p50 / p99 ms"] : []),
    ...further
  ]
  const cells = rows.map(({ figures, isFirst, name, ratio, run }) => [
    isFirst ? `${run.group}: ${run.lines[0]!.unit}` : "",
    name,
    short(figures.median),
    `${short(figures.min)} .. ${short(figures.max)}`,
    ratio ?? "",
    ...(hasLatency ? [latencyOf(figures)] : []),
    ...further.map((column) => figures.figures?.[column] === undefined ? "" : short(figures.figures[column]))
  ])
  return markdown(head, cells)
}

/** A table for one run with many figures: a row for each. */
const tallTable = (run: Run): string => {
  const [own, ...others] = rowsOf(run)
  const line = (name: string, ratio: (row: Row) => string, cell: (row: Row) => string): ReadonlyArray<string> => [
    name,
    cell(own!),
    ...others.flatMap((other) => [cell(other), ratio(other)])
  ]
  const figureOf = ({ figures }: Row, name: string): number | undefined => figures.figures?.[name]
  const rows = [
    line(run.lines[0]!.unit, ({ ratio }) => ratio ?? "", ({ figures }) => short(figures.median)),
    ...(own!.figures.latency === undefined
      ? []
      : [line("p50 / p99 ms", () => "", ({ figures }) => latencyOf(figures))]),
    ...figureNames([own!, ...others]).map((name) =>
      line(
        name,
        (other) => {
          const ratio = figureOf(own!, name)! / figureOf(other, name)!
          if (!Number.isFinite(ratio)) return ""
          const isLoss = run.moreIsBetter?.includes(name) === true ? ratio < 1 : ratio > 1
          return isLoss ? `**${twoDigits(ratio)}**` : twoDigits(ratio)
        },
        (row) => figureOf(row, name) === undefined ? "" : short(figureOf(row, name)!)
      )
    )
  ]
  return markdown([run.group, own!.name, ...others.flatMap(({ name }) => [name, "ours / it"])], rows)
}

const figureNames = (rows: ReadonlyArray<Row>): ReadonlyArray<string> => [
  ...new Set(rows.flatMap(({ figures }) => Object.keys(figures.figures ?? {})))
]

const latencyOf = ({ latency }: Figures): string =>
  latency === undefined ? "" : `${twoDigits(latency.p50)} / ${twoDigits(latency.p99)}`

const markdown = (head: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): string =>
  [head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n")

/** Tables with more figures have one row for each figure. */
const mostColumns = 4

/** Names the processor of the first run, and each other one with its groups. Only ratios compare across them. */
const processorsOf = (runs: ReadonlyArray<Run>): string => {
  const processorOf = ({ machine }: Run): string => `${machine.cores} cores (${machine.cpu})`
  const [usual, ...others] = new Set(runs.map(processorOf))
  const groupsOn = (processor: string): string =>
    runs.filter((run) => processorOf(run) === processor)
      .map(({ against, group }) => `"${group}"${against.length === 0 ? "" : ` against ${against.join(" and ")}`}`)
      .join(", ")
  return [usual, ...others.map((processor) => `but on ${processor} for ${groupsOn(processor)}`)].join(", ")
}

/** The runs of a suite as Markdown tables, followed by the machine and its load. */
export const tableOf = (runs: ReadonlyArray<Run>): string => {
  const isTall = runs.some((run) => figureNames(rowsOf(run)).length > mostColumns)
  const { machine } = runs.at(-1)!
  const loads = runs.flatMap(({ after, before }) => [before.load, after.load])
  const rounds = span(runs.map((run) => run.rounds))
  return [
    ...(isTall ? runs.map(tallTable) : [wideTable(runs)]),
    `Medians of ${rounds} ${rounds === "1" ? "round" : "rounds"} on ${
      processorsOf(runs)
    }, Node.js ${machine.node}, Effect ${machine.effect}, load average ${
      span(loads)
    }. The file of results has each round, and the settings of each case.`
  ].join("\n\n")
}

const begin = (suite: string): string => `<!-- figures of ${suite} -->`
const end = "<!-- end of figures -->"

/** Replaces the table of a suite between its two marks. Does not change a page without them. */
export const fill = (page: string, suite: string, runs: ReadonlyArray<Run>): string => {
  const from = page.indexOf(begin(suite))
  if (from === -1 || runs.length === 0) return page
  const inside = from + begin(suite).length
  return `${page.slice(0, inside)}\n\n${tableOf(runs)}\n\n${page.slice(page.indexOf(end, inside))}`
}
