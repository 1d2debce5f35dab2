/** Writes the stored results into the pages, between the marks of each table. */
import { headline } from "../../headline.js"
import { questions } from "../../questions.js"
import type { Run } from "../Results.js"
import { speedTable } from "./speed.js"
import { tableOf } from "./tables.js"

/** The pages that have marks, relative to the checkout. */
export const pages = ["README.md", "benchmarks/README.md", "docs/reference/scaling.md"]

/** Returns the name of the first question that has a case. */
export const questionOf = (suite: string, group: string): string | undefined =>
  Object.entries(questions).find(([, one]) => one.suite === suite && (one.cases?.test(group) ?? true))?.[0]

const marked = /(<!-- figures of ([a-z-]+) -->)[^]*?(<!-- end of figures -->)/g

/** Replaces each table of a page. That of the README stays as it is while there is no run for it. */
export const fill = (page: string, runsOf: (name: string) => ReadonlyArray<Run>): string =>
  page.replaceAll(marked, (whole, begin: string, name: string, end: string) => {
    const between = (text: string): string => `${begin}\n\n${text}\n\n${end}`
    if (name === "headline") return runsOf(name).length === 0 ? whole : between(speedTable(headline, runsOf(name)))
    const question = questions[name]
    if (question === undefined) throw new Error(`benchmarks/questions.ts has no table "${name}"`)
    const { suite } = question
    return between(tableOf(question, runsOf(suite).filter(({ group }) => questionOf(suite, group) === name)))
  })
