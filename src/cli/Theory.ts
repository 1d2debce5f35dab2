/** `synod theory [NUMBER]` runs the witnesses of the numbered theorems. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import process from "node:process"
import { find, rows, waiting } from "../lab/catalogue/theory/index.js"
import type { Outcome, Reader, Row, Verdict, Witness } from "../lab/catalogue/theory/Witness.js"
import { labelOf } from "../lab/catalogue/theory/Witness.js"
import * as ActionTrace from "../lab/explorer/ActionTrace.js"
import * as Format from "../lab/explorer/Format.js"
import * as SystemTrace from "../lab/explorer/SystemTrace.js"
import { toText } from "../lab/explorer/Text.js"
import type { Trace } from "../lab/explorer/Trace.js"
import * as Durations from "../time/Durations.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { writeText } from "./internal/output/outputs.js"
import { printJson, printLine, status } from "./Output.js"

const options = {
  number: Options.argument("NUMBER").pipe(
    Options.optional,
    Options.withDescription(
      `a number or name, such as 3.2.1 or FLP, or \`all\`; without it, the theorems are listed. They are ${
        [...new Set(rows.map(({ number }) => number))].join(", ")
      }`
    )
  ),
  trace: Options.text("trace").pipe(
    Options.optional,
    Options.withDescription(
      `write the first violation to this file: ${Format.endings.join(", ")}`
    )
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

/** The result of a witness. */
interface Line {
  readonly row: Row
  readonly witness: Witness
  readonly outcome: Outcome
  readonly millis: number
}

/** Runs witnesses one after the other, with a turn of the event loop in between. */
const runAll = (chosen: ReadonlyArray<Row>): Effect.Effect<ReadonlyArray<Line>> =>
  Effect.gen(function*() {
    const now = yield* Durations.makeStopwatch
    const progress = status()
    const lines: Array<Line> = []
    for (const row of chosen) {
      for (const witness of row.witnesses) {
        progress.show(`${labelOf(row)}: ${witness.claim}`)
        yield* Effect.sleep(0)
        const started = now()
        const outcome = witness.run()
        lines.push({ row, witness, outcome, millis: Math.round(now() - started) })
      }
    }
    progress.done()
    return lines
  })

/**
 * The command.
 *
 * @category commands
 */
export const theory = Command.make(
  "theory",
  "Run the witness of a numbered theorem",
  options,
  ({ json, number, trace }) =>
    Effect.gen(function*() {
      const format = Option.map(trace, Format.ofFile)
      if (Option.isSome(format) && format.value === undefined) {
        return yield* new BadInput({ message: `--trace: a file that ends in ${Format.endings.join(", ")}` })
      }
      if (Option.isNone(number)) {
        if (Option.isSome(trace)) return yield* new BadInput({ message: "--trace needs the number of a statement" })
        return list(json)
      }
      const chosen = number.value === "all" ? rows : find(number.value)
      if (chosen.length === 0) {
        return yield* new BadInput({ message: `no statement ${JSON.stringify(number.value)}; synod theory lists them` })
      }
      const lines = yield* runAll(chosen)
      if (json) printJson(report(lines))
      else explain(lines, number.value !== "all")
      if (Option.isSome(trace)) yield* write(trace.value, lines)
      const wrong = lines.filter(({ outcome, witness }) => outcome.verdict !== witness.predicted)
      if (wrong.length === 0) return
      return yield* new CheckFailed({
        message: wrong.map(({ outcome, row, witness }) =>
          `${labelOf(row)}: ${witness.claim}: ${outcome.verdict}, not ${witness.predicted}`
        ).join("; ")
      })
    })
)

const list = (json: boolean): void => {
  if (json) {
    printJson({
      statements: rows.map((row) => ({ ...headOf(row), witnesses: row.witnesses.length })),
      waiting
    })
    return
  }
  for (const row of rows) printLine(`${labelOf(row)}: ${row.statement} (${row.witnesses.length} witnesses)`)
}

const headOf = (row: Pick<Row, "kind" | "number" | "statement">): object => ({
  number: row.number,
  kind: row.kind,
  statement: row.statement
})

const report = (lines: ReadonlyArray<Line>): object => {
  const cpu = process.cpuUsage()
  return {
    asPredicted: lines.every(({ outcome, witness }) => outcome.verdict === witness.predicted),
    witnesses: lines.map(({ millis, outcome, row, witness }) => ({
      ...headOf(row),
      claim: witness.claim,
      bounds: witness.bounds,
      ...(witness.without === undefined ? {} : { without: witness.without }),
      predicted: witness.predicted,
      verdict: outcome.verdict,
      finding: outcome.finding,
      ...(outcome.states === undefined ? {} : { distinctStates: outcome.states }),
      ...(outcome.steps === undefined ? {} : { traceLength: outcome.steps }),
      ...(outcome.measured === undefined ? {} : { measured: outcome.measured }),
      elapsedMillis: millis
    })),
    elapsedMillis: lines.reduce((sum, { millis }) => sum + millis, 0),
    cpuMillis: Math.round((cpu.user + cpu.system) / 1000)
  }
}

/** What a witness is meant to show, by its predicted verdict. */
const aims: { readonly [verdict in Verdict]: string } = {
  Holds: "this is always true",
  Violated: "this can be false",
  Incomplete: "a limited search cannot decide this",
  Measured: "this is true of seeded runs"
}

const findings: { readonly [verdict in Verdict]: string } = {
  Holds: "it is true in every case within the bounds",
  Violated: "there is a counterexample",
  Incomplete: "the search reached its limit",
  Measured: "the counts of the runs agree"
}

/** Prints the results for people: each statement with its witnesses, and then whether all were as expected. */
const explain = (lines: ReadonlyArray<Line>, isAlone: boolean): void => {
  lines.forEach((line, at) => {
    if (line.row !== lines[at - 1]?.row) printLine(`${labelOf(line.row)}: ${line.row.statement}\n`)
    people(line, isAlone)
    printLine("")
  })
  const shown = lines.filter(({ outcome, witness }) => outcome.verdict === witness.predicted)
  const refuted = shown.filter(({ outcome }) => outcome.verdict === "Violated").length
  const remark = refuted === 0 ? "" : ` For ${refuted} of them, a counterexample is the expected result.`
  printLine(`${shown.length} of ${lines.length} witnesses showed what they are meant to show.${remark}`)
}

/** If only one theorem was requested, a violation is printed with its run. */
const people = ({ millis, outcome, witness }: Line, isAlone: boolean): void => {
  const without = witness.without === undefined ? "" : `, without ${witness.without}`
  const seen = outcome.states === undefined ? "" : `, ${outcome.states} states`
  const result = outcome.verdict === witness.predicted
    ? `It did: ${findings[outcome.verdict]}. ${outcome.verdict}, as expected`
    : `It did NOT: ${findings[outcome.verdict]}. ${outcome.verdict}, NOT THE PREDICTED ${witness.predicted}`
  printLine(`  Meant to show that ${aims[witness.predicted]}: "${witness.claim}"${without}.`)
  printLine(`  ${result} (${witness.bounds}${seen}, ${millis} ms).`)
  printLine(`    ${outcome.finding}`)
  for (const line of outcome.measured ?? []) {
    printLine(`    ${Object.entries(line).map(([column, value]) => `${column} ${value}`).join(", ")}`)
  }
  const trace = isAlone && outcome.verdict === "Violated" ? outcome.show?.(reader) : undefined
  if (trace !== undefined) { for (const line of toText(trace).trimEnd().split("\n").slice(2)) printLine(`    ${line}`) }
}

const reader: Reader<Trace> = {
  actions: (model, found) => ActionTrace.make(model, found),
  system: (model, found) => SystemTrace.make(model, found)
}

/** Writes the run of the first violation, or the first run that a witness provides if nothing is violated. */
const write = (file: string, lines: ReadonlyArray<Line>): Effect.Effect<void, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const shown = lines.find(({ outcome }) => outcome.show !== undefined && outcome.verdict === "Violated") ??
      lines.find(({ outcome }) => outcome.show !== undefined)
    const trace = shown?.outcome.show?.(reader)
    const format = Format.ofFile(file)
    if (trace === undefined || format === undefined) {
      return yield* new BadInput({ message: "--trace: no witness of this statement has a run of a model" })
    }
    yield* writeText({ option: "--trace", file }, format(trace))
  })
