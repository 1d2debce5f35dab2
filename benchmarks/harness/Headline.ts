/** Selects the cases and implementations of the headline table from the suites. */
import type { Group, Suite } from "./Suite.js"

export interface Case {
  /** The name of a group of the suite. */
  readonly group: string
  /** Its name in the list of losses. Defaults to that of the group. */
  readonly label?: string
  /** The factor of the operations in a round. Defaults to 1. */
  readonly size?: number
  /** A further factor for other systems by their names, if their rounds would take much longer than ours. */
  readonly shares?: { readonly [implementation: string]: number }
}

/** One of our implementations in one or more cases. */
export interface Row {
  /** Names the unit, and each condition that a user does not get by default. */
  readonly text: string
  /** The text in the README, which has only the rows with one. */
  readonly brief?: string
  readonly suite: string
  readonly cases: ReadonlyArray<Case>
  readonly ours: string
  readonly others: ReadonlyArray<string>
}

/** A group with only the implementations to measure. */
export interface Selected {
  readonly suite: Suite
  readonly group: Group
  /** Whether our rounds are at least as large as in the suite, so that the results hold for the suite too. */
  readonly isFullSize: boolean
}

const named = <A extends { readonly name: string }>(all: ReadonlyArray<A>, name: string, where: string): A => {
  const found = all.find((one) => one.name === name)
  if (found === undefined) throw new Error(`benchmarks/headline.ts: ${where} has no "${name}"`)
  return found
}

/**
 * Returns each case once, with the implementations of all rows that have it, and with the sizes of the first one.
 * Throws if a name is unknown.
 */
export const select = (rows: ReadonlyArray<Row>, suites: ReadonlyArray<Suite>): ReadonlyArray<Selected> =>
  rows.flatMap((row) =>
    row.cases.flatMap(({ group: name, shares = {}, size = 1 }): ReadonlyArray<Selected> => {
      const having = rows.filter(({ cases, suite }) => suite === row.suite && cases.some(({ group }) => group === name))
      if (having[0] !== row) return []
      const suite = named(suites, row.suite, "the list of suites")
      const group = named(suite.groups, name, `the suite ${suite.name}`)
      const implementations = [...new Set(having.flatMap(({ others, ours }) => [ours, ...others]))].map((wanted) => {
        const one = named(group.implementations, wanted, `the case "${name}"`)
        return wanted in shares ? { ...one, share: (one.share ?? 1) * shares[wanted]! } : one
      })
      const operations = Math.round(group.operations * size)
      const quickOperations = group.quickOperations * Math.max(1, size)
      return [{ suite, group: { ...group, implementations, operations, quickOperations }, isFullSize: size >= 1 }]
    })
  )
