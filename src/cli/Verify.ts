/** `synod verify PROTOCOL` checks a property pack under increasing faults, and prints a table. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import process from "node:process"
import * as Microtask from "../fibers/Microtask.js"
import type { Limits } from "../lab/checker/Checker.js"
import { acrossRows } from "../lab/checker/internal/vacuity.js"
import type { Result, RowReport, Table, Verification } from "../lab/checker/Verifier.js"
import { begin, isAsDocumented } from "../lab/checker/Verifier.js"
import type { Subject } from "../lab/model/Pack.js"
import * as Durations from "../time/Durations.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { integer } from "./internal/arguments/options.js"
import { refusing } from "./internal/check/search.js"
import { assuming, neverLine } from "./internal/check/subject.js"
import type { Subjects } from "./internal/models/subjectOptions.js"
import { stopSignal } from "./internal/process/signals.js"
import { printJson, printLine, status } from "./Output.js"

const options = {
  protocol: Options.argument("PROTOCOL").pipe(
    Options.withDescription("the name of the protocol, or all, or a file of your own, such as ./queue.ts")
  ),
  maxStates: integer("max-states", { min: 1, max: 1_000_000_000 }).pipe(
    Options.withDefault(100_000_000),
    Options.withDescription(
      "maximum number of distinct states for each row; defaults to 100000000"
    )
  ),
  budget: integer("budget", { min: 1, max: 86_400_000 }).pipe(
    Options.optional,
    Options.withDescription(
      "time limit for all rows in milliseconds; defaults to 60000 for a file of your own, and to no limit otherwise; undecided properties are reported as unknown"
    )
  ),
  mutant: Options.text("mutant").pipe(
    Options.optional,
    Options.withDescription("plant a bug, which the table must show")
  ),
  listMutants: Options.boolean("list-mutants").pipe(
    Options.withDescription("list the planted bugs of the protocol, without a verification")
  ),
  json: Options.boolean("json").pipe(
    Options.withDescription("print one JSON object, or one for each protocol of `all`")
  )
}

/** Runs a row in parts. Signals are handled between them. */
const firstTurnMillis = 250
const longestTurnMillis = 16_000

interface Stop {
  readonly now: () => number
  readonly end: number
  readonly isAsked: () => boolean
  readonly show: (line: string) => void
}

const runRow = (
  protocol: string,
  { faults, start }: Verification,
  limits: Limits,
  { end, isAsked, now, show }: Stop
): Effect.Effect<RowReport, BadInput> =>
  Effect.gen(function*() {
    const { run } = yield* refusing(start)
    for (let turn = firstTurnMillis;; turn = Math.min(2 * turn, longestTurnMillis)) {
      const turnEnd = Math.min(end, now() + turn)
      const report = yield* refusing(() => run({ ...limits, isInterrupted: () => now() >= turnEnd }))
      show(`${protocol}, ${faults}: ${report.distinctStates} states`)
      yield* Effect.sleep(0) // one turn of the event loop, in which signals are handled
      if (report.end !== "interrupted" || isAsked() || now() >= end) return report
    }
  })

const verifying = (subject: Subject, mutant: string | undefined, limits: Limits, budgetMillis: number) =>
  Effect.gen(function*() {
    const rows = yield* Effect.try({
      try: () => begin(subject, mutant),
      catch: (error) =>
        new BadInput({
          message: `${mutant === undefined ? "" : "--mutant: "}${
            error instanceof Error ? error.message : String(error)
          }`
        })
    })
    const now = yield* Durations.makeStopwatch
    const line = status()
    let isStopped = false
    yield* Microtask.forkScoped(Effect.map(stopSignal, () => isStopped = true))
    const stop: Stop = { now, end: now() + budgetMillis, isAsked: () => isStopped, show: line.show }
    const reports = yield* Effect.forEach(rows, (row) => runRow(subject.name, row, limits, stop))
    line.done()
    return { protocol: subject.name, pack: subject.pack.name, rows: acrossRows(reports) } satisfies Table
  }).pipe(Effect.scoped)

/**
 * Returns the command for these protocols.
 *
 * @category commands
 */
export const verifyOf = ({ own, subjects }: Subjects) =>
  Command.make(
    "verify",
    "Check a protocol against the requirements of its problem, under increasing faults",
    options,
    (given) =>
      Effect.gen(function*() {
        const chosen = given.protocol === "all" ? subjects : subjects.filter(({ name }) => name === given.protocol)
        if (chosen.length === 0) {
          const known = subjects.map(({ name }) => name).join(", ")
          return yield* new BadInput({
            message: `no protocol ${
              JSON.stringify(given.protocol)
            }; the protocols: ${known}; or all; or a file, such as ./queue.ts`
          })
        }
        if (given.listMutants) return chosen.forEach((subject) => listMutants(subject, given.json))
        const mutant = Option.getOrUndefined(given.mutant)
        if (mutant !== undefined && given.protocol === "all") {
          return yield* new BadInput({
            message: "--mutant needs the name of a protocol, because each protocol has its own mutants"
          })
        }
        let wrong: ReadonlyArray<string> = []
        for (const subject of chosen) {
          const elapsed = yield* Durations.makeStopwatch
          const before = process.cpuUsage()
          const budget = Option.getOrElse(
            given.budget,
            () => own === undefined ? Number.POSITIVE_INFINITY : ownBudgetMillis
          )
          const table = yield* verifying(subject, mutant, { maxStates: given.maxStates }, budget)
          const cpu = process.cpuUsage(before)
          const times = {
            elapsedMillis: Math.round(elapsed()),
            cpuMillis: Math.round((cpu.user + cpu.system) / 1000)
          }
          if (given.json) printJson(summary(table, mutant, times))
          else people(table, times.cpuMillis)
          const found = differences(table)
          wrong = wrong.concat(chosen.length === 1 ? found : found.map((line) => `${table.protocol}: ${line}`))
        }
        if (wrong.length > 0) return yield* new CheckFailed({ message: wrong.join("; ") })
      })
  )

/** A model that is still being written may have no end. */
const ownBudgetMillis = 60_000

const listMutants = ({ mutants, name }: Subject, json: boolean): void => {
  const all = Object.entries(mutants).map(([mutant, description]) => ({ mutant, description }))
  if (json) printJson({ protocol: name, mutants: all })
  else for (const { description, mutant } of all) printLine(`${mutant}: ${description}`)
}

const summary = (table: Table, mutant: string | undefined, times: object): object => ({
  protocol: table.protocol,
  pack: table.pack,
  ...(mutant === undefined ? {} : { mutant }),
  results: table.rows.flatMap(({ results }) =>
    results.map((
      { assumptions, caveat, faults, isExpected, limit, loop, property, reason, trace, traceLength, verdict }
    ) => ({
      property,
      faults,
      verdict,
      ...(traceLength === undefined ? {} : { traceLength }),
      ...(assumptions === undefined ? {} : { assumptions }),
      ...(caveat === undefined ? {} : { caveat }),
      ...(reason === undefined ? {} : { reason }),
      expected: isExpected,
      ...(limit === undefined ? {} : { limit }),
      ...(trace === undefined ? {} : { trace }),
      ...(loop === undefined ? {} : { loop })
    }))
  ),
  rows: table.rows.map(({ bound, distinctStates, end, failure, faults, neverHappened }) => ({
    faults,
    distinctStates,
    end,
    ...(bound === undefined ? {} : { bound }),
    ...(neverHappened === undefined ? {} : { neverHappened }),
    ...(failure === undefined ? {} : { failure })
  })),
  asDocumented: isAsDocumented(table),
  ...times
})

/** Returns the differences from the documentation, in the order of the table. */
const differences = ({ rows }: Table): ReadonlyArray<string> =>
  rows.flatMap(({ failure, faults, results }) => [
    ...(failure === undefined ? [] : [`${faults}: ${failure}`]),
    ...results.filter(({ isExpected }) => !isExpected).map(({ limit, property, verdict }) =>
      `${property}, ${faults}: ${verdict}${limit === undefined ? "" : ", though it is documented to be violated"}`
    )
  ])

const people = (table: Table, cpuMillis: number): void => {
  const { pack, protocol, rows } = table
  printLine(`${protocol} (${pack}): ${counted(rows.length, "row")} of faults, ${cpuMillis} ms of CPU`)
  for (const [at, { bound, distinctStates, faults }] of rows.entries()) {
    printLine(
      `[${at + 1}] ${faults}: ${counted(distinctStates, "state")}${bound === undefined ? "" : `, up to ${bound}`}`
    )
  }
  const properties = [...new Set(rows.flatMap(({ results }) => results.map(({ property }) => property)))]
  const lines = [
    ["", ...rows.map((_, at) => `[${at + 1}]`)],
    ...properties.map((property) => [property, ...rows.map((row) => cell(row, property))])
  ]
  const widths = lines[0]!.map((_, column) => Math.max(...lines.map((line) => line[column]!.length)))
  for (const line of lines) printLine(line.map((text, column) => text.padEnd(widths[column]!)).join("  ").trimEnd())
  for (const [at, { neverHappened, results }] of rows.entries()) {
    if (neverHappened !== undefined) printLine(`[${at + 1}] ${neverLine(neverHappened)}`)
    for (const { caveat, property, reason = caveat } of results) {
      if (reason !== undefined) printLine(`[${at + 1}] ${property}: ${reason}`)
    }
    const clauses = new Set(results.map(({ assumptions }) => assuming(assumptions)).filter((text) => text !== ""))
    for (const clause of clauses) printLine(`[${at + 1}] * holds${clause}`)
  }
  for (const [limit, cells] of limits(rows)) printLine(`expected: ${cells.join(", ")}: ${limit}`)
  for (const { failure, faults } of rows) if (failure !== undefined) printLine(`${faults}: ${failure}`)
  for (const property of properties) {
    const first = rows.flatMap(({ results }) => results).find((one) =>
      one.property === property && one.verdict === "violated" && !one.isExpected
    )
    if (first !== undefined) printTrace(first)
  }
  if (properties.length === 0) printLine("the model has no properties, so no claim was checked")
  else printLine(isAsDocumented(table) ? "every cell is as documented" : "not every cell is as documented")
}

const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? "" : "s"}`

const cell = ({ results }: RowReport, property: string): string => {
  const result = results.find((one) => one.property === property)
  if (result === undefined) return "-"
  if (result.verdict === "violated") {
    const found = result.traceLength === undefined ? "violated" : `violated in ${result.traceLength}`
    return result.isExpected ? `${found}, expected` : `${found} !`
  }
  const verdict = result.assumptions === undefined ? result.verdict : `${result.verdict} *`
  return result.isExpected ? verdict : `${verdict} !`
}

/** Returns each documented reason with its cells. */
const limits = (rows: ReadonlyArray<RowReport>): ReadonlyMap<string, ReadonlyArray<string>> => {
  const found = new Map<string, Array<string>>()
  for (const [at, { results }] of rows.entries()) {
    for (const { limit, property } of results) {
      if (limit !== undefined) found.set(limit, [...found.get(limit) ?? [], `${property} [${at + 1}]`])
    }
  }
  return found
}

const printTrace = ({ faults, kind, loop, property, trace = [] }: Result): void => {
  if (kind === "witness") return printLine(`${property}, ${faults}: in no run`)
  printLine(`${property}, ${faults}: violated`)
  for (const [at, event] of trace.entries()) printLine(`${at + 1}. ${event}`)
  if (loop === undefined) return
  printLine(loop === trace.length ? "and so it stays forever" : `and again from ${loop + 1} on, forever`)
}
