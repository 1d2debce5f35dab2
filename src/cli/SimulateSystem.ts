/** `synod simulate system` and `durable` run production layers under faults, with a configuration that each seed draws. */
import * as Effect from "effect/Effect"
import process from "node:process"
import { type Choice, featuresWithScenario, scenarioOf, scenarios } from "../swarm/durable/profile.js"
import { type Outcome, type ProfileName, profiles, runRange } from "../swarm/run.js"
import { type Report, Summary } from "../swarm/Summary.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { choice } from "./internal/arguments/options.js"
import { stopSignal } from "./internal/process/signals.js"
import { coverageOption, seedRange, seedsOption, strategyOption, workersOption } from "./internal/simulate/options.js"
import { runInOrder, startWorker } from "./internal/simulate/pool.js"
import { describeFaults, plural } from "./internal/simulate/tried.js"
import { printJson, printLine, printNote, progress } from "./Output.js"

const options = {
  seeds: seedsOption,
  strategy: strategyOption,
  workers: workersOption,
  coverage: coverageOption,
  trace: Options.boolean("trace").pipe(
    Options.withDescription("print the configuration, the faults, the commands and the log messages of each run")
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

const features = [...new Set(profiles.durable.cells?.map(({ feature }) => feature))]

/** Only the durable profile has these options. */
const choicesOf = (profile: ProfileName): { readonly [Name in "feature" | "scenario"]: Options.Input<Choice[Name]> } =>
  profile === "durable"
    ? {
      scenario: choice("scenario", scenarios).pipe(
        Options.withDefault(undefined),
        Options.withDescription("run only this scenario; by default each seed draws one")
      ),
      feature: choice("feature", [...features, ...featuresWithScenario]).pipe(
        Options.withDefault(undefined),
        Options.withDescription("run only the scenario of this feature, and let most actions use it")
      )
    }
    : { scenario: Options.none, feature: Options.none }

const descriptions: Readonly<Record<ProfileName, string>> = {
  system: "Run the production layers in virtual time under faults, with features and thresholds that each seed draws",
  durable: "Run durable actors in virtual time under a dense load, with faults of machines, store and application"
}

/**
 * Returns the command for a profile of the swarm.
 *
 * @category commands
 */
export const simulateSystem = (profile: ProfileName) =>
  Command.make(
    "simulate",
    descriptions[profile],
    {
      word: Options.argument(profile).pipe(Options.withDescription(`the word ${profile}`)),
      ...options,
      ...choicesOf(profile)
    },
    ({ coverage, feature, json, scenario, seeds, strategy, trace, workers }) =>
      Effect.gen(function*() {
        const [from, to] = yield* seedRange(seeds)
        if (feature !== undefined && scenario !== undefined && scenario !== scenarioOf(feature)) {
          const message = `--feature needs the scenario ${scenarioOf(feature)}, and --scenario is ${scenario}`
          return yield* new BadInput({ message })
        }
        const settings = { profile, trace, scenario, feature, strategy }
        const requested = to - from + 1
        const bar = progress("seeds", json || trace ? 0 : requested)
        const summary = new Summary(profile, { scenario, feature, strategy })
        const before = process.cpuUsage()
        let isStopped = false
        yield* Effect.forkScoped(Effect.map(stopSignal, () => isStopped = true))
        yield* runInOrder<Outcome>({ from, to }, {
          workers,
          startWorker: () => startWorker("systemWorker.js", settings),
          run: (chunk) => runRange(chunk, settings),
          onResult: (outcome) => {
            summary.add(outcome)
            outcome.story.forEach(json ? printNote : printLine)
            bar.tick()
          },
          isStopped: () => isStopped
        }).pipe(Effect.ensuring(Effect.sync(bar.done)))
        const { system, user } = process.cpuUsage(before)
        const cpuMillis = Math.max(1, Math.round((user + system) / 1_000))
        const report = summary.report()
        const isInterrupted = report.seeds < requested
        if (json) {
          printJson({
            protocol: profile,
            strategy,
            ...report,
            ...isInterrupted && { interrupted: true, requested },
            cpuMillis
          })
        } else {
          if (coverage) printCoverage(report, cpuMillis)
          printOutcome(profile, strategy, report)
        }
        const problems = [
          ...isInterrupted ? [`interrupted after ${report.seeds} of ${requested} seeds`] : [],
          ...report.failedSeeds > 0
            ? [`${report.failedSeeds} of ${report.seeds} seeds failed; again: ${report.violations[0]?.replay}`]
            : []
        ]
        if (problems.length > 0) {
          return yield* new CheckFailed({ message: problems.join("; ") })
        }
      }).pipe(Effect.scoped)
  )

/** Prints the line about the search, and then each failure with its replay command. */
const printOutcome = (profile: ProfileName, strategy: string, report: Report): void => {
  const { cells = [], events, failedSeeds, features, seeds, violations } = report
  const tried = `${plural(seeds, "seed")} of the strategy ${strategy}`
  const faults = describeFaults(
    Object.fromEntries(profiles[profile].faults().map((name) => [name, features[name] ?? 0]))
  )
  const disturbances = new Set(cells.filter((cell) => cell.seeds > 0).map((cell) => cell.disturbance))
  const others = disturbances.size === 0 ? "" : `; disturbances without the nemesis: ${[...disturbances].join(", ")}`
  printLine(
    failedSeeds > 0
      ? `${failedSeeds} of ${tried} failed`
      : `${tried} passed, with ${plural(events, "event")}; seeds with faults of the nemesis: ${faults}${others}`
  )
  for (const { atMillis, detail, property, replay, seed } of violations) {
    printLine(`seed ${seed}: ${property} at ${atMillis} ms: ${detail}`)
    printLine(`  ${replay}`)
  }
}

const printCoverage = (report: Report, cpuMillis: number): void => {
  const { features, pairs, rareEvents, seeds, traceHash, virtualMillis } = report
  const missing = Object.keys(rareEvents).filter((name) => rareEvents[name] === 0)
  const kinds = Object.keys(rareEvents).length
  const rate = (1_000 * seeds / cpuMillis).toFixed(1)
  printLine(`${Math.round(virtualMillis / 1_000)} virtual seconds, ${rate} seeds a CPU second, trace ${traceHash}`)
  printLine(`${Object.keys(features).length} features took effect, and ${Object.keys(pairs).length} pairs of them met`)
  printLine(`${kinds - missing.length} of ${kinds} kinds of rare events happened; --json counts each`)
  if (report.cells !== undefined) printCells(report.cells)
}

/** Prints a row for each feature, and a column for each disturbance. */
const printCells = (cells: NonNullable<Report["cells"]>): void => {
  const width = Math.max(...features.map(({ length }) => length))
  const rowOf = (feature: string | undefined) => cells.filter((cell) => cell.feature === feature)
  const reached = cells.filter(({ seeds }) => seeds > 0).length
  printLine(`${reached} of ${cells.length} cells were reached, each by this many seeds; --json has their laws`)
  printLine([" ".repeat(width), ...rowOf(features[0]).map(({ disturbance }) => disturbance)].join("  "))
  for (const feature of features) {
    const counts = rowOf(feature).map(({ disturbance, seeds }) => String(seeds).padStart(disturbance.length))
    printLine([feature.padEnd(width), ...counts].join("  "))
  }
}
