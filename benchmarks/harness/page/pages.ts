/** Writes the stored results into the pages, between the marks of each table. */
import { headline } from "../../headline.js"
import { questions } from "../../questions.js"
import type { Run } from "../Results.js"
import { distinct } from "./cells.js"
import { chart } from "./chart.js"
import { usualHardware } from "./origins.js"
import { speedTable } from "./speed.js"
import { summaryOf } from "./summary.js"
import { shows, tableOf } from "./tables.js"

/** The pages that have marks, relative to the checkout. */
export const pages = ["README.md", "benchmarks/README.md"]

export const chartFile = "docs/speed.svg"

/** Returns what a committed file of results keeps: the comparisons that a table shows, without the single rounds. */
export const shown = (runs: ReadonlyArray<Run>): ReadonlyArray<Run> =>
  runs.flatMap(({ raw: _raw, ...run }) => {
    const question = Object.values(questions).find(({ cases, suite }) => suite === run.suite && run.group in cases)
    const lines = run.lines.filter((line) => question !== undefined && shows(question, line))
    return lines.length === 0 ? [] : [{ ...run, lines }]
  })

type RunsOf = (suite: string) => ReadonlyArray<Run>

export const headlineRuns = (runsOf: RunsOf): ReadonlyArray<Run> =>
  distinct(headline.map(({ suite }) => suite)).flatMap((suite) => runsOf(suite))

export const chartOf = (runsOf: RunsOf): string => chart(headline, headlineRuns(runsOf))

const figuresOf = (name: string, runsOf: RunsOf): string => {
  if (name === "overview") return speedTable(headline, headlineRuns(runsOf))
  const question = questions[name]
  if (question === undefined) throw new Error(`benchmarks/questions.ts has no table "${name}"`)
  return tableOf(question, runsOf(question.suite).filter(({ group }) => group in question.cases))
}

const marked = /(<!-- figures of ([a-z-]+) -->)[^]*?(<!-- end of figures -->)/g

/** Replaces each table of a page. The mark `hardware` names the usual machine, and the tables name only others. */
export const fill = (page: string, runsOf: RunsOf): string => {
  const usual = usualHardware(headlineRuns(runsOf))
  const textOf = (name: string): string => {
    if (name === "summary") return summaryOf(headline, headlineRuns(runsOf))
    if (name === "hardware") return `Unless a table names another machine, it was measured on ${usual}.`
    return figuresOf(name, runsOf).replaceAll(`, ${usual},`, ",")
  }
  return page.replaceAll(marked, (_, begin, name, end) => `${begin}\n\n${textOf(name)}\n\n${end}`)
}
