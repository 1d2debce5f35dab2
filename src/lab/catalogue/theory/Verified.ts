/**
 * Cells of the verifier's tables as witnesses. `synod verify` prints the complete tables.
 *
 * @since 0.1.0
 */
import { begin, isAsDocumented, verify } from "../../checker/Verifier.js"
import type { Subject } from "../../model/Pack.js"
import { subjects } from "../verified/index.js"
import type { Outcome } from "./Witness.js"
import { decided } from "./Witness.js"

const subjectOf = (name: string): Subject => {
  const subject = subjects.find((one) => one.name === name)
  if (subject === undefined) throw new RangeError(`the verifier knows no ${name}`)
  return subject
}

/**
 * Returns the verdict on these properties of a protocol with the faults of one row: the first one that does not hold,
 * or that all do.
 *
 * @since 0.1.0
 * @category running
 */
export const cells = (protocol: string, faults: string, properties: ReadonlyArray<string>): Outcome => {
  const rows = begin(subjectOf(protocol))
  const row = rows.find((one) => one.faults === faults)
  if (row === undefined) {
    throw new RangeError(`${protocol} has no row ${faults}; its rows: ${rows.map(({ faults }) => faults).join("; ")}`)
  }
  const { distinctStates: states, failure, results } = row.start().run()
  if (failure !== undefined) return { verdict: "Violated", finding: failure, states }
  const found = properties.map((name) => {
    const result = results.find(({ property }) => property === name)
    if (result === undefined) throw new RangeError(`${protocol} claims no ${name} under ${faults}`)
    return result
  })
  const open = found.find(({ verdict }) => verdict !== "holds" && verdict !== "holds up to bound")
  if (open === undefined) {
    const finding = found.map(({ property, verdict }) => `${property}: ${verdict}`).join("; ")
    return { verdict: "Holds", finding, states }
  }
  return {
    verdict: open.verdict === "unknown" ? "Incomplete" : "Violated",
    finding: `${open.property}: ${open.verdict}${open.limit === undefined ? "" : `: ${open.limit}`}`,
    states,
    steps: open.traceLength
  }
}

/**
 * Whether each cell of a protocol's table is as documented, with a planted bug if one is given.
 *
 * @since 0.1.0
 * @category running
 */
export const table = (protocol: string, mutant?: string): Outcome => {
  const found = verify(subjectOf(protocol), mutant)
  const results = found.rows.flatMap((row) => row.results.map((result) => ({ ...result, faults: row.faults })))
  const wrong = results.filter(({ isExpected }) => !isExpected)
  return {
    ...decided(
      isAsDocumented(found),
      wrong.length === 0
        ? `${results.length} cells of ${found.rows.length} rows`
        : wrong.map(({ faults, property, verdict }) => `${property} under ${faults}: ${verdict}`).join("; ")
    ),
    states: found.rows.reduce((sum, { distinctStates }) => sum + distinctStates, 0)
  }
}
