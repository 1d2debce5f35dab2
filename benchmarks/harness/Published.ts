/** Selects the cases and implementations that the pages show from the suites. */
import type { Question } from "./page/tables.js"
import type { Group, Suite } from "./Suite.js"

/** How `synod bench pages` measures a case. */
export interface Size {
  /** The operations in a round. Defaults to those of the suite. */
  readonly operations?: number
  /** The part of them that an implementation runs, by its name. Defaults to that of the suite. */
  readonly shares?: { readonly [implementation: string]: number }
  /** Whether it has one round and no warm-up. */
  readonly isOnce?: true
}

/** A group with only the implementations to measure. */
export interface Selected {
  readonly suite: Suite
  readonly group: Group
}

export const named = <A extends { readonly name: string }>(all: ReadonlyArray<A>, name: string, where: string): A => {
  const found = all.find((one) => one.name === name)
  if (found === undefined) throw new Error(`${where} has no "${name}"`)
  return found
}

/** Returns the cases of a table, with its implementations and sizes. Throws if a name is unknown. */
export const select = ({ cases, only, suite: name }: Question, suites: ReadonlyArray<Suite>): Array<Selected> => {
  const suite = named(suites, name, "the list of suites")
  const selected = Object.entries(cases).map(([name, { isOnce, operations, shares = {} }]): Selected => {
    const group = named(suite.groups, name, `the suite ${suite.name}`)
    const implementations = group.implementations.filter(({ name }) => only?.includes(name) ?? true)
      .map((one) => one.name in shares ? { ...one, share: shares[one.name]! } : one)
    for (const one of Object.keys(shares)) named(implementations, one, `the case "${name}"`)
    const size = { operations: operations ?? group.operations, ...isOnce && { atMost: { warmups: 0, rounds: 1 } } }
    return { suite, group: { ...group, ...size, implementations } }
  })
  for (const one of only ?? []) named(selected.flatMap(({ group }) => group.implementations), one, `a table of ${name}`)
  return selected
}
