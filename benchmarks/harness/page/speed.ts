/** The headline table and its short form for the README, from the runs of `synod bench headline`. */
import type { Row } from "../Headline.js"
import { short } from "../Report.js"
import type { Run } from "../Results.js"
import { advantageOf, distinct, type Found, foundIn, isLoss, markdown, otherOf, ratioText, span } from "./cells.js"
import { originOf, originsOf } from "./origins.js"

const absent = "not measured"

/** Returns one comparison for each case of a row. A range over only some of the cases would mislead. */
const eachCase = (row: Row, all: ReadonlyArray<Found>, other?: string): ReadonlyArray<Found> | undefined => {
  const found = row.cases.flatMap(({ group }) =>
    all.find(({ line, run }) =>
      run.suite === row.suite && run.group === group && line.implementation === row.ours &&
      (other === undefined || line.peer?.name === other)
    ) ?? []
  )
  return found.length === row.cases.length ? found : undefined
}

/** A range that begins with a loss names the cases that lose. */
const ratiosOf = (row: Row, found: ReadonlyArray<Found>): string => {
  const ratios = found.map((one) => advantageOf(one)!)
  const losses = row.cases.filter((_, i) => isLoss(ratios[i]!)).map(({ group, label }) => label ?? group)
  const named = losses.length === 0 || losses.length === ratios.length ? "" : `; **slower: ${losses.join(", ")}**`
  return `${span(ratios, ratioText)}${named}`
}

const rateOf = (own: ReadonlyArray<Found> | undefined): string =>
  own === undefined ? absent : span(own.map(({ line }) => line.ours.median), short)

/** Has one line for each row with a brief text. The caption names the origins of only these rows. */
export const briefTable = (rows: ReadonlyArray<Row>, runs: ReadonlyArray<Run>): string => {
  const all = foundIn(runs)
  const chosen = rows.filter(({ brief }) => brief !== undefined)
  const cells = chosen.map((row) => {
    const ratios = row.others.map((other) => {
      const found = eachCase(row, all, other)
      return `${other}: ${found === undefined ? absent : span(found.map((one) => advantageOf(one)!), ratioText)}`
    })
    return [row.brief!, rateOf(eachCase(row, all)), ratios.join("; ")]
  })
  const origins = distinct(chosen.flatMap((row) => eachCase(row, all) ?? []).map(({ run }) => originOf(run)))
  return `${markdown(["case", "Synod", "ratio to other systems"], cells)}\n\n` +
    "A ratio above 1 means that Synod is faster, a loss is bold, and a range covers several workloads." +
    (origins.length === 0 ? "" : ` Measured with ${origins.join(" and with ")}.`)
}

export const speedTable = (rows: ReadonlyArray<Row>, runs: ReadonlyArray<Run>): string => {
  const all = foundIn(runs)
  const { legend, mark } = originsOf(runs)
  const cells = rows.flatMap((row) => {
    const own = eachCase(row, all)
    const figure = rateOf(own) + distinct((own ?? []).map(({ run }) => mark(run))).join("")
    return row.others.map((other, i) => {
      const found = eachCase(row, all, other)
      return [
        ...(i === 0 ? [row.text, figure] : ["", ""]),
        ...(found === undefined ? [other, absent] : [otherOf(found[0]!)!, ratiosOf(row, found)])
      ]
    })
  })
  const times = distinct(runs.map(({ started }) => started)).length
  return [
    markdown(["case", "Synod", "other system", "ratio"], cells),
    `${times === 1 ? "One run" : `${times} runs`} of \`npm run synod -- bench headline\` wrote this table: ${legend}`,
    "The systems take turns on the same machine, and sync their disks before they answer. Synod has its default " +
    "options, unless a row names a condition. Each figure is the median of the rounds, and a range covers the cases " +
    "of its row. A ratio above 1 means that Synod is faster, and a loss is bold."
  ].join("\n\n")
}
