/** The figures of the README, from the rows of the overview. */
import type { Run } from "../Results.js"
import { distinct, foundIn, span } from "./cells.js"
import { effectMajorsOf, hardwareOf } from "./origins.js"
import { eachCase, type Row } from "./speed.js"

const rough = (rate: number): string => Number(rate.toPrecision(2)).toLocaleString("en")

/** Has the sentence of each row that was measured, after the conditions of those rows. */
export const summaryOf = (rows: ReadonlyArray<Row>, runs: ReadonlyArray<Run>): string => {
  const all = foundIn(runs)
  const told = rows.flatMap(({ sentence, ...row }) => {
    const found = eachCase(row, all)
    if (sentence === undefined || found === undefined) return []
    return { found, text: sentence(span(found.map(({ line }) => line.ours.median), rough)) }
  })
  if (told.length === 0) return "Not measured."
  const sources = told.flatMap(({ found }) => found.map(({ run }) => run))
  const hardware = distinct(sources.map(({ machine }) => hardwareOf(machine))).join(" or ")
  const conditions = `These speeds were measured on Effect ${effectMajorsOf(sources).join(" and ")}, on ${hardware}.`
  return [conditions, ...told.map(({ text }) => text)].join(" ")
}
