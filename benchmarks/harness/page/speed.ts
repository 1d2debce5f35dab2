/** The overview, from the runs of the other tables. */
import { short } from "../Report.js"
import type { Run } from "../Results.js"
import { advantageOf, distinct, type Found, foundIn, isLoss, markdown, otherOf, ratioText, span } from "./cells.js"
import { originsOf } from "./origins.js"

/** One of our implementations in one or more cases. */
export interface Row {
  /** Names the unit, and each condition that a user does not get by default. */
  readonly text: string
  /** The text in the README's chart, which has only the rows with one. */
  readonly brief?: string
  /** Tells our rate in the README, which has only the rows with one. */
  readonly sentence?: (rate: string) => string
  readonly suite: string
  /** `label` is the name in the list of losses, and defaults to that of the group. */
  readonly cases: ReadonlyArray<{ readonly group: string; readonly label?: string }>
  readonly ours: string
  readonly others: ReadonlyArray<string>
}

export const absent = "not measured"

/** Returns one comparison for each case of a row. A range over only some of the cases would mislead. */
export const eachCase = (row: Row, all: ReadonlyArray<Found>, other?: string): ReadonlyArray<Found> | undefined => {
  const found = row.cases.flatMap(({ group }) =>
    all.findLast(({ line, run }) =>
      run.suite === row.suite && run.group === group && line.implementation === row.ours &&
      (other === undefined || line.peer?.name === other)
    ) ?? []
  )
  return found.length === row.cases.length ? found : undefined
}

/** A range that begins with a loss names the cases that lose. A missing peer keeps its ratio, so that has its own `marks`. */
const ratiosOf = (row: Row, found: ReadonlyArray<Found>, marks: string): string => {
  const ratios = found.map((one) => advantageOf(one)!)
  const losses = row.cases.filter((_, i) => isLoss(ratios[i]!)).map(({ group, label }) => label ?? group)
  const named = losses.length === 0 || losses.length === ratios.length ? "" : `; **slower: ${losses.join(", ")}**`
  return `${span(ratios, ratioText)}${marks}${named}`
}

const rateOf = (own: ReadonlyArray<Found> | undefined): string =>
  own === undefined ? absent : span(own.map(({ line }) => line.ours.median), short)

export const speedTable = (rows: ReadonlyArray<Row>, runs: ReadonlyArray<Run>): string => {
  const all = foundIn(runs)
  const shown = rows.flatMap((row) => [undefined, ...row.others].flatMap((other) => eachCase(row, all, other) ?? []))
  const { legend, mark } = originsOf(distinct(shown.map(({ run }) => run)))
  const marksOf = (found: ReadonlyArray<Found> = []): string => distinct(found.map(({ run }) => mark(run))).join("")
  const cells = rows.flatMap((row) => {
    const own = eachCase(row, all)
    const figure = rateOf(own) + marksOf(own)
    return row.others.map((other, i) => {
      const found = eachCase(row, all, other)
      return [
        ...(i === 0 ? [row.text, figure] : ["", ""]),
        ...(found === undefined ? [other, absent] : [otherOf(found[0]!)!, ratiosOf(row, found, marksOf(found))])
      ]
    })
  })
  return `${markdown(["case", "Synod", "other system", "ratio"], cells)}\n\n${legend}`.trim()
}
