/** The end of `synod simulate`: it writes the tapes, prints the report, and fails if a seed has failed. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { printedCommand } from "../../../cluster/input/printedCommand.js"
import type { Opened } from "../../../lab/catalogue/scenarios/Catalog.js"
import type { FaultKind, Strategy } from "../../../lab/simulation/Faults.js"
import * as Recording from "../../../lab/simulation/Recording.js"
import type { Shrunk } from "../../../lab/simulation/Shrink.js"
import * as Simulation from "../../../lab/simulation/Simulation.js"
import type { RandomRuns } from "../../../lab/workloads/internal/randomRuns.js"
import { CheckFailed } from "../../Errors.js"
import { printJson, printLine, printNote } from "../../Output.js"
import { writeText } from "../output/outputs.js"
import { walksLine } from "../output/walks.js"
import { noteOn, shrinkFailure, stepsOf } from "./failure.js"
import { describeLies } from "./lies.js"
import type { Outcome } from "./seeds.js"
import { fileFor, replayLine } from "./tapes.js"
import { describeFaults, plural } from "./tried.js"

/** What the user has asked for. */
interface Request {
  readonly protocol: string
  /** The user's file, if the scenario is in one. */
  readonly model: string | undefined
  readonly nodes: number
  readonly faults: FaultKind
  readonly strategy: Strategy
  readonly bug: Option.Option<string>
  readonly requested: number
  readonly tapes: string
  readonly coverage: boolean
  readonly json: boolean
}

/** `seconds` is the CPU time that the seeds have taken. */
export const conclude = (
  request: Request,
  scenario: Opened,
  summary: Outcome & { readonly runs: RandomRuns | undefined },
  seconds: number
) =>
  Effect.gen(function*() {
    const { requested } = request
    const { runs } = summary
    const ofRuns = runs?.failure && { ...runs.failure, seed: runs.coverage.seed, replay: replayOf(request, runs) }
    const violations = (yield* Effect.forEach(summary.failures, (one) => keep(request, scenario, one))).flat()
    const shrunk = shrinkFailure(scenario, summary)
    const failure = shrunk === undefined ? undefined : yield* keepShrunk(request, scenario, shrunk)
    const isInterrupted = summary.seeds < requested
    const unjudged = [...scenario.unjudged ?? [], ...summary.unjudged]
    const rate = Math.round(summary.events / Math.max(seconds, 0.001))

    if (unjudged.length > 0) printNote(`synod: only synod check can check these properties: ${unjudged.join(", ")}`)
    if (request.json) {
      printJson({
        protocol: request.protocol,
        nodes: request.nodes,
        faults: request.faults,
        strategy: request.strategy,
        ...(request.bug._tag === "Some" ? { bug: request.bug.value } : {}),
        seeds: summary.seeds,
        seedsWithinModel: summary.seedsWithinModel,
        ...(isInterrupted ? { interrupted: true, requested } : {}),
        events: summary.events,
        operations: summary.operations,
        virtualMillis: summary.virtualMillis,
        failedSeeds: summary.failed + Number(ofRuns !== undefined),
        violations: ofRuns === undefined ? violations : [ofRuns],
        ...(runs === undefined ? {} : { walks: runs.coverage }),
        ...(failure === undefined ? {} : { failure }),
        ...(unjudged.length === 0 ? {} : { unjudged }),
        traceHash: summary.traceHash,
        eventsPerCpuSecond: rate,
        cpuMillis: Math.round(seconds * 1000),
        counters: summary.counters
      })
    } else {
      if (request.coverage) printCoverage(summary, rate)
      printLine(describeSearch(request, scenario, summary))
      printFailedSeeds(violations)
      if (runs !== undefined) printLine(walksLine(runs.coverage))
      if (ofRuns !== undefined) printLine(ofRuns.text)
      if (shrunk !== undefined && failure !== undefined) {
        printFailure(request, failure, stepsOf(scenario, shrunk.recording))
      }
    }

    if (ofRuns !== undefined) {
      return yield* new CheckFailed({ message: `a random run has failed: ${ofRuns.property}; again: ${ofRuns.replay}` })
    }
    const untold = isInterrupted ? `interrupted after ${summary.seeds} of ${requested} seeds` : undefined
    if (failure !== undefined) {
      const beyond = failure.beyondModel.length > 0 ? "; this one needs faults beyond the model" : ""
      const failed = `${summary.failed} of ${summary.seeds} seeds failed${beyond}; again: ${failure.replay}`
      return yield* new CheckFailed({ message: untold === undefined ? failed : `${untold}; ${failed}` })
    }
    if (untold !== undefined) return yield* new CheckFailed({ message: `${untold}; none of them failed` })
    const unknown = unjudged.filter((name) => scenario.required?.includes(name))
    if (unknown.length > 0) {
      const remedy = "Use synod check, or give the model `strict: false` to simulate only its other claims"
      return yield* new CheckFailed({ message: `${unknown.join(", ")}: unknown in a simulation. ${remedy}` })
    }
  })

const replayOf = ({ bug, protocol }: Request, { coverage: { seed, walks } }: RandomRuns): string =>
  printedCommand("synod check", [protocol], { mutant: Option.getOrUndefined(bug), walks: `${walks}`, seed: `${seed}` })

/** Writes the tape of a failed run, and returns its violations, each with the command that repeats it. */
const keep = ({ model, tapes }: Request, scenario: Opened, recording: Recording.Recording) => {
  const tape = fileFor(tapes, recording)
  const liars = recording.plan.byzantine === 0 ? [] : scenario.use((one) => Simulation.replay(one, recording).liars)
  const violations = recording.outcome.violations.map(({ atMillis, detail, property }) => ({
    seed: recording.seed,
    property,
    detail,
    atMillis,
    ...(liars.length === 0 ? {} : { lies: describeLies(liars) }),
    tape,
    replay: replayLine(tape, recording, model)
  }))
  const written = writeText({ option: "--tapes", file: tape, makesFolders: true }, Recording.encode(recording))
  return Effect.as(written, violations)
}

const keepShrunk = (request: Request, scenario: Opened, { after, before, beyond, property, recording }: Shrunk) =>
  Effect.map(keep(request, scenario, recording), (violations) => ({
    ...violations.find((violation) => violation.property === property)!,
    before,
    after,
    beyondModel: beyond,
    ...(scenario.use(({ declared }) => declared === undefined) ? {} : { note: noteOn(scenario, recording, beyond) })
  }))

type Failure = Effect.Success<ReturnType<typeof keepShrunk>>

const describeSearch = ({ model, strategy }: Request, scenario: Opened, summary: Outcome): string => {
  const { countersAtWork: counters, events, failed, operations, seeds, seedsWithinModel } = summary
  const within = seedsWithinModel === 0 ? "" : ` (${seedsWithinModel} within the model's faults)`
  const tried = `${plural(seeds, "seed")} of the strategy ${strategy}`
  if (failed > 0) return `${failed} of ${tried} failed`
  const faults = describeFaults({
    crashes: counters.crashes,
    restarts: counters.restarts,
    partitions: counters.partitions,
    pauses: counters.pauses,
    "slow nodes or bad links or clock jumps": counters.grayFailures,
    "crashes during a write": counters.tornFlushes,
    "crashes with a long repair": counters.damagedDisks,
    drops: counters.dropped,
    duplicates: counters.duplicated,
    reorderings: counters.reordered,
    "held links": counters.holds,
    lies: counters.lies
  })
  const size = `${plural(events, "event")} and ${plural(operations, "operation")}`
  const isModel = model !== undefined && scenario.use(({ declared }) => declared !== undefined)
  const next = isModel ? `; to try every order, run ${printedCommand("synod check", [model])}` : ""
  return `${tried}${within} passed, with ${size}; while the nodes were at work: ${faults}${next}`
}

const printCoverage = ({ counters, events, operations, traceHash, virtualMillis }: Outcome, rate: number): void => {
  const rows = Object.entries({ events, operations, virtualMillis, eventsPerCpuSecond: rate, ...counters, traceHash })
  const width = Math.max(...rows.map(([name]) => name.length))
  for (const [name, value] of rows) printLine(`${name.padEnd(width)}  ${value}`)
}

/** Prints the first failed seeds of each property. */
const printFailedSeeds = (violations: ReadonlyArray<Pick<Failure, "property" | "seed">>): void => {
  for (const name of new Set(violations.map(({ property }) => property))) {
    const seeds = violations.filter(({ property }) => property === name).map(({ seed }) => seed)
    printLine(`  ${name}: ${seeds.length === 1 ? "seed" : "seeds"} ${seeds.join(", ")}`)
  }
}

const printFailure = ({ strategy }: Request, failure: Failure, steps: ReadonlyArray<string>): void => {
  const { after, atMillis, before, detail, lies = [], note, property, replay, seed } = failure
  const shrunk = `shrunk from ${before.decisions} to ${plural(after.decisions, "random choice")}`
  printLine(`the run of seed ${seed} of the strategy ${strategy}, ${shrunk}:`)
  for (const step of steps) printLine(`  ${step}`)
  const [summary, ...why] = detail.split("\n")
  printLine(`seed ${seed}: ${property} is violated at ${atMillis} ms: ${summary}`)
  for (const line of [...why, ...lies, ...note === undefined ? [] : [note], replay]) printLine(`  ${line}`)
}
