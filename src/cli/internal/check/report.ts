/** The report of `synod check`: for people, and as a file of traces. */
import type { Coverage, Report } from "../../../lab/checker/Checker.js"
import type * as Walks from "../../../lab/checker/Walks.js"
import * as Format from "../../../lab/explorer/Format.js"
import { toText } from "../../../lab/explorer/Text.js"
import type { Trace } from "../../../lab/explorer/Trace.js"
import { printLine } from "../../Output.js"
import { walksLine } from "../output/walks.js"
import type { Unreached } from "./branches.js"
import { neverLine, sentence, type Subject } from "./subject.js"

// Traces of the checker as JSON, for programs.

/** Returns a state as JSON. Sets are arrays, Maps are arrays of pairs, and values that JSON lacks are strings. */
const plainState = (value: unknown): unknown => {
  if (typeof value === "bigint") return `${value}n`
  if (value === undefined) return null
  if (typeof value !== "object" || value === null) return value
  if (value instanceof Uint8Array) return Array.from(value)
  if (value instanceof Map) return Array.from(value, ([key, item]) => [plainState(key), plainState(item)])
  if (value instanceof Set || Array.isArray(value)) return Array.from(value, plainState)
  if ("toJSON" in value && typeof value.toJSON === "function") return plainState(value.toJSON())
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, plainState(item)]))
}

/** Returns the traces that were found, with the summary of the run. */
const traceJson = (summary: object, report: Report<unknown>): string =>
  `${
    JSON.stringify({
      ...summary,
      traces: report.properties.flatMap(({ loop, name, trace, verdict }) =>
        trace === undefined
          ? []
          : [{
            property: name,
            verdict,
            ...(loop === undefined ? {} : { loop }),
            steps: trace.map(({ event, state }) => ({ event: event ?? null, state: plainState(state) }))
          }]
      )
    })
  }\n`

/**
 * The trace of the first violation, or of the first witness without one, in the format of the file's extension. For
 * other extensions, all traces as JSON.
 */
export const traceText = (file: string, subject: Subject, summary: object, report: Report<unknown>): string => {
  const format = Format.ofFile(file)
  if (format === undefined) return traceJson(summary, report)
  const isShown = report.properties.some(({ trace, verdict }) => trace !== undefined && verdict === "violated")
    ? "violated"
    : "holds"
  const at = report.properties.findIndex(({ trace, verdict }) => trace !== undefined && verdict === isShown)
  const trace = at < 0 ? undefined : subject.view(at)
  return trace === undefined ? "" : format(trace)
}

const walksOf = (report: Report<unknown> | Walks.WalkReport<unknown>): Walks.Coverage | undefined =>
  "walks" in report ? report.walks : undefined

/** Returns the counts and verdicts of a report as JSON. */
export const countsOf = (report: Report<unknown>, unreached: ReadonlyArray<Unreached>) => {
  const walks = walksOf(report)
  const { coverage } = report
  return {
    distinctStates: report.distinctStates,
    ...(report.coveredStates === undefined ? {} : { coveredStates: report.coveredStates }),
    generatedStates: report.generatedStates,
    depth: report.depth,
    complete: report.complete,
    ...(report.reachedBoundary === undefined ? {} : { reachedBoundary: report.reachedBoundary }),
    ...(report.neverHappened === undefined ? {} : { neverHappened: report.neverHappened }),
    ...(report.orderSeenBy === undefined ? {} : { orderSeenBy: report.orderSeenBy }),
    end: report.end,
    finishedDepth: report.finishedDepth,
    frontier: report.frontier,
    ...(walks === undefined ? {} : { walks }),
    ...(coverage === undefined ? {} : { coverage: { ...coverage, unreached } }),
    properties: report.properties.map(({ assumptions, caveat, kind, loop, name, reason, trace, verdict }) => ({
      name,
      kind,
      verdict,
      ...(assumptions === undefined ? {} : { assumptions }),
      ...(caveat === undefined ? {} : { caveat }),
      // the number of steps, without the initial state
      ...(trace === undefined ? {} : { traceLength: trace.length - 1 }),
      ...(loop === undefined ? {} : { loop }),
      ...(reason === undefined ? {} : { reason })
    })),
    ...(report.failure === undefined
      ? {}
      : { failure: { place: report.failure.place, reason: report.failure.reason } }),
    bytesPerState: Math.round(report.bytesPerState * 10) / 10,
    collisionProbability: report.collisionProbability
  }
}

/** Returns the verdicts that make the command fail. */
export const openOf = ({ properties }: Report<unknown>): ReadonlyArray<string> =>
  properties.flatMap(({ name, verdict }) => verdict === "holds" ? [] : `${name}: ${verdict}`)

/** Returns what a search covered, as lines. */
const coverageLines = (
  { idle, steps }: Coverage,
  unreached: ReadonlyArray<Unreached>,
  neverHappened: ReadonlyArray<string>
): ReadonlyArray<string> => {
  const counts = Object.entries(steps)
  const kinds = counts.filter(([, count]) => count === 0).map(([kind]) => kind)
  const declared = neverHappened.slice(0, neverHappened.length - idle.length) // the idle claims have their own lines
  const never = [...new Set([...kinds, ...declared])]
  return [
    `steps: ${counts.filter(([, count]) => count > 0).map(([kind, count]) => `${kind} ${count}`).join(", ")}`,
    ...never.length === 0 ? [] : [`never happened: ${never.join(", ")}`],
    ...idle.map(({ property, reason }) => `never tested: ${property}: ${reason}`),
    ...unreached.map(({ code, place }) => `never reached: ${place}: ${code}`)
  ]
}

interface Summary {
  readonly model: string
  readonly distinctStates: number
  readonly generatedStates: number
  readonly depth: number
  readonly complete: boolean
  readonly cpuMillis: number
  readonly elapsedMillis: number
}

/** Why a search visited only a part of the states. */
const reasons: { readonly [end in Report<unknown>["end"]]: string } = {
  exhausted: "the search ended",
  decided: "every property is decided",
  states: "--max-states was reached",
  depth: "--max-depth was reached",
  memory: "--max-memory was reached",
  interrupted: "the search was stopped",
  failed: "a function of the model threw",
  violated: "a claim is violated",
  walks: "these are random walks"
}

const limits: ReadonlySet<Report<unknown>["end"]> = new Set(["states", "memory", "interrupted"])

/** Prints the report for people. */
export const people = (
  { complete, cpuMillis, depth, distinctStates, elapsedMillis, generatedStates, model }: Summary,
  report: Report<unknown>,
  subject: Subject,
  unreached: ReadonlyArray<Unreached>
): void => {
  const extent = complete ? "all of them" : `not all of them: ${reasons[report.end]}`
  printLine(
    `${model}: ${distinctStates} states (${extent}), ${generatedStates} generated, depth ${depth}, ${cpuMillis} ms of CPU`
  )
  if (report.reachedBoundary === true && report.end !== "violated") {
    printLine(
      "The model's boundary ended some runs early: claims about whole runs were checked only for runs " +
        "that stay inside it"
    )
  }
  if (report.orderSeenBy !== undefined) {
    printLine(`The order of Sets, Maps and records is part of each state, because ${report.orderSeenBy} depends on it`)
  }
  const walks = walksOf(report)
  const isFound = report.properties.some(({ verdict }) => verdict === "violated")
  if (limits.has(report.end) && !isFound) {
    printLine(
      `After ${(elapsedMillis / 1_000).toFixed(1)} s, ${report.frontier} ${
        report.frontier === 1 ? "state waits" : "states wait"
      } for a visit. A model without an end needs ` +
        "fewer requests, timers or messages, or a boundary. A large one needs more time (--budget) or memory (--max-memory)"
    )
  }
  if (walks !== undefined) printLine(walksLine(walks))
  if (report.properties.length === 0) printLine("The model has no properties, so no claim was checked")
  for (const [at, property] of report.properties.entries()) {
    const trace = property.verdict === "violated" ? subject.view(at) : undefined
    if (trace === undefined) printLine(sentence(property))
    else printTrace(trace)
  }
  if (report.coverage !== undefined) {
    for (const line of coverageLines(report.coverage, unreached, report.neverHappened ?? [])) printLine(line)
  } else if (report.neverHappened !== undefined) printLine(neverLine(report.neverHappened))
  const failure = subject.failure()
  if (failure !== undefined) printTrace(failure)
}

/** The text starts with the name of the model, which was already printed. */
const printTrace = (trace: Trace): void => {
  for (const line of toText(trace).trimEnd().split("\n").slice(1)) printLine(line)
}
