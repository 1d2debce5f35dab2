/** Writes the stored results into the pages, between the marks of each table. */
import { headline } from "../../headline.js"
import { questions } from "../../questions.js"
import type { Comparison, Run } from "../Results.js"
import { briefTable, speedTable } from "./speed.js"
import { shows, tableOf } from "./tables.js"

/** The pages that have marks, relative to the checkout. */
export const pages = ["README.md", "benchmarks/README.md", "docs/reference/scaling.md"]

/** Returns the name of the first question that has a case. */
export const questionOf = (suite: string, group: string): string | undefined =>
  Object.entries(questions).find(([, one]) => one.suite === suite && (one.cases?.test(group) ?? true))?.[0]

const isInHeadline = (run: Run, { implementation, peer }: Comparison): boolean =>
  headline.some(({ cases, others, ours, suite }) =>
    suite === run.suite && cases.some(({ group }) => group === run.group) && ours === implementation &&
    (peer === undefined || others.includes(peer.name))
  )

const isInQuestion = ({ group, suite }: Run, line: Comparison): boolean => {
  const name = questionOf(suite, group)
  return name !== undefined && shows(questions[name]!, line)
}

/** Returns what a committed file of results keeps: the comparisons that a table shows, without the single rounds. */
export const shown = (file: string, runs: ReadonlyArray<Run>): ReadonlyArray<Run> => {
  const isShown = file === "headline" ? isInHeadline : isInQuestion
  return runs
    .map(({ raw: _raw, ...run }) => ({ ...run, lines: run.lines.filter((line) => isShown(run, line)) }))
    .filter(({ lines }) => lines.length > 0)
}

const marked = /(<!-- figures of ([a-z-]+) -->)[^]*?(<!-- end of figures -->)/g

/** Replaces each table of a page. The headline tables stay as they are while there is no run for them. */
export const fill = (page: string, runsOf: (name: string) => ReadonlyArray<Run>): string =>
  page.replaceAll(marked, (whole, begin: string, name: string, end: string) => {
    const between = (text: string): string => `${begin}\n\n${text}\n\n${end}`
    if (name === "headline" || name === "overview") {
      const runs = runsOf("headline")
      return runs.length === 0 ? whole : between((name === "headline" ? briefTable : speedTable)(headline, runs))
    }
    const question = questions[name]
    if (question === undefined) throw new Error(`benchmarks/questions.ts has no table "${name}"`)
    const { suite } = question
    return between(tableOf(question, runsOf(suite).filter(({ group }) => questionOf(suite, group) === name)))
  })
