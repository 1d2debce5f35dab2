/**
 * Finds the correct state if replicas report different ones: that of a majority of the voters.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Report } from "./messages.js"

export type Reports = ReadonlyMap<NodeId, Report>

export type Judgement =
  /** All reports are equal. */
  | { readonly _tag: "Equal" }
  /** These nodes differ from a majority. */
  | { readonly _tag: "Outvoted"; readonly nodes: ReadonlyArray<NodeId> }
  /** Some nodes differ, and no majority has reported the same state. */
  | { readonly _tag: "Split" }

/**
 * Ends the kind of a report whose state is an unverified copy. It may share the damage of its original, so it supports
 * no majority. The mark is a part of the kind, because release 0.2.0 reads no further field.
 */
export const unverified = ", unverified"

const isUnverified = ({ kind }: Report): boolean => kind.endsWith(unverified)

const kindOf = (report: Report): string => isUnverified(report) ? report.kind.slice(0, -unverified.length) : report.kind

/** Only states of one kind are compared. A majority counts all voters, including those that have not reported. */
export const judge = (voters: ReadonlyArray<NodeId>, reports: Reports): Judgement => {
  const supporters = new Map<string, number>()
  for (const voter of voters) {
    const report = reports.get(voter)
    if (report === undefined || isUnverified(report)) continue
    const state = stateOf(report)
    const count = (supporters.get(state) ?? 0) + 1
    supporters.set(state, count)
    if (2 * count <= voters.length) continue
    const nodes = [...reports].filter(([, other]) => kindOf(other) === report.kind && stateOf(other) !== state)
    return nodes.length === 0 ? { _tag: "Equal" } : { _tag: "Outvoted", nodes: nodes.map(([node]) => node) }
  }
  const all = [...reports.values()]
  return { _tag: new Set(all.map(stateOf)).size > new Set(all.map(kindOf)).size ? "Split" : "Equal" }
}

const stateOf = (report: Report): string => `${kindOf(report)} ${report.digest}`

/**
 * Whether the state of a report is confirmed: a majority has it without unverified copies, or all voters have it and
 * nobody reports another one.
 */
export const isConfirmed = (own: Report, voters: ReadonlyArray<NodeId>, reports: Reports): boolean => {
  const isEqual = (report: Report) => stateOf(report) === stateOf(own)
  const equal = voters.flatMap((voter) => reports.get(voter) ?? []).filter(isEqual)
  return 2 * equal.filter((report) => !isUnverified(report)).length > voters.length ||
    (equal.length === voters.length && [...reports.values()].every(isEqual))
}

/** The reports of the voters and of other named nodes, as text. */
export const tell = (index: number, voters: ReadonlyArray<NodeId>, reports: Reports): string => {
  const others = [...reports.keys()].filter((node) => !voters.includes(node))
  const told = [...voters, ...others].map((node) => {
    const report = reports.get(node)
    if (report === undefined) return `${node} has not reported`
    return `${node} ${report.digest} (version ${report.version}${isUnverified(report) ? ", an unverified copy" : ""})`
  })
  return `at log index ${index}: ${told.join(", ")}`
}
