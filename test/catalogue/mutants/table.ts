/**
 * Writes the table of `docs/internals/mutants.md`, which has one row for each planted bug of the catalogue. Everything except the
 * times is computed anew.
 */
import * as Catalog from "synod/catalogue/Catalog"
import type { Finding } from "./finding.js"
import { mutants as ofMultiPaxos } from "./multiPaxos.js"
import { mutants as ofRaft } from "./raft.js"

export interface Row {
  readonly model: string
  readonly mutant: string
  readonly bug: string
  readonly bounds: string
  readonly found: Finding
  readonly millis: number
}

/** Every planted bug of the catalogue. */
export const planted: ReadonlyArray<{ readonly entry: Catalog.Entry; readonly mutant: string }> = Catalog.entries
  .flatMap((entry) => Object.keys(entry.mutants).map((mutant) => ({ entry, mutant })))

/** Searches of a minute: done when the page has no row for them, or when it is written from nothing. */
export const long: ReadonlySet<string> = new Set(["R11-reused-position"])

/** The test follows the known traces of these, because the searches take more than a second. */
export const retraced: ReadonlySet<string> = new Set([
  ...long,
  "R10-unconfirmed-read",
  "P17-unconfirmed-read",
  "B5-claims-believed",
  "L1-unconfirmed-read",
  "earlier-epoch",
  "enters-while-giving-up",
  "tells-the-uncommitted",
  "token-of-the-release",
  "waiter-cannot-leave"
])

/** The options that give the model in which the bug shows. */
export const boundsOf = ({ bounds, parameters }: Catalog.Entry, mutant: string): string =>
  Object.entries(bounds?.[mutant] ?? {})
    .filter(([name, value]) => parameters[name]?.default !== value)
    .map(([name, value]) => `--${name} ${value}`)
    .toSorted()
    .join(" ")

const heads = [
  "mutant",
  "what is broken",
  "bounds besides the defaults",
  "the checker sees violated",
  "events",
  "states"
]

/** The content of a row, without the time. */
export const cells = ({ bounds, bug, found, mutant }: Row): ReadonlyArray<string> => [
  `\`${mutant}\``,
  bug,
  bounds === "" ? "none" : `\`${bounds}\``,
  found.violates.join(", "),
  found.loop === undefined ? String(found.steps) : `${found.steps}, with a cycle from ${found.loop} on`,
  found.states.toLocaleString("en-US")
]

/** By model, for those of protocols that the simulator runs too: the runs that show its bugs. */
const simulated = {
  raft: ofRaft,
  "raft-liveness": ofRaft,
  "raft-members": ofRaft,
  "multi-paxos": ofMultiPaxos,
  "multi-paxos-members": ofMultiPaxos
}

const isOwn = (model: string): model is keyof typeof simulated => Object.hasOwn(simulated, model)

const simulation = (model: keyof typeof simulated, mutant: string): string => {
  const run = simulated[model].find(({ name }) => name === mutant)?.found
  if (run === undefined) return "not simulated"
  return `seed ${run.seed}, ${run.nodes} nodes, faults ${run.faults}: ${run.property}`
}

const line = (cells: ReadonlyArray<string>): string => `| ${cells.join(" | ")} |`

/** A row of the page; `millis` is what one search took. */
export const rowLine = (row: Row): string =>
  line([
    ...cells(row),
    String(Math.max(1, Math.round(row.millis))),
    ...(isOwn(row.model) ? [simulation(row.model, row.mutant)] : [])
  ])

/** The whole page. */
export const page = (rows: ReadonlyArray<{ readonly model: string; readonly line: string }>): string => {
  const models = [...new Set(rows.map(({ model }) => model))].toSorted((a, b) => Number(isOwn(b)) - Number(isOwn(a)))
  const sections = models.map((model) => {
    const head = [...heads, "ms", ...(isOwn(model) ? ["the simulator sees violated"] : [])]
    return [
      `## ${model}`,
      "",
      line(head),
      line(head.map(() => "---")),
      ...rows.filter((row) => row.model === model).map(({ line }) => line)
    ].join("\n")
  })
  return `${intro}\n\n${sections.join("\n\n")}\n`
}

export const intro = `# Mutants

A check that cannot fail proves nothing. Each row below is a planted bug: a changed rule, or a missing guard. \`synod check MODEL --mutant NAME\` runs a model with the bug, within bounds of its own.
The command ends with exit status 1 and prints the shortest trace to the violation.

| column | meaning |
| --- | --- |
| bounds besides the defaults | the options that the model needs to show the bug. \`--start\` names what is on the disks at first |
| events | the length of the trace. A violated liveness claim has a trace that ends in a cycle |
| states | the states that the search visited |
| ms | the CPU time of the search, measured once on two shared processors |
| the simulator sees violated | a run of \`synod simulate MODEL --bug NAME\` that shows the same bug, for Raft and Multi-Paxos |

\`SYNOD_WRITE=1 npx vitest run test/catalogue/mutants\` writes this page. It keeps the row of \`R11-reused-position\`, whose search takes a minute. Without the variable, the test finds each bug again and compares the
columns, except the times. Where a search takes more than a second, the test follows the known trace instead. It also runs each trace of a system of nodes through the plain semantics of \`lab/model/Transitions\` and through a driver that consists of the Recorder and the Gate of \`core\`. All three agree on
every state.`
