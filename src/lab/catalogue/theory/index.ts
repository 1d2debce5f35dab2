/**
 * Every numbered statement of the theory with its witnesses, in order, and results without a number.
 *
 * `synod theory` runs this list, and `test/lab/catalogue/theory` checks each verdict.
 *
 * @since 0.1.0
 */
import * as Agreement from "./Agreement.js"
import * as Algorithms from "./Algorithms.js"
import * as Byzantine from "./Byzantine.js"
import * as Cap from "./Cap.js"
import * as Clocks from "./Clocks.js"
import * as Commit from "./Commit.js"
import * as Consensus from "./Consensus.js"
import * as Faults from "./Faults.js"
import * as Foundations from "./Foundations.js"
import * as Histories from "./Histories.js"
import * as Locks from "./Locks.js"
import * as Raft from "./Raft.js"
import * as Search from "./Search.js"
import * as SeedPaxos from "./SeedPaxos.js"
import * as Sorting from "./Sorting.js"
import * as Time from "./Time.js"
import * as Verification from "./Verification.js"
import type { Row } from "./Witness.js"
import { labelOf } from "./Witness.js"

/**
 * Every row.
 *
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  ...Foundations.rows,
  ...Time.rows,
  ...Histories.rows,
  ...Cap.rows,
  ...Faults.rows,
  ...Byzantine.rows,
  ...Agreement.rows,
  ...Consensus.rows,
  ...SeedPaxos.rows,
  ...Raft.rows,
  ...Algorithms.rows,
  ...Sorting.rows,
  ...Search.rows,
  ...Locks.rows,
  ...Verification.rows,
  ...Clocks.rows,
  ...Commit.rows
]

/**
 * Returns the rows for a number or name, such as `3.2.1` or `FLP`. A theorem and its proof have one number.
 *
 * @since 0.1.0
 * @category rows
 */
export const find = (number: string): ReadonlyArray<Row> => rows.filter((row) => row.number === number)

/**
 * A statement without a witness.
 *
 * @since 0.1.0
 * @category models
 */
export interface Waiting extends Pick<Row, "kind" | "number" | "statement"> {
  /** What is missing. */
  readonly needs: string
}

/**
 * Returns the rows as a Markdown table. Each line has the number, the statement, and the claims of its witnesses with
 * their expected results.
 *
 * @since 0.1.0
 * @category rendering
 */
export const table = (): string => {
  const line = (cells: ReadonlyArray<string>): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`
  const shown = ({ claim, predicted, without }: Row["witnesses"][number]): string =>
    `**${predicted}**: ${claim}${without === undefined ? "" : ` *without ${without}*`}`
  return [
    line(["number", "statement", "witnesses"]),
    line(["---", "---", "---"]),
    ...rows.map((row) => line([labelOf(row), row.statement, row.witnesses.map(shown).join("<br>")])),
    ""
  ].join("\n")
}

/**
 * The statements that have no witness: none. `synod theory --json` lists them as `waiting`.
 *
 * @since 0.1.0
 * @category rows
 */
export const waiting: ReadonlyArray<Waiting> = []
