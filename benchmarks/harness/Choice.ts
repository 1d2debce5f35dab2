/** Turns the names of the command line into the cases and implementations to measure. */
import { headline } from "../headline.js"
import { questions } from "../questions.js"
import { suites } from "../suites/index.js"
import { select, type Selected } from "./Published.js"
import type { Group, Implementation } from "./Suite.js"

export interface Names {
  /** The names of the suites. If empty, all run. */
  readonly suites: ReadonlyArray<string>
  /** Measures only these peers, and the floors. If empty, all peers that npm installs. */
  readonly against: ReadonlyArray<string>
  /** Runs only groups whose names contain one of these texts. If empty, all run. */
  readonly cases: ReadonlyArray<string>
}

/** A name on the command line is unknown, or does not fit the others. */
export class UnknownName extends Error {
  override readonly name = "UnknownName"
}

const seeList = "`synod bench --list` shows all suites and cases"

const knownCases = ({ cases }: Names, groups: ReadonlyArray<Group>): void => {
  for (const text of cases) {
    if (!groups.some(({ name }) => name.includes(text))) {
      throw new UnknownName(
        `--case ${text}: no group of these suites; there are ${groups.map(({ name }) => name).join("; ")}. ${seeList}`
      )
    }
  }
}

const isHeadline = ({ group, suite }: Selected): boolean =>
  headline.some((row) => row.suite === suite.name && row.cases.some((one) => one.group === group.name))

/** The cases of the overview, and for `pages` those of all other tables after them, the longest last. */
export const choosePublished = (options: Names): ReadonlyArray<Selected> => {
  const published = Object.values(questions).flatMap((question) => select(question, suites))
  const others = options.suites.includes("pages") ? published.filter((one) => !isHeadline(one)) : []
  const all = [
    ...published.filter(isHeadline),
    ...others.toSorted((a, b) => (a.group.limitMinutes ?? 0) - (b.group.limitMinutes ?? 0))
  ]
  knownCases(options, all.map(({ group }) => group))
  const { cases } = options
  return all.filter(({ group }) => cases.length === 0 || cases.some((text) => group.name.includes(text)))
}

/** With `isListing`, the result also has the suites, cases and peers that are measured only on request. */
export const choose = (options: Names, isListing = false): ReadonlyArray<Selected> => {
  for (const name of options.suites) {
    if (!suites.some((suite) => suite.name === name)) {
      throw new UnknownName(
        `no suite ${name}; there are ${suites.map((suite) => suite.name).join(", ")}, headline and pages. ${seeList}`
      )
    }
  }
  const chosen = suites.filter(({ isOnRequest, name }) =>
    options.suites.length === 0 ? isListing || isOnRequest !== true : options.suites.includes(name)
  )
  const groups = chosen.flatMap((suite) => suite.groups)
  const peers = new Set(groups.flatMap((group) => group.implementations.flatMap(({ peer }) => peer ?? [])))
  for (const name of options.against) {
    if (!peers.has(name)) {
      throw new UnknownName(
        `--against ${name}: these suites know ${[...peers].sort().join(", ") || "no peer"}. ${seeList}`
      )
    }
  }
  knownCases(options, groups)
  const wanted = (group: Group): boolean =>
    (options.cases.length === 0
      ? isListing || group.isOnRequest !== true
      : options.cases.some((text) => group.name.includes(text))) &&
    (options.against.length === 0 || group.implementations.some(({ peer }) => isIn(options.against, peer)))
  return chosen.flatMap((suite) =>
    suite.groups.filter(wanted).map((group) => {
      const implementations = group.implementations.filter((one) => isListing || isChosen(one, options.against))
      return { suite, group: { ...group, implementations } }
    })
  )
}

const isIn = (names: ReadonlyArray<string>, name: string | undefined): boolean =>
  name !== undefined && names.includes(name)

/**
 * Implementations of this package and floors are always measured. A peer is measured on request, or by default if npm
 * installs it.
 */
const isChosen = ({ peer, role }: Implementation, against: ReadonlyArray<string>): boolean =>
  role === "ours" || role === "floor" ||
  (against.length === 0 ? role === "peer" : isIn(against, peer))
