/** The table of one question, from the stored runs. */
import type { Size } from "../Published.js"
import { short } from "../Report.js"
import type { Comparison, Run } from "../Results.js"
import {
  advantage,
  advantageOf,
  distinct,
  type Found,
  foundIn,
  markdown,
  otherOf,
  ratioText,
  span,
  twoDigits
} from "./cells.js"
import { type Origins, originsOf, simulated } from "./origins.js"

export interface Question {
  readonly suite: string
  /** The groups by their names. No other table has them. */
  readonly cases: { readonly [group: string]: Size }
  /** The implementations to measure and show. Defaults to all. */
  readonly only?: ReadonlyArray<string>
  /** The further figures to show. */
  readonly figures?: ReadonlyArray<string>
  /**
   * By default there is a row for each case, and a column for each other system. `list` has all of these in one column.
   * `ratios` leaves out our own figure, for cases whose figure another table has from another run.
   * `figures` has a row for each figure, and `implementations` one for each implementation.
   */
  readonly layout?: "list" | "ratios" | "figures" | "implementations"
  /** The figures are from virtual time, so the legend names no machine. */
  readonly isSimulated?: true
}

type Layout = (all: ReadonlyArray<Found>, question: Question, mark: Origins["mark"]) => string

/** Divides the comparisons by a key, in the order of their first appearance. */
const by = (all: ReadonlyArray<Found>, keyOf: (found: Found) => string): ReadonlyArray<ReadonlyArray<Found>> =>
  distinct(all.map(keyOf)).map((key) => all.filter((found) => keyOf(found) === key))

const figureOf = ({ figures }: Partial<Comparison["ours"]>, name: string): string =>
  figures?.[name] === undefined ? "" : short(figures[name])

/** The median, and the range over the rounds. */
const ratioOf = (found: Found, mark: Origins["mark"]): string => {
  const { line, run } = found
  const ratio = advantageOf(found)
  if (ratio === undefined) return ""
  const ends = [line.ratioMin, line.ratioMax].flatMap((end) => advantage(end, run.basis === "value") ?? [])
  const range = ends.length === 2 ? span(ends, twoDigits, "..") : ""
  return `${ratioText(ratio)}${mark(run)}${range.includes("..") ? ` (${range})` : ""}`
}

const caseRows: Layout = (all, { figures = [], layout }, mark) => {
  const cases = by(all, ({ run }) => run.group)
  const units = distinct(all.map(({ line }) => line.unit))
  const others = distinct(all.flatMap((found) => otherOf(found) ?? []))
  const rows = cases.flatMap((ofCase) =>
    by(ofCase, ({ line }) => line.implementation).map((ofRow, _, variants) => {
      const { line, run } = ofRow.at(-1)!
      const name = variants.length === 1
        ? run.group
        : `${cases.length === 1 ? "" : `${run.group}: `}${line.implementation}`
      const ratios = others.map((other) => {
        const found = ofRow.findLast((found) => otherOf(found) === other)
        return found === undefined ? "" : ratioOf(found, mark)
      })
      const listed = ratios.flatMap((ratio, i) => ratio === "" ? [] : [`${others[i]}: ${ratio}`])
      const ours = `${short(line.ours.median)}${mark(run)}${units.length === 1 ? "" : ` ${line.unit}`}`
      return [
        name,
        ...(layout === "ratios" ? [] : [ours]),
        ...figures.map((figure) => figureOf(line.ours, figure)),
        ...(layout === "list" ? [listed.join("; ")] : ratios)
      ]
    })
  )
  return markdown([
    cases.length === 1 && rows.length > 1 ? all[0]!.run.group : "case",
    ...(layout === "ratios" ? [] : [units.length === 1 ? units[0]! : "Synod"]),
    ...figures,
    ...(layout === "list" ? ["ratios"] : others.map((other) => `ratio to ${other}`))
  ], rows)
}

/** A cell has our figure, and the ratio in parentheses. */
const figureRows: Layout = (all, { figures }, mark) => {
  const columns = by(all, (found) => `${found.run.group}\n${found.line.implementation}\n${otherOf(found)}`)
    .map((same) => same.at(-1)!)
  const others = distinct(columns.map(otherOf))
  const names = figures ?? distinct(columns.flatMap(({ line }) => Object.keys(line.ours.figures ?? {})))
  const cell = (ours: number | undefined, ratio: number | undefined): string =>
    ours === undefined ? "" : `${short(ours)}${ratio === undefined ? "" : ` (${ratioText(ratio)})`}`
  const further = (name: string) => ({ line: { ours, peer }, run }: Found): string => {
    const [own, other] = [ours.figures?.[name], peer?.figures?.[name]]
    const ratio = own === undefined || other === undefined ? undefined : own / other
    return cell(own, advantage(ratio, run.moreIsBetter?.includes(name) !== true))
  }
  const ratioTo = (other: string | undefined): string => other === undefined ? "" : ` (ratio to ${other})`
  return markdown([
    `Synod${others.length === 1 ? ratioTo(others[0]) : ""}`,
    ...columns.map((found) => found.run.group + mark(found.run) + (others.length === 1 ? "" : ratioTo(otherOf(found))))
  ], [
    [all[0]!.line.unit, ...columns.map((found) => cell(found.line.ours.median, advantageOf(found)))],
    ...names.map((name) => [name, ...columns.map(further(name))])
  ])
}

/** A cell has the value and the further figures, without ratios. */
const implementationRows: Layout = (all, { figures = [] }, mark) => {
  const cases = by(all, ({ run }) => run.group)
  const names = distinct([
    ...all.map(({ line }) => line.implementation),
    ...all.flatMap(({ line }) => line.peer?.name ?? [])
  ])
  const cell = (name: string, ofCase: ReadonlyArray<Found>): string => {
    const found = ofCase.findLast(({ line }) => line.implementation === name || line.peer?.name === name)
    const values = found?.line.implementation === name ? found.line.ours : found?.line.peer
    if (found === undefined || values?.median === undefined) return ""
    return [short(values.median), ...figures.map((figure) => figureOf(values, figure))].join(" / ") + mark(found.run)
  }
  return markdown(
    [[all[0]!.line.unit, ...figures].join(" / "), ...cases.map((ofCase) => ofCase[0]!.run.group)],
    names.map((name) => [name, ...cases.map((ofCase) => cell(name, ofCase))])
  )
}

const layouts = { list: caseRows, ratios: caseRows, figures: figureRows, implementations: implementationRows }

export const shows = ({ only }: Question, { implementation, peer }: Comparison): boolean =>
  only === undefined || (only.includes(implementation) && (peer === undefined || only.includes(peer.name)))

/** Returns the table and its legend. The runs of each case must be in the order of their time. */
export const tableOf = (question: Question, runs: ReadonlyArray<Run>): string => {
  const all = foundIn(runs).filter(({ line }) => shows(question, line))
  if (all.length === 0) return "Not measured."
  const { legend, mark } = originsOf(distinct(all.map(({ run }) => run)), question.isSimulated && simulated)
  return `${(question.layout === undefined ? caseRows : layouts[question.layout])(all, question, mark)}\n\n${legend}`
}
